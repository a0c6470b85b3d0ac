/** XA transactions through a whole coordinator, on a MySQL that is killed while it holds prepared branches. */
import mysql from 'mysql2/promise';
import { v7 as uuidv7 } from 'uuid';
import { runCli } from '../../apps/coordinator/src/cli/program.js';
import { formatIdOf, xidText } from '../../libs/participant/src/databases/typeorm/xa/mysql-xa.js';
import { type BranchContext, BusinessRejection, Prepare, XaBranch, XaMetrics } from '../../libs/participant/src/index.js';
import { migrations, type OpenedDatabase } from '../../libs/participant/test/support/data-sources.js';
import { KEY, type RunningService, runService } from '../../libs/participant/test/support/running-service.js';
import { Order, Stage } from '../../libs/participant/test/support/test-service.js';
import { mysqlIsInstalled, startMysql } from '../support/mysql.js';
import type { SqlServer } from '../support/sql-server.js';
import { until } from '../support/until.js';
import { startCoordinator, type TestCoordinator, type TestFolder, testFolder } from './support/coordinators.js';
import { SlowNetwork } from './support/slow-network.js';

@XaBranch('theatre.box', { payload: Order })
class TakeBox {
  /** The branches that are rejected, as `gid/branch`. */
  readonly soldOut = new Set<string>();

  constructor(private readonly stage: Stage) {}

  @Prepare()
  take(order: Order, branch: BranchContext): Promise<unknown> {
    if (this.soldOut.has(`${branch.gid}/${branch.branch}`)) throw new BusinessRejection('SOLD_OUT', 'The box is taken');
    return this.stage.play(order, branch);
  }
}

