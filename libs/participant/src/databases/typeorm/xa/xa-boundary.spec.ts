import type { QueryRunner } from 'typeorm';
import { aCall } from '../../../../test/support/barriers.js';
import { Latch } from '../../../../test/support/latch.js';
import { type MysqlXa, XaBoundary } from './mysql-xa.js';

describe('the boundary of an XA branch', () => {
  it('replaces the statements of a local transaction, and returns after XA PREPARE has returned', async () => {
    const prepared = new Latch();
    const statements: string[] = [];
    const send = async (sql: string) => {
      statements.push(sql);
      if (sql.startsWith('XA PREPARE')) await prepared.opened;
    };
    const connection = { query: () => ({ on: () => undefined }) };
    const runner = { connect: async () => connection, query: send } as unknown as QueryRunner;
    new XaBoundary(aCall('prepare', 'g'), { xid: () => "'g','b',1" } as unknown as MysqlXa).replace(runner);

    await runner.query('START TRANSACTION');
    await runner.query('SELECT 1');
    let hasReturned = false;
    const commit = runner.query('COMMIT').then(() => {
      hasReturned = true;
    });
    await new Promise(setImmediate);
    expect(statements).toEqual(["XA START 'g','b',1", 'SELECT 1', "XA END 'g','b',1", "XA PREPARE 'g','b',1"]);
    expect(hasReturned).toBe(false);
    prepared.open();
    await commit;
    await runner.query('ROLLBACK');
    expect(statements.slice(-2)).toEqual(["XA END 'g','b',1", "XA ROLLBACK 'g','b',1"]);
  });
});
