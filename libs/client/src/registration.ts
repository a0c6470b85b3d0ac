/** Registers a branch with the coordinator, waits for its `try`, and reads the outcome. */
import type { BranchView } from '@assent/protocol';
import { AssentRequestError, BranchRejectedError, BranchUndecidedError } from './errors.js';
import type { Requester } from './requester.js';
import { pathOf, type RegisterRequest } from './requests.js';
import { branchIn, hasEnded } from './responses.js';
import type { Retrier } from './retrier.js';
import { currentUnit } from './units/index.js';

export interface TryOptions {
  /**
   * The id of the branch. Calls with the same id refer to the same branch. By default, each call adds a new branch that is named after its
   * contract (`inventory.reserve`, then `inventory.reserve-2`). The exception is a call that repeats an identical one whose outcome is
   * unknown: it reuses the branch of that earlier call. Pass an id if a loop of your own may repeat the call.
   */
  readonly id?: string;
  /** How long to wait for the outcome of the `try`. Defaults to 5,000 ms. */
  readonly timeoutMs?: number;
}

interface Sending {
  readonly requester: Requester;
  readonly retrier: Retrier;
}

/** Repeats the registration, which is idempotent, until the `try` has ended or the time is up. */
export async function registerAndWait(
  { requester, retrier }: Sending,
  gid: string,
  request: RegisterRequest,
  timeoutMs: number,
): Promise<BranchView> {
  const deadlineMs = requester.deadlineOf({ timeoutMs });
  const headers = currentUnit()?.registrationHeaders(gid);
  for (;;) {
    const send = () => {
      const waitMs = request.run === 'self' ? 0 : requester.nextWaitMs(deadlineMs);
      const wait = request.run === 'self' ? {} : { timeoutMs: waitMs };
      return requester.send({ method: 'POST', path: `${pathOf(gid)}/branches`, headers, body: { ...request, ...wait } }, waitMs);
    };
    const answer = await retrier.untilAnswered(gid, send, request.run === 'self' ? 0 : deadlineMs);
    const branch = branchIn(gid, answer);
    const undecided = request.run === 'coordinator' && !hasEnded(branch);
    if (!undecided || !(await requester.canWaitLonger(deadlineMs))) return branch;
  }
}

/** Throws unless the `try` of the branch has succeeded. */
export function resultOfTry(gid: string, id: string, { forward }: BranchView): unknown {
  if (forward?.outcome === 'succeeded') return forward.result;
  if (forward?.outcome !== 'rejected') throw new BranchUndecidedError(gid, id, forward?.outcome ?? 'none');
  const { problem, details } = forward;
  throw new BranchRejectedError(gid, id, problem?.code ?? 'rejected', problem?.message ?? `${id} refused`, details);
}

/**
 * Rethrows the error of a failed registration. If the transaction was already aborted because a branch was rejected, it throws that
 * branch's rejection instead, so that work that is retried with the same gid fails in the same way as the first time.
 */
export function rethrowRefusal(error: unknown): never {
  const rejection = error instanceof AssentRequestError && error.code === 'already_decided' ? error.transaction?.rejection : undefined;
  if (rejection === undefined) throw error;
  throw new BranchRejectedError((error as AssentRequestError).gid, rejection.branch, rejection.code, rejection.message, rejection.details);
}
