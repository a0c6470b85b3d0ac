/** Loads the NATS transport lazily, because only participants with the `nats` option install its packages. */
import { loadWith, natsPackages } from '../../core/optional-packages.js';
import type { Transports } from '../../service/transports.js';

export const openNats: Transports['nats'] = async (options, parts) => {
  const { BranchServer } = await loadWith(natsPackages, `The option "nats" of ${parts.owner}`, () => import('./branch-server.js'));
  return new BranchServer(options, parts);
};
