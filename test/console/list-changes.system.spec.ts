/** What the list of transactions says about changes since it was loaded. */
import { addedSince, type Loaded, totalOf, withFreshRows } from '../../apps/console/src/screens/transactions/changes.js';

/** The letters of the gids are in the order of the begins. */
const page = (gids: string, next: string | null) =>
  ({ items: [...gids].map((gid) => ({ gid, createdAt: `2026-12-01T00:00:${gid.charCodeAt(0)}Z` })), next }) as unknown as Loaded;

it.each([
  ['all rows, if the first page has only new ones', 'CBA', 'ZYX', 3],
  ['the rows before the last known one', 'DCBA', 'ZDB', 1],
  ['no row of a list with the oldest first, if none of its rows is left', 'ABC', 'DEF', 0],
  ['no row that has moved up from the next page', 'ABC', 'CDE', 0],
])('counts as new %s', (_case, before, now, added) => {
  expect(addedSince(page(before, 'more'), page(now, 'more'))).toBe(added);
});

describe('A row that is read again', () => {
  const row = (gid: string, version: number) => ({ gid, version }) as Loaded['items'][number];
  const loaded: Loaded = { asOf: '', next: null, items: [row('A', 2), row('B', 2), row('C', 2)], gone: new Set(['C']) };

  it('keeps its place, and is marked while it does not match', () => {
    const { items, gone } = withFreshRows(loaded, { items: [row('C', 3), row('A', 3)], gone: ['A', 'B'] });
    expect(items).toEqual([row('A', 3), row('B', 2), row('C', 3)]);
    expect([...gone]).toEqual(['A', 'B']);
  });

  it('ignores a response that a later one has overtaken', () => {
    expect(withFreshRows(loaded, { items: [row('A', 1), row('C', 1)], gone: ['A'] })).toEqual(loaded);
  });
});

it.each([
  ['the whole number', 'all', 9, 'more', ' of 9'],
  ['at least the rows that it has, if only newer transactions were counted', 'newest', 0, 'more', ' of 3 or more'],
  ['at least the number of the newest', 'newest', 9, 'more', ' of 9 or more'],
  ['nothing, if all rows are loaded', 'newest', 0, null, ''],
] as const)('says how many transactions match: %s', (_case, scope, matching, next, words) => {
  expect(totalOf({ scope, matching } as Parameters<typeof totalOf>[0], page('CBA', next))).toBe(words);
});
