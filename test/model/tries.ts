/**
 * The guarantee about the tries of a saga (T), judged by the participants and by the ids that the function has chosen. Those that start
 * with `r` reserve, `rc` being a child that does so.
 */
import { type Invoke, isFinal, type Outcome } from '@assent/protocol';
import type { World } from './world.js';

/** The tries that have taken effect, each with the end that it has had, and the one that the stored saga asks for. */
function reservationsIn({ durable, sites }: World) {
  if (durable === null || durable.journal === null) return [];
  const decided = ({ commit: 'commit', abort: 'rollback', none: 'none' } as const)[durable.decision?.kind ?? 'none'];
  return durable.branches.flatMap(({ id, isUndone }, index) => {
    const { forward, end } = sites[index]!;
    return id.startsWith('r') && forward === 'done' ? [{ id, end, due: isUndone ? 'rollback' : decided }] : [];
  });
}

export function wrongReservations(world: World): readonly string[] {
  return reservationsIn(world)
    .filter(({ end, due }) => end !== due && (end !== 'none' || isFinal(world.durable!.status)))
    .map(({ id, end, due }) => `T: the end of ${id} is ${end} instead of ${due}`);
}

/** Steps after the pivot and successors are started with `deliver`. */
export function startedBeforeConfirms(world: World, { branch, op }: Invoke): readonly string[] {
  if (op !== 'deliver') return [];
  return reservationsIn(world)
    .filter(({ end, due }) => due === 'commit' && end !== due)
    .map(({ id }) => `T: ${branch} has started before the confirm of ${id}`);
}

/** A child tells its parent that it has returned with a reservation. */
export function reportedBy(id: string, outcome: Outcome): Outcome {
  return id === 'rc' && outcome.kind === 'succeeded' ? { ...outcome, holdsTries: true } : outcome;
}
