/** Which rejections count with TypeORM, and which refusals a handler can make good. The generated handlers cover forward operations. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { randomUUID } from 'node:crypto';
import { BusinessRejection, outsideHandler } from '@assent/context';
import { type DataSource, type EntityManager, EntitySchema } from 'typeorm';
import { describeOn, mainServers, sqlites } from '../../../../../test/support/databases.js';
import { until } from '../../../../../test/support/until.js';
import { aCall, answer, newBarrier } from '../../../test/support/barriers.js';
import { openDataSource, openOn } from '../../../test/support/data-sources.js';
import { Oversight, oversee } from '../../core/local/index.js';
import { LocalTransactions } from './local-transactions.js';

const Seat = new EntitySchema<{ name: string }>({ name: 'seat', columns: { name: { type: String, primary: true } } });

const reject = () => Promise.reject(new BusinessRejection('NO', 'no'));

describeOn([sqlites, mainServers], 'a handler with TypeORM', (dbms) => {
  const open = openOn(dbms);
  let dataSource: DataSource;
  let close: () => Promise<void>;
  beforeAll(async () => {
    ({ dataSource, close } = await openDataSource(open, { entities: [Seat] }));
  });
  afterAll(() => close());

  /** Returns the kind of the response, or the name of the error. */
  async function call(op: 'try' | 'confirm', handler: (manager: EntityManager) => Promise<unknown>): Promise<string> {
    const [barrier, gid] = [newBarrier(dataSource), randomUUID()];
    if (op === 'confirm') await answer(barrier, aCall('try', gid));
    const response = barrier.answer(aCall(op, gid), (manager) => handler(manager).then(() => ({ kind: 'done', result: null })));
    return response.then(({ kind }) => kind).catch((error: Error) => error.name);
  }

  it('can fall back to its manager after a refused save', async () => {
    const save = (name: string, instead: string) =>
      call('try', (manager) => dataSource.manager.save(Seat, { name }).catch(() => manager.save(Seat, { name: instead })));
    expect([await save('A1', 'A1'), await save('B1', 'B2')]).toEqual(['succeeded', 'OutsideTransactionError']);
    expect(await dataSource.manager.find(Seat)).toEqual([{ name: 'A1' }]);
  });

  it('cannot write after its rollback however much time has passed, and that is logged', async () => {
    const warnings: string[] = [];
    oversee(LocalTransactions.of(dataSource).dialect, new Oversight({ warn: (line) => void warnings.push(line) }));
    let write = () => Promise.resolve<unknown>(undefined);
    await call('try', () => {
      write = AsyncLocalStorage.bind(() => dataSource.manager.insert(Seat, { name: 'late' }));
      return reject();
    });
    await expect(write()).rejects.toThrow('outsideHandler');
    const clock = jest.spyOn(performance, 'now').mockReturnValue(performance.now() + 3_600_000);
    await expect(write().finally(() => clock.mockRestore())).rejects.toThrow('outsideHandler');
    expect(warnings).toEqual(Array(2).fill(expect.stringMatching(/after the rollback.*outsideHandler/)));
  });

  it("keeps its rejection if the application's rollback hook throws", async () => {
    dataSource.subscribers.push({ afterTransactionRollback: () => Promise.reject(new Error('hook')) });
    expect(await call('try', reject).finally(() => dataSource.subscribers.pop())).toBe('rejected');
  });

  if (dbms.type === 'sqlite') return;

  const SLOW = dbms.type === 'postgres' ? 'SELECT pg_sleep(60)' : 'SELECT n FROM (SELECT 1 AS n UNION SELECT 2) t WHERE SLEEP(60) = 0';

  it.each(['try', 'confirm'] as const)('cannot reject a %s because its connection has ended between two statements', async (op) => {
    let runs = 0;
    const response = await call(op, async (manager) => {
      runs += 1;
      if (runs > 1) return;
      const [{ id }] = await manager.query<[{ id: number }]>(
        `SELECT ${dbms.type === 'postgres' ? 'pg_backend_pid' : 'CONNECTION_ID'}() AS id`,
      );
      await outsideHandler(() => dataSource.query(dbms.type === 'postgres' ? `SELECT pg_terminate_backend(${id})` : `KILL ${id}`));
      if (dbms.type === 'postgres') await until('TypeORM has noticed', () => manager.queryRunner?.isReleased === true);
      await manager.query('SELECT 1').then(reject, reject);
    });
    expect(response).toBe(dbms.type === 'postgres' ? 'succeeded' : 'QueryFailedError');
  });

  it('may reject a call after a timeout that it has set itself', async () => {
    const response = await call('try', async (manager) => {
      if (dbms.type === 'postgres') await manager.query('SET LOCAL statement_timeout = 20');
      const limited = { postgres: SLOW, mariadb: `SET STATEMENT max_statement_time = 0.02 FOR ${SLOW}` }[dbms.type as string];
      await manager.query(limited ?? SLOW.replace('SELECT', 'SELECT /*+ MAX_EXECUTION_TIME(20) */')).catch(reject);
    });
    expect(response).toBe('rejected');
  });

  it.each(['manager', 'data source'])('may do without a cancelled read through the %s, but may not reject the call for it', async (way) => {
    const running = `SELECT ${dbms.type === 'postgres' ? 'pid AS id FROM pg_stat_activity WHERE query' : 'id FROM information_schema.processlist WHERE info'}`;
    const cancelled = async (then: () => Promise<unknown>) => {
      const sql = `${SLOW} /* ${randomUUID()} */`;
      const response = call('try', (manager) =>
        (way === 'manager' ? manager.transaction((inner) => inner.query(sql)) : dataSource.query(sql)).catch(then),
      );
      let sessions: { id: number }[] = [];
      await until('the read is running', async () => {
        sessions = await dataSource.query(`${running} = ?`, [sql]);
        return sessions.length > 0;
      });
      await dataSource.query(dbms.type === 'postgres' ? `SELECT pg_cancel_backend(${sessions[0]?.id})` : `KILL QUERY ${sessions[0]?.id}`);
      return response;
    };
    expect([await cancelled(() => Promise.resolve()), await cancelled(reject)]).toEqual(['succeeded', 'QueryFailedError']);
  });
});
