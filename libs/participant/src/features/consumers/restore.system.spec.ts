/** What services notice after a restore of a consumer's database or of NATS, and how they get the missing events. */
import { copyFileSync } from 'node:fs';
import { ensureEventStream, serviceEvents } from '@assent/nats';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { connect, nanos } from '@nats-io/transport-node';
import { Injectable } from '@nestjs/common';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { DataSource } from 'typeorm';
import { describeOnNats, type NatsServer, startNats } from '../../../../../test/support/nats.js';
import { until } from '../../../../../test/support/until.js';
import { migrations, type OpenedDatabase, openSqlite } from '../../../test/support/data-sources.js';
import { OnMessage } from '../../bindings/nest/on-event.js';
import { OutcomesModule } from '../../bindings/nest-typeorm/modules.js';
import { outcomeMigrations } from '../../bindings/nest-typeorm/outcomes.js';
import { LocalTransactions, Outbox, OutboxModule, outboxMigrations, ParticipantModule } from '../../index.js';
import { OutcomeLags } from '../../service/outcomes-service.js';
import type { ServiceEvent } from '../outbox/index.js';

describeOnNats('after a restore', () => {
  let server: NatsServer;
  let database: OpenedDatabase;
  let figures: NestFastifyApplication;
  let logged: string[];
  const taken: string[] = [];

  @Injectable()
  class Figures {
    @OnMessage('sold', { consumer: 'figures' })
    add({ id }: ServiceEvent): void {
      taken.push(id);
    }
  }

  beforeEach(async () => {
    server = await startNats();
    database = await openSqlite('better-sqlite3')({ migrations: [...migrations, ...outcomeMigrations, ...outboxMigrations] });
    logged = [];
    taken.length = 0;
  });
  afterEach(async () => {
    await figures.close();
    await server.stop();
    await database.drop();
  });

  async function start(
    providers: (new () => object)[] = [Figures],
    names: { readonly name: string; readonly formerly?: string[] } = { name: 'shop' },
  ): Promise<NestFastifyApplication> {
    const nats = { servers: [`127.0.0.1:${server.port}`] };
    const imports = [
      TypeOrmModule.forRoot({ ...database.options, retryAttempts: 0 }),
      ParticipantModule.forRoot({ ...names, keys: [], isolationLevel: 'READ COMMITTED' }),
      OutboxModule.forRoot({ nats, mode: 'development' }),
      OutcomesModule.forRoot({ name: 'figures', nats, mode: 'development' }),
    ];
    const module = await Test.createTestingModule({ imports, providers }).compile();
    const log = (text: unknown) => void logged.push(String(text));
    module.useLogger({ log: () => undefined, error: log, warn: log });
    const app = module.createNestApplication<NestFastifyApplication>(new FastifyAdapter());
    await app.listen(0, '127.0.0.1').catch(async (refusal: unknown) => {
      await app.close();
      throw refusal;
    });
    return app;
  }

  /** NATS does not listen for a moment while it changes a stream, as the start of a service does. */
  const patient = { retries: 10 };

  /** Events of a service whose database is not restored. */
  async function publish(...ids: readonly string[]): Promise<void> {
    const connection = await connect({ servers: [`127.0.0.1:${server.port}`] });
    await ensureEventStream(await jetstreamManager(connection), {}, serviceEvents);
    for (const id of ids) {
      const event = { topic: 'sold', id, service: 'shop', key: null, seq: 1, atMs: Date.now(), payload: {} };
      await jetstream(connection).publish('assent-events.sold', JSON.stringify(event), { msgID: id, ...patient });
      await jetstream(connection).publish('assent-events.other', '{}', patient);
    }
    await connection.close();
  }

  async function post(path: string, body: object) {
    const options = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
    const answer = await fetch(`${await figures.getUrl()}/assent/${path}`, options);
    return { status: answer.status, body: (await answer.json()) as Record<string, unknown> };
  }

  const isIdle = async () => (await figures.get(OutcomeLags).now()).every(({ lagMs }) => lagMs === 0);
  const said = (text: string) => () => logged.some((line) => line.includes(text));

  it('a consumer does not start if another service uses its name in the same database', async () => {
    figures = await start();
    await figures.get(DataSource).query("UPDATE outcome_newest SET source = 'billing' WHERE gid = ' service'");
    await figures.close();
    // Earlier suites of this process may have declared contracts of "shop", which are missed here.
    const ofConsumer = () => logged.filter((line) => line.startsWith('figures: '));
    expect(ofConsumer()).toEqual([]);
    await expect(start()).rejects.toThrow(/^figures: the service billing uses this consumer name in the same database/);
  });

  it('a consumer notices that its database is older than what it has acknowledged, and gets the events again', async () => {
    const since = new Date().toISOString();
    const file = String(database.options.database);
    figures = await start();
    await publish('before-1', 'before-2');
    await until('it has them', async () => taken.length === 2 && (await isIdle()));
    await figures.close();
    copyFileSync(file, `${file}.backup`);
    figures = await start();
    await publish('after-1', 'after-2');
    await until('it has them, too', async () => taken.length === 4 && (await isIdle()));
    await figures.close();
    expect(logged.filter((line) => line.includes('restored'))).toEqual([]);
    copyFileSync(`${file}.backup`, file);
    figures = await start();
    await until('it is noticed', said('the event shop:sold:after-2 was acknowledged, but this database does not know it'));
    for (const body of [{}, { since: 'yesterday' }, { since, consumer: 5 }])
      expect(await post('consumers/redeliver', body)).toMatchObject({ status: 422, body: { code: 'request_invalid' } });
    expect(await post('consumers/redeliver', { since, consumer: 'none' })).toMatchObject({ status: 409, body: { code: 'no_handler' } });
    taken.length = 0;
    expect(await post('consumers/redeliver', { since })).toEqual({ status: 200, body: { consumers: ['figures'] } });
    await until('they are delivered again', () => taken.length === 2);
    await until('all have been', isIdle);
    expect(taken).toEqual(['after-1', 'after-2']);
  });

  it('a consumer notices that the stream has deleted events before it got them', async () => {
    figures = await start();
    await publish('first');
    await until('it has the first', async () => taken.length === 1 && (await isIdle()));
    await figures.close();
    await publish('second', 'third');
    const connection = await connect({ servers: [`127.0.0.1:${server.port}`] });
    const { streams } = await jetstreamManager(connection);
    await streams.update(serviceEvents.name, { max_age: nanos(200), duplicate_window: nanos(100) });
    await until('they are gone', async () => (await streams.info(serviceEvents.name)).state.messages === 0);
    await streams.update(serviceEvents.name, { max_age: 0 });
    await connection.close();
    await publish('fourth');
    figures = await start();
    await until('it has the last', () => taken.includes('fourth'));
    expect(taken).toEqual(['first', 'fourth']);
    expect(logged.join('\n')).toMatch(/has deleted the events 3 to 6 before this consumer, last complete at .*, got them/);
  });

  it('services notice that NATS has lost its events, and publish them again', async () => {
    const since = new Date().toISOString();
    figures = await start([]);
    const send = (id: string) => figures.get(LocalTransactions).run((manager) => figures.get(Outbox).publish(manager, 'sold', {}, { id }));
    const areSent = async () => (await (await fetch(`${await figures.getUrl()}/assent/outbox?state=sent`)).text()).includes('"second"');
    for (const id of ['first', 'second']) await send(id);
    await until('both are published', areSent);
    await server.kill('SIGKILL');
    server.wipe();
    await server.restart();
    await until('it is noticed', said('NATS has lost events'));
    await figures.close();
    figures = await start();
    expect(await post('outbox/republish', { since })).toMatchObject({ status: 200, body: { republished: 2 } });
    await until('the consumer has both', () => taken.length === 2);
    expect(await post('outbox/republish', { since: 'yesterday' })).toMatchObject({ status: 422 });
  });

  it('a renamed service publishes its events again, and consumers know them', async () => {
    const since = new Date().toISOString();
    const send = (id: string) => figures.get(LocalTransactions).run((manager) => figures.get(Outbox).publish(manager, 'sold', {}, { id }));
    figures = await start();
    await send('first');
    await until('it has the first', async () => taken.length === 1 && (await isIdle()));
    await figures.close();
    figures = await start([Figures], { name: 'store', formerly: ['shop'] });
    // As if JetStream had forgotten the id, which it knows for two minutes.
    const connection = await connect({ servers: [`127.0.0.1:${server.port}`] });
    await (await jetstreamManager(connection)).streams.update(serviceEvents.name, { duplicate_window: nanos(100) });
    await connection.close();
    expect(await post('outbox/republish', { since })).toMatchObject({ status: 200 });
    const areSent = async () => !(await (await fetch(`${await figures.getUrl()}/assent/outbox?state=waiting`)).text()).includes('"first"');
    await until('it is published again', areSent);
    await send('second');
    await until('it has the second', async () => taken.includes('second') && (await isIdle()));
    expect(taken).toEqual(['first', 'second']);
  });

  it('a consumer that got another topic drops the failed events of the former one', async () => {
    @Injectable()
    class Failing {
      @OnMessage('sold', { consumer: 'figures' })
      add(): void {
        throw new Error('not yet');
      }
    }
    @Injectable()
    class Payments {
      @OnMessage('paid', { consumer: 'figures' })
      add({ id }: ServiceEvent): void {
        taken.push(id);
      }
    }
    figures = await start([Failing]);
    await publish('failed');
    await until('it has failed', said('redelivery in'));
    await figures.close();
    figures = await start([Payments]);
    await until('it is dropped', said('1 failed events of assent-events.sold are dropped'));
    await figures.get(LocalTransactions).run((manager) => figures.get(Outbox).publish(manager, 'paid', {}, { id: 'payment' }));
    await until('it has the payment', async () => taken.length === 1 && (await isIdle()));
  });
});
