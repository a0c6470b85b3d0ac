/** How the Now screen and a participant's page show the problems of `GET /v1/now`. */
import type { PresentProblem } from '../data/types.js';

export function toneOfProblem({ severity, kind }: PresentProblem): 'bad' | 'held' | 'wait' {
  if (severity === 'critical') return 'bad';
  return kind === 'paused' ? 'held' : 'wait';
}

const OF_CAUSES: ReadonlySet<PresentProblem['kind']> = new Set(['parked', 'mixed', 'failing', 'paused']);

/** True if the rows of the causes, which both screens show too, already tell of this problem. */
export function hasCauseRow({ kind, count }: PresentProblem): boolean {
  return OF_CAUSES.has(kind) && count > 0;
}
