/** Every service on a SQL database names its isolation level, and its handlers run at that level whatever their sessions have. */
import { outsideHandler } from '@assent/context';
import { createPool } from 'mysql2/promise';
import { DataSource, type EntityManager, MoreThan } from 'typeorm';
import { allServers, describeOn, mariadb, mysqlServer, sqlites } from '../../../../../test/support/databases.js';
import { openOn } from '../../../test/support/data-sources.js';
import { participant, useApplications } from '../../../test/support/own-pool.js';
import { useProductionMode } from '../../../test/support/production-mode.js';
import { newGid } from '../../../test/support/running-service.js';
import { reject, type ScriptedService, Scripts, Shelf, startScriptedService } from '../../../test/support/scripted-service.js';
import { createParticipant, guardPool, poolDatabase } from '../../bindings/standalone/index.js';
import { type BranchContext, LocalTransactions, ParticipantModule, Prepare, XaBranch } from '../../index.js';

useProductionMode();

const CHOICE =
  /\n- Choose 'READ COMMITTED' if .* its UPDATE.*own lock.*\n- Choose 'SERIALIZABLE' if .* reads, checks and saves.*commitWith.* its own/;

describeOn([sqlites, allServers], 'a service without isolationLevel', (dbms) => {
  const { connect, start } = useApplications(openOn(dbms));

  it.each(['read-only', 'transactional'] as const)('does not start with %s repositories', async (repositories) => {
    // @ts-expect-error The type demands the level too.
    const module = ParticipantModule.forRoot({ name: 'shop', keys: [], repositories });
    const starting = start(await connect({ isolationLevel: 'SERIALIZABLE' }), [module]);
    await expect(starting).rejects.toThrow('ParticipantModule needs the option isolationLevel.');
    await expect(starting).rejects.toThrow(CHOICE);
  });
});

it('gives a guarded pool and LocalTransactions.of the same advice', async () => {
  const pool = guardPool(createPool({}));
  expect(() => createParticipant({ name: 'shop', keys: [], database: poolDatabase(pool) })).toThrow(CHOICE);
  await pool.end();
  expect(() => LocalTransactions.of(new DataSource({ type: 'mysql', database: 'shop' }), { repositories: 'transactional' })).toThrow(
    CHOICE,
  );
});

let service: ScriptedService | undefined;
async function start(...parameters: Parameters<typeof startScriptedService>): Promise<ScriptedService> {
  service = await startScriptedService(...parameters);
  await service.reset();
  return service;
}
afterEach(async () => {
  await service?.close();
  service = undefined;
});

describeOn(allServers, 'READ COMMITTED', (dbms) => {
  it('runs 40 simultaneous guarded UPDATEs 40 times', async () => {
    const { step, units } = await start(openOn(dbms), { isolationLevel: 'READ COMMITTED', lockWaitMs: 60_000 });
    const take = jest.fn(async ({ manager }: BranchContext) => {
      const { affected } = await manager.decrement(Shelf, { sku: 'tea', units: MoreThan(0) }, 'units', 1);
      if (affected === 0) await reject();
    });
    const outcomes = await Promise.all(Array.from({ length: 40 }, () => step(take)));
    expect(take).toHaveBeenCalledTimes(40);
    expect(outcomes.filter((outcome) => outcome === 'succeeded')).toHaveLength(10);
    expect(await units()).toBe(0);
  });
});

/** Tells the level by its effects, because the session's variable does not show that of a single transaction. */
async function levelOf(manager: EntityManager): Promise<string> {
  const before = await manager.sum(Shelf, 'units');
  const change = (other: EntityManager) =>
    other.query('SELECT units FROM shelf FOR UPDATE NOWAIT').then(() => other.query('UPDATE shelf SET units = units + 1'));
  const isLocked = await outsideHandler(() => service!.dataSource.transaction(change)).then(
    () => false,
    () => true,
  );
  if (isLocked) return 'SERIALIZABLE';
  return (await manager.sum(Shelf, 'units')) === before ? 'REPEATABLE READ' : 'READ COMMITTED';
}

async function levelOfHandler(words = {}): Promise<string> {
  let level = 'unknown';
  await service!.step(async ({ manager }) => (level = await levelOf(manager)), words);
  return level;
}

describeOn([mariadb, mysqlServer], 'the level of a session', (server) => {
  const open = openOn(server);

  it.each([
    ['READ COMMITTED', true, {}],
    ['SERIALIZABLE', true, {}],
    ['SERIALIZABLE', 1, { extra: { resetOnRelease: true } }],
    ['SERIALIZABLE', true, { isolationLevel: 'REPEATABLE READ' }],
    ['READ COMMITTED', false, {}],
    ['SERIALIZABLE', false, {}],
  ] as const)('is %s for handlers only, with ownConnections: %s and %j', async (isolationLevel, ownConnections, source) => {
    const { transactions, dataSource } = await start(open, { isolationLevel, ownConnections }, { source });
    expect(await levelOfHandler()).toBe(isolationLevel);
    expect(await transactions.run(levelOf, { isolationLevel: 'REPEATABLE READ' })).toBe('REPEATABLE READ');
    expect(await transactions.read(60_000, levelOf)).toBe('REPEATABLE READ');
    expect(await levelOfHandler()).toBe(isolationLevel);
    expect(await dataSource.transaction(levelOf)).toBe('REPEATABLE READ');
  });

  it("yields to the participant's if a hook sets it at each checkout", async () => {
    const { dataSource } = await start(open, { isolationLevel: 'SERIALIZABLE' });
    const create = dataSource.createQueryRunner.bind(dataSource);
    dataSource.createQueryRunner = (mode) => {
      const runner = create(mode);
      const connect = runner.connect.bind(runner);
      let connecting: Promise<unknown> | undefined;
      const prepare = async () => {
        const connection = (await connect()) as { query(sql: string): unknown };
        connection.query('SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED');
        return connection;
      };
      runner.connect = () => (connecting ??= prepare());
      return runner;
    };
    expect(await levelOfHandler()).toBe('SERIALIZABLE');
  });

  describe('that the application has changed', () => {
    const applications = useApplications(open);

    it('does not keep a participant from starting at another', async () => {
      const dataSource = await applications.connect();
      await dataSource.query('SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED');
      await expect(applications.start(dataSource, [participant({ isolationLevel: 'SERIALIZABLE' })])).resolves.toBeDefined();
    });
  });
});

@XaBranch('theatre.box')
class ScriptedXa {
  constructor(private readonly scripts: Scripts) {}

  @Prepare()
  prepare(_payload: unknown, branch: BranchContext): Promise<void> {
    return this.scripts.run(branch);
  }
}

describeOn(mysqlServer, 'an XA branch', (server) => {
  it.each([
    ['READ COMMITTED', true],
    ['SERIALIZABLE', true],
    ['SERIALIZABLE', false],
  ] as const)('runs at %s with ownConnections: %s', async (isolationLevel, ownConnections) => {
    const { step } = await start(openOn(server), { isolationLevel, ownConnections }, { providers: [ScriptedXa] });
    const branch = { gid: newGid(), contract: 'theatre.box' };
    const level = await levelOfHandler({ ...branch, op: 'prepare' });
    expect(await step(reject, { ...branch, op: 'commit' })).toBe('succeeded');
    expect(level).toBe(isolationLevel);
  });
});
