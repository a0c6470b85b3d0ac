/** A service whose saga functions get stuck in the ways that operators meet most often. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { BusinessRejection, createParticipant } from '@assent/participant/standalone';
import { makeParticipantKey } from '@assent/transport';

export const EXPIRED = 'PSP: 401 the API key has expired';

class ProviderError extends Error {}

const fail = () => Promise.reject(new ProviderError(EXPIRED));
const ignore = () => undefined;

export async function startStuckSagas(name: string, errorDetails?: 'sent' | 'withheld') {
  const key = makeParticipantKey();
  const flows = createParticipant({ name, keys: key, errorDetails, logger: { info: ignore, warn: ignore, error: ignore } });
  const deployed = new Set<string>();
  flows.saga('buggy', {}, async (order) => (order as { address: { city: string } }).address.city);
  flows.saga('checkout', {}, (_, saga) => saga.run('card', fail, { undo: ignore }));
  flows.saga('payout', {}, (_, saga) => Promise.all([1, 2, 3].map((seller) => saga.run(`pay-${seller}`, fail, { undo: ignore }))));
  flows.saga('changed', {}, async (_, saga) => {
    if (deployed.has(saga.gid)) await saga.run('fraud-check', ignore, { undo: 'none' });
    await saga.run('reserve', () => deployed.add(saga.gid).size, { undo: ignore });
  });
  flows.saga('refund', {}, async (_, saga) => {
    await saga.run('card', () => 'paid', { undo: fail });
    throw new BusinessRejection('SOLD_OUT', 'nothing is left');
  });
  flows.saga('parcel', {}, (parcel, saga) => saga.sleep((parcel as { ms: number }).ms));
  flows.saga('parcels', {}, async (_, saga) => {
    await Promise.all([300, 1].map((ms) => saga.child(`${name}.parcel`, { ms }, { id: `p${ms}` })));
    await saga.run('card', fail, { undo: ignore });
  });
  await flows.start();
  const server = createServer(flows.listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const stop = async () => {
    await flows.stop();
    server.close().closeAllConnections();
  };
  return { key, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, stop };
}
