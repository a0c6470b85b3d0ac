/** Signals and locked starts that a service sends through its outbox, and the immediate poll after `barrier.complete`. Both need the option `coordinator`. */
import { AssentClient } from '@assent/client';
import { Barrier, LocalTransactions, Outbox, OutboxModule, outboxMigrations, ParticipantModule } from '@assent/participant';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import type { EntityManager } from 'typeorm';
import { migrations, type OpenedDatabase, openSqlite } from '../../libs/participant/test/support/data-sources.js';
import { KEY } from '../../libs/participant/test/support/running-service.js';
import { freePort } from '../support/ports.js';
import { until } from '../support/until.js';
import { startCoordinator, type TestCoordinator, testFolder } from './support/coordinators.js';
import { deployment, shopProviders } from './support/saga-service.js';

const folder = testFolder();
let database: OpenedDatabase;
let coordinator: TestCoordinator;
let app: NestFastifyApplication;
let assent: AssentClient;
let outbox: Outbox;
/** The port of the coordinator after its restore. */
let laterPort: number;
let environment: Readonly<Record<string, string>>;

beforeAll(async () => {
  const port = await freePort();
  laterPort = await freePort();
  environment = { ASSENT_PARTICIPANTS: `shop=http://127.0.0.1:${port}`, ASSENT_PARTICIPANT_KEYS: `shop=${KEY}` };
  coordinator = await startCoordinator(folder, environment);
  database = await openSqlite()({ migrations: [...migrations, ...outboxMigrations] });
  const imports = [
    TypeOrmModule.forRoot({ ...database.options, retryAttempts: 0 }),
    ParticipantModule.forRoot({
      name: 'shop',
      isolationLevel: 'READ COMMITTED',
      keys: KEY,
      coordinator: { urls: [coordinator.url, `http://127.0.0.1:${laterPort}`] },
    }),
    OutboxModule.forRoot({ mode: 'development' }),
  ];
  const module = await Test.createTestingModule({ imports, providers: shopProviders }).compile();
  app = module.createNestApplication<NestFastifyApplication>(new FastifyAdapter(), { logger: false });
  await app.listen(port, '127.0.0.1');
  outbox = app.get(Outbox);
  assent = new AssentClient({ baseUrl: coordinator.url });
});
afterAll(async () => {
  await assent.close();
  await app.close();
  await coordinator.stop();
  await database.drop();
  folder.remove();
});
beforeEach(() => {
  deployment.code = (saga) => saga.signal('approved');
});

const write = <T>(work: (manager: EntityManager) => Promise<T>) => app.get(LocalTransactions).run(work);
const saga = (key: string) => assent.saga('order', { key }).code('shop.deployed', {});
const messages = async (state: string) => (await app.inject({ url: `/assent/outbox?state=${state}` })).body;

async function resultOf(gid: string): Promise<unknown> {
  await until(`${gid} commits`, async () => (await assent.get(gid))?.status === 'committed');
  return (await assent.get(gid))?.result;
}

it('sends the signals of a local transaction in order, after the start request, and none of one that rolled back', async () => {
  deployment.code = async (context) => [await context.signal('scan'), await context.signal('scan'), await context.signal('scan')];
  const order = saga('in-order');
  const rolledBack = write(async (manager) => {
    await outbox.signal(manager, order.gid, 'scan', { n: 0 });
    throw new Error('rolled back');
  });
  await expect(rolledBack).rejects.toThrow('rolled back');
  await write(async (manager) => {
    await outbox.begin(manager, order);
    for (const n of [1, 2, 3]) await outbox.signal(manager, order.gid, 'scan', { n }, { id: `scan-${n}` });
  });
  expect(await resultOf(order.gid)).toEqual([{ n: 1 }, { n: 2 }, { n: 3 }]);
});

it('retries a signal that has overtaken the start of its saga', async () => {
  await write((manager) => outbox.signal(manager, { saga: 'shop.deployed', key: 'early' }, 'approved', { by: 'ada' }));
  await until('the signal has found no saga', async () => (await messages('waiting')).includes('not_found'));
  const { gid } = await saga('early').run();
  // The relay polls for it only after five seconds.
  await write((manager) => manager.query('UPDATE outbox_message SET created_at = created_at - 5000'));
  expect(await resultOf(gid)).toEqual({ by: 'ada' });
});

it('keeps a signal for an operator if its saga has ended or has not appeared within an hour', async () => {
  deployment.code = async () => undefined;
  const { gid } = await saga('ended').run({ wait: 'final', timeoutMs: 60_000 });
  await write(async (manager) => {
    await outbox.signal(manager, 'never-started', 'approved');
    await manager.query('UPDATE outbox_message SET created_at = created_at - 3600000');
    await outbox.signal(manager, gid, 'approved');
  });
  await until('both have failed', async () => /not_found.*signal_refused/.test(await messages('failed')));
});

it('sends signals again for a restored coordinator', async () => {
  const order = saga('resent');
  await order.run();
  const since = new Date().toISOString();
  await write((manager) => outbox.signal(manager, order.gid, 'approved'));
  await until('it is sent', async () => (await messages('sent')).includes(order.gid));
  const resent = await app.inject({ method: 'POST', url: '/assent/outbox/resend', payload: { since } });
  expect(resent.json()).toMatchObject({ resent: 1 });
});

