/** Gives a transaction back the time for which its node has held back its calls, so that the delay does not change its outcome. */
import { definitionTextOf } from '../image/columns.js';
import { type EpochMs, momentAfter } from '../model/definition.js';
import { hasStepEnded, nextTimerMs, openOf } from '../model/journal.js';
import type { Transaction } from '../model/transaction.js';
import { abortsAtMs } from './deadline.js';
import { withoutDelayEnd } from './journal.js';
import { done, type EventOf, persistLater, repeated, type StepResult } from './step-result.js';

export function excuseStall(tx: Transaction, { forMs, atMs }: EventOf<'stalled'>): StepResult {
  const next = withLaterTimers(withLaterDeadline(tx, forMs, atMs), forMs);
  return next === tx ? repeated(tx) : done(next);
}

function withLaterDeadline(tx: Transaction, forMs: number, atMs: EpochMs): Transaction {
  if (abortsAtMs(tx) === null) return tx;
  const fromMs = tx.timing?.deadlineFromMs ?? tx.createdAtMs;
  return persistLater(tx, { timing: { ...tx.timing, deadlineFromMs: Math.min(fromMs + forMs, atMs) } });
}

/** Moves the timeouts of the running steps, and the sleeps and waits that may be racing against them. Dates stay. */
function withLaterTimers(tx: Transaction, forMs: number): Transaction {
  if (nextTimerMs(tx) === null) return tx;
  const { branches, code } = tx.definition;
  const { steps, notes } = openOf(tx);
  const running = steps.filter((index) => !hasStepEnded(tx, index)).map((index) => branches[index]!);
  if (running.length === 0) return tx;
  const moving = new Set<object>([...running, ...notes.filter(({ isDated }) => !isDated)]);
  const moved = <Timed extends { readonly untilMs?: EpochMs }>(one: Timed) =>
    one.untilMs !== undefined && moving.has(one) ? { ...one, untilMs: momentAfter(one.untilMs, forMs) } : one;
  const definition = { ...tx.definition, branches: branches.map(moved), code: { ...code!, notes: code!.notes.map(moved) } };
  return persistLater(tx, { definition, definitionText: definitionTextOf(definition), timing: withoutDelayEnd(tx.timing) });
}
