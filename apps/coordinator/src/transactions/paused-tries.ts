/**
 * Tells an initiator, and the reader of its abort, that a try is held back by an operator's pause. The pause is not part of the
 * transaction's state, so without this both would see only a wait that has timed out.
 */
import type { AbortRequest, Engine } from '@assent/engine';
import { type BranchView, participantOfContract } from '@assent/protocol';

type PauseReader = Pick<Engine, 'participants' | 'get'>;

/** Gives a try that waits for a paused participant the problem `dispatch_paused`. */
export function withPause(branch: BranchView, engine: PauseReader): BranchView {
  const participant = awaitedParticipantOf(branch);
  if (branch.forward === null || participant === null || !pausedIn(engine).includes(participant)) return branch;
  return { ...branch, forward: { ...branch.forward, problem: { code: 'dispatch_paused', message: pauseInWords(participant) } } };
}

/** Adds the pause to the reason of an initiator that fails while a try waits for a paused participant. */
export async function abortWithPause(gid: string, request: AbortRequest, engine: PauseReader): Promise<AbortRequest> {
  const paused = request.cause?.kind === 'error' ? pausedIn(engine) : [];
  if (paused.length === 0) return request;
  const awaited = (await engine.get(gid, [])).branches.map(awaitedParticipantOf);
  const participant = paused.find((name) => awaited.includes(name));
  return participant === undefined ? request : { ...request, message: `${pauseInWords(participant)} ${request.message}`.trim() };
}

function pausedIn(engine: PauseReader): readonly string[] {
  return engine.participants().states.flatMap(({ participant, pause }) => (pause === null ? [] : participant));
}

/** Returns the participant to which the coordinator has yet to send this branch's try, if any. */
function awaitedParticipantOf({ run, contract, urls, forward }: BranchView): string | null {
  if (run !== 'coordinator' || (forward?.outcome !== 'none' && forward?.outcome !== 'waiting')) return null;
  if (contract !== undefined) return participantOfContract(contract);
  return URL.parse(urls?.[forward.op] ?? '')?.host ?? null;
}

function pauseInWords(participant: string): string {
  return `An operator has paused the calls to ${participant}.`;
}
