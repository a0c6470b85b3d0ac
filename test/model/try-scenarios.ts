/** Sagas that reserve with tries. `tries.ts` explains their ids. */
import type { Outcome } from '@assent/protocol';
import { code, define, returned, scenario, step, threw } from './building.js';
import { any, awaiting, first, hasEnded } from './journal-scenarios.js';
import type { Scenario, Seen } from './world.js';

const offered = { ...code.code, journal: true, maxEntries: 100, canAbandon: true } as const;
const saga = define('saga', [], { code: offered });
const heldChild = define('saga', [], {
  code: { ...offered, parent: { gid: 'parent', step: 'part', isHeld: true, depth: 1 } },
  deadlineMs: null,
});
const reserve = { ...step, tcc: true };
const continued: Outcome = { kind: 'pending', named: JSON.stringify({ steps: {}, wait: 'any', end: { continueWith: {} } }) };

const shipping = (seen: Seen) => awaiting(seen, 'p', { ...step, pivot: true }, () => awaiting(seen, 'p2', step));

export const tryScenarios: readonly Scenario[] = [
  scenario('tries: a try, a pivot and a later step', saga, {
    code: (seen) => awaiting(seen, 'r', reserve, () => shipping(seen)),
  }),
  scenario('tries: a child with a reservation, a pivot and a later step', saga, {
    code: (seen) => awaiting(seen, 'rc', { child: 'shop.part' }, () => shipping(seen)),
    works: ['done'],
    allows: ['abort', 'lazy flush'],
  }),
  scenario('tries: an operator pauses or aborts a saga with a try', saga, {
    code: (seen) => awaiting(seen, 'r', reserve, () => [returned, threw]),
    works: ['done'],
    allows: ['abort', 'pause'],
  }),
  scenario('tries: the loser of a race is cancelled or kept', saga, {
    code: (seen) => {
      if (seen.size === 0) return any({ ra: reserve, rb: reserve });
      const loser = first(seen, 'ra', 'rb') === 'ra' ? 'rb' : 'ra';
      return seen.has('u') ? [returned] : [returned, ...any({ u: { undo: loser, loser: true } })];
    },
    works: ['done'],
    allows: [],
  }),
  scenario('tries: a try that may time out or be rejected, and a successor', saga, {
    code: (seen) => (hasEnded(seen, 'r') ? [continued] : awaiting(seen, 'r', { ...reserve, timeoutMs: 4_000 })),
    works: ['done', 'refused'],
    allows: ['abort'],
  }),
  scenario('tries: a held child follows its parent, and flushes take time', heldChild, {
    code: (seen) => awaiting(seen, 'r', reserve),
    allows: ['abort', 'parent', 'slow flush', 'withdrawal'],
  }),
];
