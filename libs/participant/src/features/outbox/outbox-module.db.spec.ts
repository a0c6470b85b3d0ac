/** The outbox in a Nest application: events reach a consumer over a NATS server that is killed, and operators handle those that fail. */
import { type BeforeApplicationShutdown, Injectable, Module } from '@nestjs/common';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { getDataSourceToken, TypeOrmModule } from '@nestjs/typeorm';
import { Registry } from 'prom-client';
import { DataSource } from 'typeorm';
import { describeOnNats, type NatsServer, startNats } from '../../../../../test/support/nats.js';
import { until } from '../../../../../test/support/until.js';
import { migrations, type OpenedDatabase, openSqlite } from '../../../test/support/data-sources.js';
import { OnMessage } from '../../bindings/nest/on-event.js';
import { OutcomesModule } from '../../bindings/nest-typeorm/modules.js';
import { outcomeMigrations } from '../../bindings/nest-typeorm/outcomes.js';
import type { OutcomeContext } from '../../databases/typeorm/contexts.js';
import { LocalTransactions, Outbox, OutboxMetrics, OutboxModule, outboxMigrations, ParticipantModule } from '../../index.js';
import { DeadLetterService } from '../consumers/index.js';
import type { ServiceEvent } from './message.js';

@Injectable()
class Warehouse {
  readonly seen: string[] = [];

  @OnMessage('order.placed', { consumer: 'warehouse' })
  async pack({ id, key, payload }: ServiceEvent<{ lines: number }>, { manager }: OutcomeContext): Promise<void> {
    this.seen.push(`${key} ${id}`);
    await manager.query('INSERT INTO effect (gid, branch, op) VALUES (?, ?, ?)', [id, 'warehouse', String(payload.lines)]);
  }
}

/** Stands for a request that is answered after SIGTERM. */
@Injectable()
class LastRequest implements BeforeApplicationShutdown {
  answer: (() => Promise<unknown>) | null = null;

  async beforeApplicationShutdown(): Promise<void> {
    const { answer } = this;
    this.answer = null;
    await answer?.();
  }
}

@Module({ providers: [Warehouse, LastRequest] })
class WarehouseModule {}