describe('a signal by a key that an earlier saga has used', () => {
  const approve = (manager: EntityManager, key: string) => outbox.signal(manager, { saga: 'shop.deployed', key }, 'approved');
  const untilSent = (key: string) => until('nothing waits', async () => !(await messages('waiting')).includes(key));

  async function finishFirst(key: string): Promise<void> {
    const { gid } = await saga(key).run();
    await write((manager) => approve(manager, key));
    await resultOf(gid);
    await untilSent(key);
  }

  it('waits for the start of the next saga, instead of counting as a duplicate', async () => {
    await finishFirst('monthly');
    const next = saga('monthly');
    await write(async (manager) => {
      await outbox.begin(manager, next, { sentBy: 'caller' });
      await approve(manager, 'monthly');
    });
    await until('the signal has been tried', async () => !/"problem":null[^}]*"signal"/.test(await messages('waiting')));
    await write((manager) => manager.query('UPDATE outbox_message SET created_at = created_at - 5000'));
    await untilSent('monthly');
    const { body } = await coordinator.get(`/v1/transactions/${next.gid}`);
    expect(body).toMatchObject({ code: { signals: [{ name: 'approved' }] } });
    await resultOf(next.gid);
  });

  it('is resent to that saga, and reaches the next only if an operator republishes it singly', async () => {
    const since = new Date().toISOString();
    await finishFirst('reused');
    const { gid } = await saga('reused').run();
    await app.inject({ method: 'POST', url: '/assent/outbox/resend', payload: { since } });
    await untilSent('reused');
    const { body } = await coordinator.get(`/v1/transactions/${gid}`);
    expect(body).not.toHaveProperty('code.signals');

    const sent = JSON.parse(await messages('sent')) as { messages: { id: string }[] };
    await app.inject({ method: 'POST', url: `/assent/outbox/transaction/${sent.messages.at(-1)!.id}/republish` });
    expect(await resultOf(gid)).toEqual({});
  });
});

it('refuses an invalid signal before the commit, and a signal from the client inside a local transaction', async () => {
  await expect(write((manager) => outbox.signal(manager, 'g1', 'two words'))).rejects.toMatchObject({ code: 'invalid_id' });
  await expect(write((manager) => outbox.signal(manager, 'g1', 'go', [1]))).rejects.toMatchObject({ code: 'message_invalid' });
  await expect(write(() => assent.signal('g1', 'go'))).rejects.toThrow('outbox.signal');
});

it('continues a saga as soon as its pending step is completed, long before the next poll', async () => {
  deployment.code = (context) => context.step('shop.op', { isSlow: true, retryAfterMs: 3_600_000 }, { id: 'pay' });
  const { gid } = await saga('webhook').run();
  await until('the step is pending', async () => (await assent.get(gid))?.branches[0]?.forward?.outcome === 'pending');
  const nextPollAtMs = (await assent.get(gid))?.branches[0]?.forward?.nextAtMs ?? 0;
  await app.get(Barrier).complete(gid, 'pay', async () => 'paid');
  expect(await resultOf(gid)).toBe('paid');
  expect((await assent.get(gid))?.finishedAtMs).toBeLessThan(nextPollAtMs);
});

it('keeps the order of signals with different names', async () => {
  const order = await saga('names').run();
  const names = ['item', 'item', 'item', 'approved'];
  await write(async (manager) => {
    for (const [index, name] of names.entries()) await outbox.signal(manager, order.gid, name, {}, { id: `s${index}` });
  });
  await resultOf(order.gid);
  const { body } = await coordinator.get(`/v1/transactions/${order.gid}`);
  expect(body).toMatchObject({ code: { signals: names.map((name) => ({ name })) } });
});

it('commits the sagas of a lock again after a restore, although each would reject the next, and a new one holds the lock', async () => {
  deployment.code = async (context) => {
    await context.step('shop.op', {}, { id: 'refund' });
    return context.signal('approved');
  };
  const locked = (gid: string) =>
    assent.saga('refund', { gid, key: 'order-7', lock: { name: 'order/7', ifHeld: 'reject' } }).code('shop.deployed', {});
  const [gids, since] = [['r1', 'r2', 'r3'], new Date().toISOString()];
  for (const gid of gids) {
    await write(async (manager) => {
      await outbox.begin(manager, locked(gid));
      await outbox.signal(manager, { saga: 'shop.deployed', key: 'order-7' }, 'approved', { gid });
    });
    await resultOf(gid);
  }
  await until('all are marked as sent', async () => !(await messages('waiting')).includes('order-7'));
  await assent.close();
  await coordinator.stop();
  const empty = { ASSENT_DATABASE_URL: `sqlite:${folder.path}/backup.sqlite`, ASSENT_HTTP_PORT: String(laterPort) };
  coordinator = await startCoordinator(folder, { ...environment, ...empty });
  assent = new AssentClient({ baseUrl: coordinator.url });
  await locked('new').run();
  await write((manager) => manager.query('UPDATE outbox_message SET created_at = created_at - 7200000'));
  await app.inject({ method: 'POST', url: '/assent/outbox/resend', payload: { since } });
  await until('the first waits for the lock', async () => (await messages('waiting')).includes('when new has released its lock'));
  await assent.signal('new', 'approved');
  for (const gid of gids) expect(await resultOf(gid)).toEqual({ gid });
});
