/** Handlers that are running when their application shuts down, and code that outlives its handler. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { refuseInRepeatableWork } from '@assent/context';
import { type INestApplication, type LoggerService } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { describeOn, inMatrix, pgbouncer, postgresFirst } from '../../../../../test/support/databases.js';
import { Latch } from '../../../test/support/latch.js';
import { callAt, keptLog, openPlainPool, type PlainPool, type Sql, writeEffect } from '../../../test/support/plain-pools.js';
import { KEY, newGid } from '../../../test/support/running-service.js';
import { Action, type Branch, Compensate, OutboxModule, ParticipantModule, SagaStep } from './index.js';

let handle: (branch: Branch<Sql>) => Promise<void>;

@SagaStep('run')
class Step {
  @Action()
  action(_: unknown, branch: Branch<Sql>): Promise<void> {
    return handle(branch);
  }

  @Compensate()
  compensate(_: unknown, branch: Branch<Sql>): Promise<void> {
    return handle(branch);
  }
}

describeOn([postgresFirst, inMatrix(pgbouncer)], 'a Nest application', (server) => {
  let plain: PlainPool;
  let app: INestApplication;
  let url: string;
  let coordinatorUrl: string;
  const coordinator = createServer((_, response) => response.writeHead(503).end());
  const call = async (gid: string, op = 'action') => (await callAt(url, { contract: 'shop.run', gid, op })).status;

  /** `hooks` is a provider of the root module, whose hooks Nest runs first. */
  async function start(hooks: object = {}, logger: LoggerService | false = false): Promise<void> {
    handle = (branch) => writeEffect(branch.tx, branch);
    const participant = ParticipantModule.forRoot({
      name: 'shop',
      keys: KEY,
      database: plain.database,
      coordinator: { urls: [coordinatorUrl] },
    });
    const providers = [Step, { provide: 'hooks', useValue: hooks }];
    const module = await Test.createTestingModule({
      imports: [participant, OutboxModule.forRoot({ mode: 'development' })],
      providers,
    }).compile();
    app = module.createNestApplication({ logger, forceCloseConnections: true });
    await app.listen(0, '127.0.0.1');
    url = await app.getUrl();
  }

  beforeAll(async () => {
    plain = await openPlainPool(server);
    await once(coordinator.listen(0, '127.0.0.1'), 'listening');
    coordinatorUrl = `http://127.0.0.1:${(coordinator.address() as AddressInfo).port}`;
  });
  afterAll(() => Promise.all([plain.close(), once(coordinator.close(), 'close')]));

  it('lets the work that a pending compensation has started write after its rollback', async () => {
    await start();
    const gid = newGid();
    await call(gid);
    let later: Promise<void> | undefined;
    handle = async (branch) => {
      later = nextTurn().then(() => writeEffect(plain.pool, { gid, op: 'later' }));
      branch.pending();
    };
    expect(await call(gid, 'compensate')).toBe(202);
    await later;
    await app.close();
    expect(await plain.effects(gid)).toEqual(['action', 'later']);
  });

  it('rejects a handler that has caught the refusal of a request', async () => {
    await start();
    handle = async () => expect(() => refuseInRepeatableWork('send a signal')).toThrow();
    expect(await call(newGid())).toBe(409);
    await app.close();
  });

  it('finishes running handlers before its own shutdown hooks, which can still be served', async () => {
    const [gid, running] = [newGid(), new Latch()];
    let seen: unknown;
    await start({ onModuleDestroy: async () => (seen = [await plain.effects(gid), await call(newGid())]) });
    handle = async (branch) => {
      running.open();
      for (let round = 0; round < 20; round += 1) await branch.tx.query('SELECT 1');
      await writeEffect(branch.tx, branch);
    };
    const [status] = await Promise.all([call(gid), running.opened.then(() => app.close())]);
    expect([status, seen]).toEqual([204, [['action'], 204]]);
  });

  it('can close its pool in onModuleDestroy', async () => {
    const log = keptLog();
    let status: number | undefined;
    const onModuleDestroy = async () => {
      await plain.endPool();
      status = await call(newGid());
    };
    await start({ onModuleDestroy }, { ...log, log: () => undefined });
    log.lines.length = 0;
    await app.close();
    expect([status, log.lines]).toEqual([503, []]);
  });
});
