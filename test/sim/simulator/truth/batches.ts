/** Checks the sagas that collect a batch (J): it has exactly the items that arrived before it was closed, however late the function ran. */
import type { Transaction } from '@assent/protocol';
import { type BatchResult, CLOSE, ITEM, TIMER } from '../participant/batch.js';

/** A node knows the database's time to a few milliseconds. */
const CLOCK_TOLERANCE_MS = 10;

/** Describes what is wrong with the result of a batch, or returns `null`. Timers are judged only if the clocks were `steady`. */
export function faultOfBatch({ definition, next }: Transaction, clocks: 'steady' | 'disturbed'): string | null {
  if (next?.state.kind !== 'succeeded') return null;
  const { endedBy, items } = JSON.parse(next.state.result!) as BatchResult;
  const { signals = [], notes } = definition.code!;
  const { atMs: requestedAtMs = 0, untilMs = 0 } = notes.find(({ id }) => id === TIMER)!;
  const closing = signals.find(({ name }) => name === CLOSE);
  // A signal that was there before its wait ends that wait at once.
  if (closing !== undefined && closing.atMs <= requestedAtMs) return null;
  const inOrder = signals.slice(0, closing && signals.indexOf(closing)).filter(({ name }) => name === ITEM);
  if (endedBy === CLOSE) return items === inOrder.length ? null : `${inOrder.length} items came before the close, and it has ${items}`;
  if (clocks === 'disturbed') return null;
  const countUntil = (ms: number) => inOrder.filter(({ atMs }) => atMs <= ms).length;
  const [fewest, most] = [countUntil(untilMs - CLOCK_TOLERANCE_MS), countUntil(untilMs + CLOCK_TOLERANCE_MS)];
  return items >= fewest && items <= most ? null : `${fewest} items came before the timer, and it has ${items}`;
}
