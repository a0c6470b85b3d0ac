/** Finding the members of a family of sagas, and sagas by their function or signal, on every adapter. The rows come from a real engine. */
import { everyTransaction, type SearchFilter, type SearchPosition, type StoredTransaction } from '@assent/engine';
import { withFamilies } from '../../apps/coordinator/src/admin/search/families.js';
import { findPage } from '../../apps/coordinator/src/admin/search/find-page.js';
import { Family, gidAt } from '../../libs/engine/test/family.js';
import { aBegin, anAttention, Node } from './support/rows.js';
import { describeEveryStore } from './support/stores.js';

const child = (saga: string, ...groups: readonly object[]) => ({ child: saga, payload: { groups, note: 'größer ☃ "parent":{"gid":"x"' } });
const [PARCEL, LABEL, INVOICE] = [gidAt('parcel'), gidAt('parcel', 'label'), gidAt('invoice')];
let rows: readonly StoredTransaction[];

beforeAll(async () => {
  const parcel = child(
    'order.parcel',
    { early: { signal: 'paid', timeoutMs: 1 } },
    { label: child('order.label', { go: { signal: 'go' } }) },
  );
  const family = await Family.settled({ groups: [{ parcel, invoice: child('order.invoice', { wait: { signal: 'paid' } }) }] });
  rows = [...family.world.database.transactions.values()];
});

describeEveryStore('a family of sagas', (under) => {
  beforeEach(async () => {
    const members = rows.map(({ gid, definition, progress }) =>
      aBegin(gid, null, { definition, progress, status: 'active', dueAtMs: 1, businessKey: gid === 'g' ? 'Order-7' : null }),
    );
    const attention = [{ gid: LABEL, rows: [anAttention({ kind: 'parked' })] }];
    await (await Node.enter(under().store)).commit({ begins: [...members, aBegin('other', null, { businessKey: 'order-70' })], attention });
  });

  async function found(filter: Partial<SearchFilter>, limit = 10) {
    const items = [];
    let after: SearchPosition | null = null;
    do {
      const page = await findPage(under().search, { filter: { ...everyTransaction, ...filter }, order: 'oldest', after, limit });
      items.push(...page.items);
      after = page.next;
    } while (after !== null);
    return items;
  }
  const gidsOf = async (filter: Partial<SearchFilter>, limit?: number) => (await found(filter, limit)).map(({ gid }) => gid);
  const term = { gids: [], businessKey: 'order-7' };

  it('is filtered and counted by parent, function and awaited signal', async () => {
    const cases: readonly [Partial<SearchFilter>, readonly string[]][] = [
      [{ parent: 'g' }, [PARCEL, INVOICE].sort()],
      [{ parent: LABEL }, []],
      [{ parent: PARCEL, attention: 'parked' }, [LABEL]],
      [{ saga: 'order.label' }, [LABEL]],
      [{ saga: 'Order.Label' }, []],
      [{ saga: 'order.lab☃' }, []],
      [{ signal: 'paid' }, [INVOICE]],
    ];
    for (const [filter, gids] of cases) {
      const { active = 0 } = (await under().search.count({ ...everyTransaction, ...filter })).byStatus;
      expect([filter, await gidsOf(filter, 1), active]).toEqual([filter, gids, gids.length]);
    }
  });

  it("is found by its root's key on pages of any size, and shows its root and what is parked in it", async () => {
    for (const limit of [1, 2, 4, 10]) expect(await gidsOf({ term }, limit)).toEqual(['g', ...[PARCEL, LABEL, INVOICE].sort(), 'other']);
    expect(await gidsOf({ term, attention: 'any' })).toEqual([LABEL]);
    expect(await gidsOf({ term, createdBy: 'another service' })).toEqual([]);
    expect(await withFamilies(under().search, await found({ gids: ['g', LABEL] }))).toMatchObject([
      { gid: LABEL, root: { gid: 'g', businessKey: 'Order-7' } },
      { root: undefined, attention: [{ kind: 'parked', branch: 'parcel', child: { gid: LABEL, path: ['parcel', 'label'] } }] },
    ]);
  });
});