(mysqlIsInstalled() ? describe : describe.skip)('an XA transaction', () => {
  let folder: TestFolder;
  let server: SqlServer;
  let network: SlowNetwork;
  let assent: TestCoordinator;
  let service: RunningService;
  let gid: string;

  /** The data outlive the service. */
  const database = (): OpenedDatabase => ({
    options: { type: 'mysql', url: `${server.url}/theatre`, migrations, migrationsRun: true, poolSize: 5 },
    drop: async () => undefined,
  });
  const startService = async () => {
    service = await runService(database(), { coordinator: { urls: [assent.url] } }, [TakeBox]);
    network.target = await service.app.getUrl();
  };

  beforeAll(async () => {
    folder = testFolder();
    server = await startMysql();
    network = await SlowNetwork.start('', null);
    assent = await startCoordinator(folder, {
      ASSENT_PARTICIPANTS: `theatre=${network.url}`,
      ASSENT_PARTICIPANT_KEYS: `theatre=${KEY}`,
    });
    const patient = { reason: 'busy machines', deadlineMs: 60_000, forwardTimeoutMs: 10_000, endTimeoutMs: 1_000 };
    expect((await assent.post('/v1/policies/xa/versions', patient)).status).toBe(201);
    await query('CREATE DATABASE theatre');
    await startService();
  });
  afterAll(async () => {
    await assent.stop();
    await service.close();
    await network.stop();
    await server.stop();
    folder.remove();
  });
  beforeEach(() => {
    gid = uuidv7();
    network.holds = null;
  });
  afterEach(async () => {
    expect(await query('XA RECOVER')).toEqual([]);
  });

  async function query(sql: string): Promise<readonly unknown[]> {
    const connection = await mysql.createConnection({ uri: server.url });
    try {
      const [rows] = await connection.query(sql);
      return rows as unknown[];
    } finally {
      await connection.end();
    }
  }

  /** Begins a transaction with two branches; `on`: what the second one does. */
  async function begin(on: Readonly<Record<string, string>> = {}): Promise<void> {
    const branches = [
      { id: 'left', contract: 'theatre.box', payload: {} },
      { id: 'right', contract: 'theatre.box', payload: { on } },
    ];
    expect((await assent.post('/v1/transactions', { gid, pattern: 'xa', branches })).status).toBe(202);
  }
  const status = async () => (await assent.get(`/v1/transactions/${gid}`)).body.status as unknown;

  async function recover(): Promise<{ readonly code: number; readonly output: string }> {
    const lines: string[] = [];
    const print = (line: string) => void lines.push(line);
    const terminal = { environment: { ASSENT_URL: assent.url }, print, complain: print, isInteractive: false };
    const code = await runCli(['recover', '--reason', 'a failover'], terminal);
    return { code, output: lines.join('\n') };
  }

  it('commits both branches, or none', async () => {
    await begin();
    await until('it is committed', async () => (await status()) === 'committed');
    expect(await service.effects(gid)).toEqual(['prepare', 'prepare']);
    gid = uuidv7();
    await begin({ prepare: 'refuse' });
    await until('it is aborted', async () => (await status()) === 'aborted');
    expect(await service.effects(gid)).toEqual([]);
  });

  it('commits branches whose service and database were killed after they had prepared', async () => {
    network.holds = 'commit';
    await begin();
    await until('its branches have prepared, and the commits are lost', () => network.held.length >= 2);
    expect(await query('XA RECOVER')).toHaveLength(2);
    await service.close();
    await server.kill();
    server = await startMysql({ port: server.port, dataDir: server.dataDir });
    expect(await query('XA RECOVER')).toHaveLength(2);
    network.holds = null;
    await startService();
    await until('it is committed', async () => (await status()) === 'committed');
    expect(await service.effects(gid)).toEqual(['prepare', 'prepare']);
  });

  it('ends although no commit ever reaches the service, which asks how it was decided', async () => {
    network.holds = 'commit';
    await begin();
    await until('the service has committed its branches', async () => (await service.effects(gid)).length === 2);
    network.holds = null;
    await until('the coordinator has learned it', async () => (await status()) === 'committed');
  });

  it('is recovered after its commits were parked, because the database had lost its prepared branches', async () => {
    const policy = { name: 'once', deadlineMs: 60_000, forwardTimeoutMs: 10_000, endTimeoutMs: 10_000, endAttempts: 1 };
    await assent.post('/v1/policies', { ...policy, reason: 'parks at once' });
    await assent.post('/v1/transactions', { gid, pattern: 'xa', driver: 'initiator', policy: 'once', branches: [] });
    const branches = ['left', 'right'];
    for (const id of branches) {
      await assent.post(`/v1/transactions/${gid}/branches`, { id, contract: 'theatre.box', payload: {}, run: 'coordinator' });
      await until('it is prepared', async () => (await query('XA RECOVER')).length === 1);
      await query(`XA ROLLBACK ${xidText({ gid, branch: id }, formatIdOf('theatre', 'theatre'))}`);
    }
    await assent.post(`/v1/transactions/${gid}/submit`, { branches });
    await until('both commits are parked', async () => {
      const { body } = await assent.get(`/v1/transactions/${gid}`);
      return (body.branches as unknown as object[]).every((branch) => JSON.stringify(branch).includes('contract_broken'));
    });

    expect(await recover()).toEqual({ code: 0, output: expect.stringContaining('2 lost calls repeated') });
    await until('it is committed', async () => (await status()) === 'committed');
    expect(await service.effects(gid)).toEqual(['prepare', 'prepare']);
  });

  it('commits a recovered branch at once, although the repetition of another is rejected', async () => {
    await begin();
    await until('it is committed', async () => (await status()) === 'committed');
    for (const table of ['branch_barrier', 'effect']) await query(`DELETE FROM theatre.${table} WHERE gid = '${gid}'`);
    service.app.get(TakeBox).soldOut.add(`${gid}/right`);

    const { output } = await recover();
    expect(output).toMatch(/right +not_repeated/);
    expect(output).not.toContain('lost_call');
    expect(await service.effects(gid)).toEqual(['prepare']);
    await assent.post('/v1/findings/accept', { participant: 'theatre', class: 'not_repeated', reason: 'refunded' });
  });

  it('leaves a prepared branch alone that the coordinator does not know, and shows it', async () => {
    const lost = { gid, branch: 'box' };
    const xids = [xidText(lost, formatIdOf('theatre', 'theatre')), `'of another application','1',1`];
    const connection = await mysql.createConnection({ uri: server.url });
    for (const xid of xids) for (const verb of ['START', 'END', 'PREPARE']) await connection.query(`XA ${verb} ${xid}`);
    await connection.end();
    await until('it is reported', () => service.app.get(XaMetrics).orphans === 1);
    const { orphans } = (await assent.get('/v1/participants/theatre')).body;
    expect(orphans).toEqual([{ ...lost, reason: 'unknown', since: expect.any(String) }]);
    expect(await recover()).toEqual({ code: 1, output: expect.stringContaining(`${gid}/box`) });
    expect(await query('XA RECOVER')).toHaveLength(2);
    for (const xid of xids) await query(`XA ROLLBACK ${xid}`);
  });
});
