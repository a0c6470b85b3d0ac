import { BusinessRejection, RepeatableWorkError, refuseInRepeatableWork } from '@assent/context';
import { type DataSource, type EntityManager, EntitySchema, type QueryRunner } from 'typeorm';
import { allServers, describeOn, mariadb, mysqlServer, sqlites } from '../../../../../test/support/databases.js';
import { until } from '../../../../../test/support/until.js';
import { captureWarnings } from '../../../../../test/support/warnings.js';
import { aCall, answer, effectOf, effectsOf, newBarrier } from '../../../test/support/barriers.js';
import { openDataSource, openOn, openSqlite } from '../../../test/support/data-sources.js';
import { Latch } from '../../../test/support/latch.js';
import { likeHandler } from '../../../test/support/like-handler.js';
import { newGid } from '../../../test/support/running-service.js';
import { recordEffect } from '../../../test/support/test-service.js';
import {
  LocalTransactions,
  OutsideTransactionError,
  TransactionOverError,
  UnfinishedStatementsError,
  WorkTooLongError,
} from '../../index.js';

const Seat = new EntitySchema<{ name: string }>({ name: 'seat', columns: { name: { type: 'varchar', primary: true } } });
captureWarnings('lost a deadlock', 'tried to write after the rollback');

describeOn([sqlites, allServers], 'a local transaction', (dbms) => {
  const open = openOn(dbms);
  let dataSource: DataSource;
  let transactions: LocalTransactions;
  let close: () => Promise<void>;
  let gid: string;

  beforeAll(async () => {
    ({ dataSource, close } = await openDataSource(open, { entities: [Seat] }));
    transactions = LocalTransactions.of(dataSource);
  });
  afterAll(() => close());
  beforeEach(() => {
    gid = newGid();
  });

  it('commits the writes of its work and returns the value', async () => {
    const value = await transactions.run(async (manager) => {
      await recordEffect(manager, gid, 'b', 'written');
      return 42;
    });
    expect([value, await effectsOf(dataSource, gid)]).toEqual([42, ['written']]);
  });

  it('isolates two interleaved transactions and a plain write, if one is refused', async () => {
    const steps = { first: new Latch(), second: new Latch() };
    const refused = newGid();
    const plain = newGid();
    const first = transactions.run(async (manager) => {
      await recordEffect(manager, refused, 'b', 'first half');
      await steps.first.opened;
      await recordEffect(manager, refused, 'b', 'second half');
      throw new Error('refused');
    });
    const second = transactions.run(async (manager) => {
      await recordEffect(manager, gid, 'b', 'first half');
      await steps.second.opened;
      await recordEffect(manager, gid, 'b', 'second half');
    });
    const between = dataSource.query('INSERT INTO effect (gid, branch, op) VALUES (?, ?, ?)', [plain, 'b', 'plain']);
    steps.first.open();
    steps.second.open();
    await expect(first).rejects.toThrow('refused');
    await Promise.all([second, between]);
    expect(await effectsOf(dataSource, refused)).toEqual([]);
    expect(await effectsOf(dataSource, gid)).toEqual(['first half', 'second half']);
    expect(await effectsOf(dataSource, plain)).toEqual(['plain']);
  });

  it('shows only committed data to plain reads', async () => {
    await transactions.run(async (manager) => {
      await recordEffect(manager, gid, 'b', 'written');
      expect(await effectsOf(dataSource, gid)).toEqual([]);
    });
    expect(await effectsOf(dataSource, gid)).toEqual(['written']);
  });

  it('rejects writes and transactions on the data source itself, but allows reads', async () => {
    const { manager } = dataSource;
    const other = await openDataSource(openSqlite());
    const asked: Readonly<Record<string, () => Promise<unknown>>> = {
      'a plain write': () => recordEffect(manager, gid, 'b', 'plain'),
      'a repository': () => manager.getRepository(Seat).save({ name: gid }),
      'a transaction of TypeORM': () => dataSource.transaction(() => Promise.resolve()),
      'a connection': () => dataSource.createQueryRunner().connect(),
      'a local transaction': () => transactions.run(() => Promise.resolve()),
      'one of another database': () => LocalTransactions.of(other.dataSource).run(() => Promise.resolve()),
    };
    for (const [what, ask] of Object.entries(asked)) {
      const end = await transactions.run(ask).catch((error: unknown) => error);
      expect([what, end]).toEqual([what, expect.any(OutsideTransactionError)]);
    }
    await other.close();
    await transactions.run(async (own) => {
      expect(await effectsOf(dataSource, gid)).toEqual([]);
      await recordEffect(own, gid, 'b', 'right');
    });
    expect(await effectsOf(dataSource, gid)).toEqual(['right']);
  });

  it('allows unfinished work of a handler to write after its end', async () => {
    const over = new Latch();
    let afterwards: Promise<unknown> = Promise.resolve();
    await transactions.run(async () => {
      afterwards = over.opened.then(() => recordEffect(dataSource.manager, gid, 'b', 'afterwards'));
    });
    over.open();
    await afterwards;
    expect(await effectsOf(dataSource, gid)).toEqual(['afterwards']);
  });

  it('informs the client library that its work may run again', async () => {
    const begin = async () => refuseInRepeatableWork('begin a global transaction');
    await expect(transactions.run(begin)).rejects.toThrow(RepeatableWorkError);
    await begin();
  });

  it('isolates a transaction that TypeORM starts', async () => {
    const other = newGid();
    const own = dataSource.transaction(async (manager) => {
      await recordEffect(manager, gid, 'b', 'own');
      throw new Error('refused');
    });
    const run = transactions.run((manager) => recordEffect(manager, other, 'b', 'run'));
    await expect(own).rejects.toThrow('refused');
    await run;
    expect([await effectsOf(dataSource, gid), await effectsOf(dataSource, other)]).toEqual([[], ['run']]);
  });

  it('rolls back to the savepoint of a nested transaction, and keeps the rest', async () => {
    await transactions.run(async (manager) => {
      await recordEffect(manager, gid, 'b', 'outer');
      const nested = manager.transaction(async (inner: EntityManager) => {
        await recordEffect(inner, gid, 'b', 'inner');
        throw new Error('not this');
      });
      await nested.catch(() => undefined);
    });
    expect(await effectsOf(dataSource, gid)).toEqual(['outer']);
  });

  it('rejects statements after its end, also for transactions of TypeORM', async () => {
    const kept: EntityManager[] = [];
    const keep = async (manager: EntityManager) => void kept.push(manager);
    await transactions.run(keep);
    await dataSource.transaction(keep);
    const late = `INSERT INTO effect (gid, branch, op) VALUES ('${gid}', 'b', 'late')`;
    for (const { queryRunner } of kept) await expect(queryRunner?.query(late)).rejects.toThrow();
    expect(kept).toHaveLength(2);
    expect(await effectsOf(dataSource, gid)).toEqual([]);
  });

  it('rejects a statement without await that arrives during COMMIT', async () => {
    const createQueryRunner = dataSource.createQueryRunner.bind(dataSource);
    let late: Promise<unknown> = Promise.resolve();
    jest.spyOn(dataSource, 'createQueryRunner').mockImplementationOnce(() => {
      const runner = createQueryRunner();
      const commit = runner.commitTransaction.bind(runner);
      runner.commitTransaction = () => {
        late = recordEffect(runner.manager, gid, 'b', 'late').catch((error: unknown) => error);
        return commit();
      };
      return runner;
    });
    await transactions.run((manager) => recordEffect(manager, gid, 'b', 'in time'));
    expect(await late).toBeInstanceOf(TransactionOverError);
    expect(await effectsOf(dataSource, gid)).toEqual(['in time']);
  });

  it('rejects work that returns before its statements have ended, and rolls it back', async () => {
    const forgetful = transactions.run(async (manager) => {
      await recordEffect(manager, gid, 'b', 'awaited');
      recordEffect(manager, gid, 'b', 'forgotten').catch(() => undefined);
    });
    await expect(forgetful).rejects.toThrow(UnfinishedStatementsError);
    expect(await effectsOf(dataSource, gid)).toEqual([]);
  });

  it('ends as a whole, even if the work tried to end it, or left a nested one open', async () => {
    const ended = transactions.run(async (manager) => {
      await recordEffect(manager, gid, 'b', 'undone');
      const runner = manager.queryRunner as QueryRunner;
      const ends = [
        () => runner.commitTransaction(),
        () => runner.rollbackTransaction(),
        () => runner.release(),
        // A COMMIT on the driver's connection would be noticed too late.
        () => runner.connect(),
      ];
      for (const end of ends) await expect(end()).rejects.toThrow(/local transaction/);
    });
    await expect(ended).rejects.toThrow(/^COMMIT is not allowed/);
    await transactions.run(async (manager) => {
      await manager.queryRunner?.startTransaction();
      await recordEffect(manager, gid, 'b', 'nested');
    });
    expect(await effectsOf(dataSource, gid)).toEqual(['nested']);
    const refused = transactions.run(async (manager) => {
      await manager.queryRunner?.startTransaction();
      await recordEffect(manager, gid, 'b', 'refused');
      throw new Error('refused');
    });
    await expect(refused).rejects.toThrow('refused');
    await transactions.run((manager) => recordEffect(manager, gid, 'b', 'next'));
    expect(await effectsOf(dataSource, gid)).toEqual(['nested', 'next']);
  });

  it('rolls back work that exceeds its time limit, and rejects all its later writes', async () => {
    const latch = new Latch();
    const late = jest.fn();
    const byItself = jest.fn();
    const { dataSource: other, close: closeOther } = await openDataSource(open);
    const stuck = LocalTransactions.of(other, { workMs: 500 }).run(async (manager) => {
      await recordEffect(manager, gid, 'b', 'early');
      await latch.opened;
      await recordEffect(manager, gid, 'b', 'late').catch(late);
      await recordEffect(other.manager, gid, 'b', 'by itself').finally(byItself);
    });
    await expect(stuck).rejects.toThrow(WorkTooLongError);
    latch.open();
    await until('the work has ended', () => byItself.mock.calls.length === 1);
    expect(late).toHaveBeenCalledTimes(1);
    expect(await effectsOf(other, gid)).toEqual([]);
    await closeOther();
  });
});