describeOnNats('the outbox of an application', () => {
  let server: NatsServer;
  let database: OpenedDatabase;
  let app: NestFastifyApplication;

  beforeEach(async () => {
    server = await startNats();
    database = await openSqlite()({ migrations: [...migrations, ...outcomeMigrations, ...outboxMigrations] });
    const nats = { servers: [`127.0.0.1:${server.port}`] };
    const imports = [
      TypeOrmModule.forRoot({ ...database.options, retryAttempts: 0 }),
      ParticipantModule.forRoot({ name: 'order', isolationLevel: 'READ COMMITTED', keys: [] }),
      OutboxModule.forRoot({ nats, mode: 'development' }),
      OutcomesModule.forRoot({ name: 'order', nats }),
      WarehouseModule,
    ];
    const module = await Test.createTestingModule({ imports }).compile();
    app = module.createNestApplication<NestFastifyApplication>(new FastifyAdapter(), { logger: false });
    await app.listen(0, '127.0.0.1');
  });
  afterEach(async () => {
    await app.close();
    await server.stop();
    await database.drop();
  });

  const publish = (id: string, payload: object = { lines: 1 }) =>
    app.get(LocalTransactions).run((manager) => app.get(Outbox).publish(manager, 'order.placed', payload, { id, key: 'ann' }));
  const effects = () => app.get<DataSource>(getDataSourceToken()).query<{ gid: string }[]>('SELECT gid FROM effect');

  async function call(method: 'GET' | 'POST', path: string, body?: object) {
    const sent = body && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
    const answer = await fetch(`${await app.getUrl()}/assent/outbox${path}`, { method, ...sent });
    return { status: answer.status, body: (await answer.json()) as Record<string, unknown> & { readonly messages?: readonly unknown[] } };
  }

  it('brings every event to its consumer once and in order, although NATS is killed', async () => {
    const ids = Array.from({ length: 90 }, (_, at) => `e-${at}`);
    for (const id of ids.slice(0, 30)) await publish(id);
    await until('some have arrived', async () => (await effects()).length > 0);
    await server.kill('SIGKILL');
    for (const id of ids.slice(30, 60)) await publish(id);
    await server.restart();
    for (const id of ids.slice(60)) await publish(id);
    await until('all have arrived', async () => (await effects()).length >= ids.length);
    expect((await effects()).map(({ gid }) => gid)).toEqual(ids);
    expect(app.get(Warehouse).seen[0]).toBe('ann e-0');
  });

  it('publishes what the last request before the end has appended', async () => {
    app.get(LastRequest).answer = () => publish('last');
    await app.close();
    const after = await new DataSource(database.options).initialize();
    expect(await after.query('SELECT id, state FROM outbox_message')).toMatchObject([{ id: 'last', state: 1 }]);
    await after.destroy();
  });

  it('shows failed messages to operators, who republish or discard them', async () => {
    // More than the server accepts, together with the envelope.
    await publish('large', { text: 'x'.repeat(1_048_500) });
    await publish('next');
    const failed = async () => (await call('GET', '')).body.messages ?? [];
    await until('it has failed', async () => (await failed()).length === 1);
    expect(await failed()).toMatchObject([{ topic: 'order.placed', id: 'large', key: 'ann', state: 'failed', attempts: 1 }]);
    const registry = new Registry();
    app.get(OutboxMetrics).registerIn(registry);
    const firstScrape = await registry.metrics();
    expect(firstScrape).toContain('assent_service_outbox_rows{service="order",state="failed"} 1');
    expect(firstScrape).toMatch(/^assent_service_outbox_oldest_age_seconds\{service="order"\} [\d.]+$/m);
    expect(await call('POST', '/order.placed/next/discard', { reason: 'no' })).toMatchObject({ status: 409, body: { code: 'not_failed' } });
    expect(await call('POST', '/order.placed/none/republish')).toMatchObject({ status: 404, body: { code: 'message_unknown' } });
    expect((await call('POST', '/republish')).body).toEqual({ republished: 1 });
    await until('it has failed again', async () => (await failed()).length === 1);
    expect((await call('POST', '/resend', { since: '2026-01-31T02:00:00Z' })).body).toMatchObject({ resent: 0 });
    for (const since of ['yesterday', '2026-01-31T02:00', 5])
      expect(await call('POST', '/resend', { since })).toMatchObject({ status: 422, body: { code: 'request_invalid' } });
    const discarded = await call('POST', '/order.placed/large/discard', { reason: 'sent by mail' });
    expect(discarded).toMatchObject({ status: 200, body: { state: 'discarded', problem: 'sent by mail' } });
    // The consumer cannot tell a discarded event from a lost one.
    const [deadLetters, next] = [app.get(DeadLetterService), { consumer: 'warehouse', id: 'order:order.placed:next' }];
    await until('the next one is held', async () => (await deadLetters.find(next)) !== null);
    await deadLetters.skip(next, 'sent by mail');
    await until('the next one arrives', async () => (await effects()).length === 1);
  });

  it('sends the messages of the data source that it is given', async () => {
    const orders = await openSqlite()({ migrations: outboxMigrations });
    const imports = [
      OutboxModule.forRoot({ dataSource: 'orders', nats: { servers: [`127.0.0.1:${server.port}`] } }),
      ParticipantModule.forRoot({ name: 'shop', isolationLevel: 'READ COMMITTED', keys: [] }),
      TypeOrmModule.forRoot({ ...database.options, retryAttempts: 0 }),
      TypeOrmModule.forRoot({ ...orders.options, name: 'orders', retryAttempts: 0 }),
    ];
    const module = await Test.createTestingModule({ imports }).compile();
    await module.init();
    const dataSource = module.get<DataSource>(getDataSourceToken('orders'));
    await LocalTransactions.of(dataSource).run((manager) =>
      module.get(Outbox).publish(manager, 'order.placed', {}, { id: 'e-1', key: 'ann' }),
    );
    await until(
      'the message is sent',
      async () => (await dataSource.query<object[]>('SELECT id FROM outbox_message WHERE state = 1')).length === 1,
    );
    await module.close();
    await orders.drop();
  });
});
