import { aBegin, anAttempt, anAttention, anAudit, anImage, anUpdate } from '../../../../test/contract/support/rows.js';
import { UnstorableError } from '../rows.js';
import { packFlush } from './packet.js';

const MAX_BYTES = 1_000_000;
const me = '4611686018427387905';
const empty = {
  begins: [],
  updates: [],
  attempts: [],
  attention: [],
  audit: [],
  events: [],
  declarations: [],
  commands: [],
  applied: [],
  dismissed: [],
};
const batch = { fence: { incarnation: me, flushes: 3 }, flush: '4611686018427387999', ...empty };
const kinds = (content: object) =>
  packFlush({ ...batch, ...content }, MAX_BYTES).statements.map(({ sql }) =>
    sql
      .split(/[ (]/, 4)
      .join(' ')
      .replace(/ SET.*/, ''),
  );
const gids = (count: number) => Array.from({ length: count }, (_, place) => `g-${place}`);

describe('the packet of a flush', () => {
  it('of a heartbeat contains only the fence, and of a lone transaction one statement more', () => {
    expect(kinds({})).toEqual(['BEGIN', 'UPDATE coordinator_node', 'COMMIT']);
    expect(kinds({ begins: [aBegin('a', me)] })).toHaveLength(4);
    expect(kinds({ updates: [anUpdate('a', me)] })).toHaveLength(4);
  });

  it('begins with the fence and ends with COMMIT', () => {
    const all = kinds({
      begins: [aBegin('a', me)],
      updates: [anUpdate('b', me)],
      attempts: [anAttempt('a')],
      attention: [{ gid: 'a', rows: [anAttention()] }],
      audit: [anAudit('a')],
      declarations: [{ incarnation: '7', flushes: 1 }],
    });
    expect(all.slice(0, 2)).toEqual(['BEGIN', 'UPDATE coordinator_node']);
    expect(all.at(-1)).toBe('COMMIT');
    expect(all).toHaveLength(12);
  });

  it('groups transactions with equal ends in one statement', () => {
    const ends = gids(60).map((gid) => anUpdate(gid, me));
    const progress = '{"decision":{"atMs":1766470000000},"times":[]}';
    const late = gids(40).map((gid) => anUpdate(`late-${gid}`, me, { image: anImage({ status: 'committed', progress }) }));
    const mixed = [...ends, ...late, anUpdate('x', me, { image: anImage({ status: 'aborted', progress: '{"why":1}' }) })];
    const { statements } = packFlush({ ...batch, updates: mixed }, MAX_BYTES);
    expect(statements.flatMap((one) => one.expectedRows ?? [])).toEqual([60, 40, 1]);
  });

  it('needs a temporary table only if many updates differ', () => {
    const tablesFor = (count: number) => {
      const updates = gids(count).map((gid) => anUpdate(gid, me, { image: anImage({ definition: `{"of":"${gid}"}` }) }));
      return packFlush({ ...batch, updates }, MAX_BYTES).statements.filter(({ sql }) => sql.includes('JOIN')).length;
    };
    expect([tablesFor(1), tablesFor(4), tablesFor(5)]).toEqual([0, 0, 1]);
  });

  it('needs no temporary table for many sagas at the same step', () => {
    const updates = gids(130).map((gid, place) =>
      anUpdate(gid, me, { fromVersion: place < 120 ? 1 : 2, image: anImage({ definition: `{"of":"${gid}"}` }) }),
    );
    const { sql, statements } = packFlush({ ...batch, updates }, MAX_BYTES);
    expect(statements.flatMap((one) => one.expectedRows ?? [])).toEqual([100, 20, 10]);
    expect(sql).not.toContain('JOIN');
  });

  it('limits the number of statements if all updates differ', () => {
    const updates = gids(250).map((gid, place) => anUpdate(gid, me, { image: null, dueAtMs: place }));
    const twins = gids(40).map((gid, place) => anUpdate(`t-${gid}`, me, { image: null, dueAtMs: 1_000 + Math.floor(place / 2) }));
    const { statements } = packFlush({ ...batch, updates: [...updates, ...twins] }, MAX_BYTES);
    const asked = statements.flatMap((one) => one.expectedRows ?? []);
    expect(asked.reduce((sum, count) => sum + count)).toBe(290);
    expect(asked.filter((count) => count === 2)).toHaveLength(8);
    expect(asked.filter((count) => count !== 2)).toEqual([100, 100, 74]);
  });

  it('is rejected before it is sent if it exceeds the limit of the server', () => {
    const large = { ...batch, begins: [aBegin('a', me, { definition: 'é'.repeat(MAX_BYTES / 2) })] };
    expect(() => packFlush(large, MAX_BYTES)).toThrow(UnstorableError);
    expect(() => packFlush(large, 2 * MAX_BYTES)).not.toThrow();
  });

  it('is rejected if it exceeds the limit of rows', () => {
    expect(() => packFlush({ ...batch, begins: gids(10_001).map((gid) => aBegin(gid, me)) }, 100 * MAX_BYTES)).toThrow(
      /cannot have 10001 rows/,
    );
  });

  it.each([
    ['a flush number that is no number', { flush: "1' OR 1=1", begins: [aBegin('a', me)] }],
    ['a flush number beyond 63 bits', { flush: '9223372036854775808', begins: [aBegin('a', me)] }],
    ['an owner that is no number', { begins: [aBegin('a', '1 OR 1')] }],
    ['a time that is no number', { begins: [aBegin('a', me, { createdAtMs: Number.NaN })] }],
    ['a version that is too large', { updates: [anUpdate('a', me, { fromVersion: Number.MAX_VALUE })] }],
    ['a content hash with a quote', { begins: [aBegin('a', me, { contentHash: `'${'a'.repeat(63)}` })] }],
  ])('is rejected with %s', (_what, content) => {
    expect(() => packFlush({ ...batch, ...content }, MAX_BYTES)).toThrow(UnstorableError);
  });
});
