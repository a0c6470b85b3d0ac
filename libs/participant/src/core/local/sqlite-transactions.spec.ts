import { sqliteDriver } from '@assent/database/sqlite';
import { effectsOf } from '../../../test/support/barriers.js';
import { openDataSource, openSqlite } from '../../../test/support/data-sources.js';
import { Latch } from '../../../test/support/latch.js';
import { likeHandler } from '../../../test/support/like-handler.js';
import { newGid } from '../../../test/support/running-service.js';
import { recordEffect } from '../../../test/support/test-service.js';
import { LocalTransactions, LockWaitError, TooManyWaitingError } from '../../index.js';

describe('local transactions on SQLite', () => {
  const opened: (() => Promise<void>)[] = [];
  const openWith = async (limits: object, more: object = {}) => {
    const { dataSource, close } = await openDataSource(openSqlite(), more);
    opened.push(close);
    return { dataSource, transactions: LocalTransactions.of(dataSource, limits) };
  };
  afterEach(async () => {
    for (const close of opened.splice(0)) await close();
  });

  it('and writes of other processes block each other from the beginning, so that no conflict with earlier reads can occur', async () => {
    const { dataSource, transactions } = await openWith({}, { timeout: 0 });
    const other = new (sqliteDriver())(String(dataSource.options.database), { timeout: 0 });
    const write = () => other.exec("INSERT INTO seat (name) VALUES ('theirs')");
    await transactions.run(async () => expect(write).toThrow(/locked|busy/i));
    write();
    other.exec('BEGIN IMMEDIATE');
    await expect(likeHandler(transactions, async () => undefined)).rejects.toThrow(LockWaitError);
    other.close();
  });

  it('grant the lock in order, except to requests that timed out', async () => {
    const { transactions } = await openWith({ lockWaitMs: 50 });
    const latch = new Latch();
    const slow = transactions.run(() => latch.opened);
    await expect(likeHandler(transactions, async () => undefined)).rejects.toThrow(LockWaitError);
    latch.open();
    await slow;
    const order: number[] = [];
    await Promise.all([1, 2, 3].map((n) => transactions.run(async () => void order.push(n))));
    expect(order).toEqual([1, 2, 3]);
  });

  it('limit the number of waiting requests', async () => {
    const { transactions } = await openWith({ maxWaiting: 1 });
    const latch = new Latch();
    const running = transactions.run(() => latch.opened);
    const waiting = transactions.run(async () => 'waited');
    await expect(transactions.run(async () => undefined)).rejects.toThrow(TooManyWaitingError);
    latch.open();
    await running;
    expect(await waiting).toBe('waited');
  });

  it('clean up after a BEGIN without an end', async () => {
    const { dataSource, transactions } = await openWith({});
    const gid = newGid();
    await dataSource.query('BEGIN');
    await transactions.run((manager) => recordEffect(manager, gid, 'b', 'right'));
    expect(await effectsOf(dataSource, gid)).toEqual(['right']);
  });

  it('work in memory too, where reads wait for the lock', async () => {
    const { dataSource, transactions } = await openWith({}, { database: ':memory:' });
    const gid = newGid();
    const latch = new Latch();
    const begun = new Latch();
    const written = transactions.run(async (manager) => {
      begun.open();
      await latch.opened;
      await recordEffect(manager, gid, 'b', 'written');
    });
    await begun.opened;
    const read = effectsOf(dataSource, gid);
    latch.open();
    await written;
    expect(await read).toEqual(['written']);
  });
});
