/** What the list of transactions says about changes since it was loaded. */
import { changesSince, type Loaded, totalOf } from '../../apps/console/src/screens/transactions/changes.js';

/** The letters of the gids are in the order of the begins. */
const page = (gids: string, next: string | null) =>
  ({ items: [...gids].map((gid) => ({ gid, createdAt: `2026-12-01T00:00:${gid.charCodeAt(0)}Z` })), next }) as unknown as Loaded;

it.each([
  ['counts new rows, and marks none as gone, if the first page has only new ones', 'CBA', 'ZYX', 3, ''],
  ['marks the rows that are missing before the last one that is still there', 'DCBA', 'ZDB', 1, 'C'],
  ['marks all rows of a list with the oldest first if none of them is left', 'ABC', 'DEF', 0, 'ABC'],
  ['marks the rows that are missing in a list with the oldest first', 'ABC', 'CDE', 0, 'AB'],
])('%s', (_case, before, now, newOnes, missing) => {
  const { added, gone } = changesSince(page(before, 'more'), page(now, 'more'));
  expect([added, [...gone].join('')]).toEqual([newOnes, missing]);
});

it.each([
  ['the whole number', 'all', 9, 'more', ' of 9'],
  ['at least the rows that it has, if only newer transactions were counted', 'newest', 0, 'more', ' of 3 or more'],
  ['at least the number of the newest', 'newest', 9, 'more', ' of 9 or more'],
  ['nothing, if all rows are loaded', 'newest', 0, null, ''],
] as const)('says how many transactions match: %s', (_case, scope, matching, next, words) => {
  expect(totalOf({ scope, matching } as Parameters<typeof totalOf>[0], page('CBA', next))).toBe(words);
});
