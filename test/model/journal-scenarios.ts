/** Sagas with a journal: races, timeouts, undos, signals, inline steps and children. Each has a function that responds to what it has seen. */
import type { Outcome } from '@assent/protocol';
import { code, define, returned, scenario, step, threw } from './building.js';
import type { Scenario, Seen } from './world.js';

const journal = define('saga', [], { code: { ...code.code, journal: true } });
const timer = { sleepMs: 4_000 };
const limited = { ...step, timeoutMs: 4_000 };
/** `check` tells `seenIn` that this is a wait, which has timed out if it has no result. */
const wait = { signal: 's', check: 'wait' };
const pivot = { ...step, pivot: true };

export const any = (steps: object = {}): Outcome[] => [{ kind: 'pending', named: JSON.stringify({ steps, wait: 'any' }) }];
export const hasEnded = (seen: Seen, id: string) => (seen.get(id) ?? 'open') !== 'open';
export const first = (seen: Seen, ...ids: string[]) => [...seen.keys()].find((id) => ids.includes(id) && hasEnded(seen, id));

/** Names `id` once, refuses if it is refused, and otherwise continues with `rest` after it. */
export function awaiting(seen: Seen, id: string, named: object, rest: () => Outcome[] = () => [returned]): Outcome[] {
  if (!seen.has(id)) return any({ [id]: named });
  return seen.get(id) === 'open' ? any() : seen.get(id) === 'refused' ? [threw] : rest();
}

export const journalScenarios: readonly Scenario[] = [
  scenario('journal: a step races a timer, and the pivot waits for the loser', journal, {
    code: (seen) => {
      if (seen.size === 0) return any({ a: step, t: timer });
      if (first(seen, 'a', 't') === 'a' && seen.get('a') === 'refused') return [threw];
      return hasEnded(seen, 'a') ? awaiting(seen, 'p', pivot) : any();
    },
    works: ['done'],
    allows: ['abort', 'lazy flush'],
  }),
  scenario('journal: the loser of a race is undone, and the saga commits', journal, {
    code: (seen) => {
      if (seen.size === 0) return any({ a: step, t: timer });
      return first(seen, 'a', 't') === 'a' ? [returned] : awaiting(seen, 'u', { undo: 'a' });
    },
    works: ['done', 'refused', 'working'],
    allows: ['abort'],
  }),
  scenario('journal: a step times out, and a second provider is the pivot', journal, {
    code: (seen) =>
      seen.get('a') === 'refused' ? awaiting(seen, 'p', pivot, () => awaiting(seen, 'p2', step)) : awaiting(seen, 'a', limited),
    works: ['done'],
    allows: ['abort'],
  }),
  scenario('journal: a step between two others runs out of attempts', journal, {
    code: (seen) =>
      awaiting(seen, 'a', step, () =>
        seen.get('a2') === 'refused' ? awaiting(seen, 'a3', step) : awaiting(seen, 'a2', { ...step, attempts: 1 }),
      ),
    works: ['done'],
    allows: ['abort'],
  }),
  scenario('journal: a signal cancels until the pivot', journal, {
    code: (seen) => {
      if (seen.size === 0) return any({ a: step, w: wait });
      if (first(seen, 'w', 'p') === 'w') return [threw];
      return awaiting(seen, 'a', step, () => awaiting(seen, 'p', pivot));
    },
    works: ['done'],
    allows: ['abort', 'signal'],
  }),
  scenario('journal: a wait with a timeout after the pivot, flushes that take time', journal, {
    code: (seen) =>
      awaiting(seen, 'p', pivot, () =>
        hasEnded(seen, 'w') ? awaiting(seen, 'p2', step) : awaiting(seen, 'w', { ...wait, timeoutMs: 4_000 }),
      ),
    works: ['done'],
    allows: ['signal', 'slow flush'],
  }),
  scenario('journal: a chain with a value beside a step', journal, {
    code: (seen) => {
      if (seen.size === 0) return any({ a: step, b: step });
      if (seen.has('early') && first(seen, 'early', 'b') === 'b') throw new Error('a value comes after what the function had not seen');
      if (seen.get('a') === 'done' && !seen.has('a2')) return any({ [hasEnded(seen, 'b') ? 'late' : 'early']: { value: 1 }, a2: step });
      return [...seen.values()].includes('open') ? any() : [returned, threw];
    },
    works: ['done'],
    allows: [],
  }),
  scenario('journal: a timeout, calls that never leave, flushes that take time', journal, {
    code: (seen) => (seen.get('a') === 'refused' ? [returned, threw] : awaiting(seen, 'a', limited)),
    works: ['done'],
    allows: ['abort', 'withdrawal', 'lazy flush', 'slow flush'],
  }),
  scenario('journal: an inline step that may time out, and an inline step after the pivot', journal, {
    code: (seen) =>
      hasEnded(seen, 'a')
        ? awaiting(seen, 'p', pivot, () => awaiting(seen, 'p2', { inline: true }))
        : awaiting(seen, 'a', { inline: true, timeoutMs: 4_000 }),
    allows: ['abort'],
  }),
  scenario('journal: a child that may time out, and a pivot', journal, {
    code: (seen) => (hasEnded(seen, 'a') ? awaiting(seen, 'p', pivot) : awaiting(seen, 'a', { child: 'shop.part', timeoutMs: 4_000 })),
    works: ['working'],
    allows: ['abort'],
  }),
  scenario(
    'journal: a held child follows its parent',
    define('saga', [], {
      code: { ...journal.code!, parent: { gid: 'parent', step: 'part', isHeld: true, depth: 1 } },
      deadlineMs: null,
    }),
    {
      code: (seen) => (seen.get('a') === 'refused' ? [returned, threw] : awaiting(seen, 'a', limited)),
      allows: ['abort', 'parent', 'lazy flush'],
    },
  ),
  scenario('journal: a function that responds with anything', journal, {
    code: (seen) => {
      if (seen.size === 0) return any({ a: limited, t: { sleepMs: 3_000 } });
      const options = { p: pivot, u: { undo: 'a' } };
      return [returned, threw, ...any(), ...Object.entries(options).flatMap(([id, named]) => (seen.has(id) ? [] : any({ [id]: named })))];
    },
    works: ['done'],
    allows: [],
  }),
];
