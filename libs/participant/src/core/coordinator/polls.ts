/** Asks the coordinator to poll a branch whose pending operation has just ended. This is best effort, because it polls later anyway. */
import type { BranchKey } from '../barrier/index.js';
import type { CoordinatorLink, SignedRoute } from './link.js';

const route: SignedRoute = { path: '/v1/polls', subject: 'assent.registry.polls', kind: 'polls' };
const TIMEOUT_MS = 2_000;
/** Poll requests beyond this concurrency limit are dropped, so that they do not pile up while the coordinator is down. */
const MAX_IN_FLIGHT = 256;

/** Returns the listener for `Barrier.onPendingEnded`. */
export function pollRequester(coordinator: Pick<CoordinatorLink, 'sendSigned'>, participant: string): (key: BranchKey) => void {
  let inFlight = 0;
  return ({ gid, branch }) => {
    if (inFlight >= MAX_IN_FLIGHT) return;
    inFlight += 1;
    void coordinator
      .sendSigned(route, { participant, gid, branch }, TIMEOUT_MS, () => undefined)
      .catch(() => undefined)
      .finally(() => {
        inFlight -= 1;
      });
  };
}