describeOn([mariadb, mysqlServer], 'local transactions', (server) => {
  let dataSource: DataSource;
  let close: () => Promise<void>;

  beforeAll(async () => {
    ({ dataSource, close } = await openDataSource(openOn(server)));
    await dataSource.query("INSERT INTO seat (name) VALUES ('left'), ('right')");
  });
  afterAll(() => close());

  /** Locks two seats. Both sides hold their first one before they request the second. */
  function lockBoth(meet: Latch, arrive: () => void, names: readonly [string, string], swallow: 'swallow' | 'throw') {
    return async (manager: EntityManager) => {
      const lock = (name: string) => manager.query('SELECT name FROM seat WHERE name = ? FOR UPDATE', [name]);
      await lock(names[0]);
      arrive();
      await meet.opened;
      const second = lock(names[1]);
      if (swallow === 'swallow') await second.catch(() => undefined);
      else await second;
    };
  }

  it.each(['throw', 'swallow'] as const)(
    'repeat a branch after a deadlock with one effect, even if its handler would %s the error',
    async (how) => {
      const gids = [newGid(), newGid()] as const;
      const meet = new Latch();
      let runs = 0;
      const arrive = () => {
        runs += 1;
        if (runs === 2) meet.open();
      };
      const calls = gids.map((gid) => aCall('try', gid));
      const orders = [
        ['left', 'right'],
        ['right', 'left'],
      ] as const;
      const answers = await Promise.all(
        calls.map((call, n) =>
          newBarrier(dataSource).answer(call, effectOf(call, lockBoth(meet, arrive, orders[n] as (typeof orders)[0], how))),
        ),
      );
      expect(answers.map((given) => given.kind)).toEqual(['succeeded', 'succeeded']);
      expect(runs).toBe(3);
      expect(await Promise.all(gids.map((gid) => effectsOf(dataSource, gid)))).toEqual([['try'], ['try']]);
      for (const gid of gids) expect((await answer(newBarrier(dataSource), aCall('confirm', gid))).kind).toBe('succeeded');
    },
  );

  // Only MariaDB runs several statements as one without a stored procedure.
  const itOnMariadb = server.type === 'mariadb' ? it : it.skip;

  itOnMariadb('sends no statement after one that has lost a deadlock, and runs a refusal again that would hide it', async () => {
    const gid = newGid();
    let runs = 0;
    const refused = newBarrier(dataSource).answer(aCall('try', gid), async (manager) => {
      runs += 1;
      if (runs > 1) throw new BusinessRejection('SOLD_OUT', 'seen after the deadlock');
      // InnoDB has already rolled back everything when it reports a deadlock.
      const conflict = "BEGIN NOT ATOMIC ROLLBACK; SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213; END";
      await Promise.allSettled([manager.query(conflict), recordEffect(manager, gid, 'b', 'queued behind it')]);
      throw new BusinessRejection('SOLD_OUT', 'decided on nothing');
    });
    expect(await refused).toMatchObject({ code: 'SOLD_OUT', message: 'seen after the deadlock' });
    expect(await effectsOf(dataSource, gid)).toEqual([]);
  });

  it('allow as many concurrent reads as there are connections', async () => {
    const { dataSource: small, close: closeSmall } = await openDataSource(openOn(server), { poolSize: 3 });
    const all = new Latch();
    let begun = 0;
    const reads = Array.from({ length: 3 }, () =>
      likeHandler(LocalTransactions.of(small), async () => {
        begun += 1;
        if (begun === 3) all.open();
        await all.opened;
        return effectsOf(small, 'nobody');
      }),
    );
    expect(await Promise.all(reads)).toEqual([[], [], []]);
    await closeSmall();
  });

  it('wait two seconds for locks, not fifty', async () => {
    const read = (manager: EntityManager) => manager.query<{ seconds: string }[]>('SELECT @@innodb_lock_wait_timeout AS seconds');
    const rows = await likeHandler(LocalTransactions.of(dataSource), read);
    expect(Number(rows[0]?.seconds)).toBe(2);
  });

  it('fail after three repeats if every run has a conflict', async () => {
    let runs = 0;
    const conflict = likeHandler(LocalTransactions.of(dataSource), async (manager) => {
      runs += 1;
      await manager.query("SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213, MESSAGE_TEXT = 'deadlock'");
    });
    await expect(conflict).rejects.toThrow('deadlock');
    expect(runs).toBe(4);
  });
});
