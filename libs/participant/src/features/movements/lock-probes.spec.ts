/** How probes tell brief locks from lasting ones, with a fake database. `locked-rows.system.spec.ts` has real locks. */

import { until } from '../../../../../test/support/until.js';
import { Latch } from '../../../test/support/latch.js';
import type { Transactions } from '../../core/sql/index.js';
import type { ChangingCall, RowTotal } from './changes.js';
import { LockedRows } from './locked-rows.js';
import type { Table } from './table.js';
import type { TableStatements } from './table-statements.js';

const table = { name: 'stock' } as Table;
const callFor = (...skus: string[]): ChangingCall => ({
  changes: new Map([[table, new Map(skus.map((sku) => [sku, { key: [sku], by: new Map() }]))]]),
  isForward: true,
});

describe('the probes of locked rows', () => {
  let rows: LockedRows;
  let locks: Map<string, Latch>;
  let probed: string[];

  beforeEach(() => {
    locks = new Map();
    probed = [];
    const sql = {
      readAll: async (_statements: unknown, _table: Table, totals: RowTotal[], mode: string) =>
        new Set(totals.map(({ id }) => id).filter((id) => mode !== 'skip' || !locks.has(id))),
      async read(_statements: unknown, _table: Table, { id }: RowTotal) {
        probed.push(id);
        await locks.get(id)?.opened;
      },
    };
    const inTransaction = async (work: (transaction: object) => Promise<{ value: unknown }>) => (await work({})).value;
    const dialect = { name: 'mysql', limited: () => ({}), kindOf: () => 'other' };
    const transactions = { dialect, within: () => ({ inTransaction }) } as unknown as Transactions;
    rows = new LockedRows(transactions, () => sql as unknown as TableStatements);
  });

  async function lock(sku: string): Promise<void> {
    locks.set(sku, new Latch());
    expect(await rows.find([callFor(sku)])).toBe(true);
  }

  function release(sku: string): void {
    locks.get(sku)?.open();
    locks.delete(sku);
  }

  it('do not wait behind the probe of a lasting lock while a connection is free', async () => {
    await lock('cup');
    for (let round = 0; round < 8; round += 1) {
      await lock('tea');
      const isBlocked = rows.blocksForLong(callFor('tea').changes);
      release('tea');
      expect(await isBlocked).toBe(false);
    }
  });

  it('do not reject a call for a lock that was found while the call waited for another', async () => {
    await lock('pot');
    const isBlocked = rows.blocksForLong(callFor('pot', 'tea').changes);
    await lock('tea');
    release('pot');
    expect(await isBlocked).toBe(false);
  });

  it('use at most four connections, and take the first that becomes free', async () => {
    for (const sku of ['a', 'b', 'c', 'd', 'e', 'f']) await lock(sku);
    expect(probed).toEqual(['a', 'b', 'c', 'd']);
    release('c');
    await until('the next probe starts', () => probed.length > 4);
    expect(probed).toEqual(['a', 'b', 'c', 'd', 'e']);
    for (const sku of [...locks.keys()]) release(sku);
    await until('no row is tracked', () => rows.size === 0);
  });
});
