/** The limits that move when a node has had to hold back calls, and those that stay. */
import { type Driven, message, START_MS, STEP, saga, standard, transaction } from '../../test/driven.js';
import { abortsAtMs } from '../index.js';

const STALL_MS = 2_000;
const stall = (driven: Driven) => driven.pass(STALL_MS).apply({ kind: 'stalled', forMs: STALL_MS });
const stalledWith = (entries: object) => stall(saga({ rules: 2 }).request(entries)).reload();

describe('the deadline', () => {
  const deadlineMs = START_MS + standard.deadlineMs!;

  it('moves by each stall, also for the next node', () => {
    expect(abortsAtMs(stall(stall(transaction())).reload().tx)).toBe(deadlineMs + 2 * STALL_MS);
  });

  it('moves by no more than the age of its transaction', () => {
    const { tx } = transaction().pass(500).apply({ kind: 'stalled', forMs: STALL_MS });
    expect(abortsAtMs(tx)).toBe(deadlineMs + 500);
  });

  it('stays for a message, which it does not abort', () => {
    expect(stall(message()).answer).toBe('repeated');
  });
});

it.each<[string, number, object]>([
  ["a step's timeout", 5_000, { timer: { ...STEP, timeoutMs: 3_000 } }],
  ['a sleep beside a step', 5_000, { a: STEP, timer: { sleepMs: 3_000 } }],
  ['a wait beside a step', 5_000, { a: STEP, timer: { signal: 'paid', timeoutMs: 3_000 } }],
  ['a date beside a step', 3_000, { a: STEP, timer: { sleepUntil: START_MS + 3_000 } }],
  ['a sleep between two steps', 3_000, { timer: { sleepMs: 3_000 } }],
])('%s ends after %i ms', (_what, endMs, entries) => {
  const driven = stalledWith(entries);
  expect(driven.wait(endMs - STALL_MS - 1).history.journal).toEqual([]);
  expect(driven.wait(1).history.journal).toEqual(['timer']);
});

it('gives no limit to a step or wait that has none', () => {
  const driven = stalledWith({ a: STEP, paid: { signal: 'paid' }, timer: { sleepMs: 3_000 } });
  expect(driven.wait(60_000).history.journal).toEqual(['timer']);
});
