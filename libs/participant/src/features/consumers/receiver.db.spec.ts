/** `publish` and `inbox.receive` in a Nest application on TypeORM, with a function in place of the broker. */
import { currentContext } from '@assent/context';
import { type INestApplication, Injectable } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { getDataSourceToken } from '@nestjs/typeorm';
import { Registry } from 'prom-client';
import { of } from 'rxjs';
import { describeOn, postgresFirst, sqlites } from '../../../../../test/support/databases.js';
import { until } from '../../../../../test/support/until.js';
import { migrations, openDataSource, openOn } from '../../../test/support/data-sources.js';
import { clearEventTables } from '../../../test/support/event-instances.js';
import { DeadLetterService, OnMessage, type ServiceEvent } from '../../bindings/nest-typeorm/outcomes.js';
import {
  EventRejectedError,
  Inbox,
  LocalTransactions,
  type NewEvent,
  Outbox,
  OutboxModule,
  type OutboxOptions,
  OutcomeLags,
  OutcomeMetrics,
  OutcomesModule,
  type OutcomesOptions,
  outboxMigrations,
  outcomeMigrations,
  ParticipantModule,
  type Publish,
} from '../../index.js';
import { MessageRows } from '../outbox/index.js';

let handled: string[];
let handle: (event: ServiceEvent) => unknown;

@Injectable()
class Warehouse {
  @OnMessage('order.placed', { consumer: 'warehouse', concurrency: 2 })
  async pack(event: ServiceEvent) {
    await handle(event);
    handled.push(event.id);
  }
}

/** It retries inside `receive`, whereas a handler that holds stores an event that has to wait for long. */
@Injectable()
class ReportingWarehouse extends Warehouse {
  @OnMessage('order.placed', { consumer: 'warehouse', order: 'report' })
  override pack(event: ServiceEvent) {
    return super.pack(event);
  }
}

const topic = 'order.placed';
const event = (seq: number, key = 'k') => ({ topic, id: `e${seq}`, service: 'order', key, seq, atMs: 1, payload: {} });
const failOn =
  (bad: string) =>
  ({ id }: ServiceEvent) =>
    id === bad ? Promise.reject(new Error('closed')) : undefined;

describeOn([sqlites, postgresFirst], 'events on any broker', (dbms) => {
  const open = openOn(dbms);
  let database: Awaited<ReturnType<typeof openDataSource>>;
  let app: INestApplication;
  let inbox: Inbox;
  const apps: INestApplication[] = [];
  const loopback: Publish = ({ body }) => inbox.receive(body);

  async function create(outcomes: Partial<OutcomesOptions> = {}, outbox: OutboxOptions = {}, providers = [Warehouse]) {
    const source = { provide: getDataSourceToken(), useValue: database.dataSource };
    const imports = [
      { module: class Database {}, global: true, providers: [source], exports: [source] },
      ParticipantModule.forRoot({ name: 'order', isolationLevel: 'READ COMMITTED', keys: [] }),
      OutboxModule.forRoot(outbox),
      OutcomesModule.forRoot({ name: 'shop', nats: null, retry: { attempts: 3, initialIntervalMs: 1 }, ...outcomes }),
    ];
    app = (await Test.createTestingModule({ imports, providers }).compile()).createNestApplication({ logger: false });
    apps.push(app);
    inbox = app.get(Inbox);
    return app;
  }
  const start = async (...options: Parameters<typeof create>) => (await create(...options)).init();
  const sql = (text: string) => database.dataSource.query<unknown>(text);
  const append = (...events: Partial<NewEvent>[]) =>
    app.get(LocalTransactions).run((manager) =>
      app.get(Outbox).publishAll(
        manager,
        events.map((one) => ({ topic, payload: {}, ...one })),
      ),
    );
  const letters = async () => (await app.get(DeadLetterService).list('waiting', undefined, { consumer: '', id: '' }, 100)).letters;
  const row = (id: string) => app.get(MessageRows).find(topic, id);

  beforeAll(async () => {
    database = await openDataSource(open, { migrations: [...migrations, ...outboxMigrations, ...outcomeMigrations] });
  });
  beforeEach(() => {
    handled = [];
    handle = () => undefined;
  });
  afterEach(async () => {
    for (const one of apps.splice(0)) await one.close();
    await clearEventTables(database.dataSource);
  });
  afterAll(() => database.close());

  it('handles each event once, in order and in its trace, although acknowledgements get lost', async () => {
    const trace = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;
    const traces = new Set<unknown>();
    let calls = 0;
    handle = () => traces.add(currentContext()?.traceparent);
    const publish: Publish = async (outgoing) => {
      traces.add(outgoing.headers.traceparent);
      await loopback(outgoing);
      if (++calls === 2) throw new Error('lost');
    };
    await start({}, { publish });
    const registry = new Registry();
    app.get(OutcomeMetrics).registerIn(registry);
    await append(...['a', 'b', 'c'].map((id) => ({ id, key: 'k', trace })));
    await until('all are sent', async () => (await row('c'))?.state === 'sent');
    expect([handled, [...traces], (await row('b'))?.problem]).toEqual([['a', 'b', 'c'], [trace], null]);
    expect(await registry.metrics()).toMatch(/outcome="handled"\} 3\n.*outcome="repeated"\} 1/);
  });

  it('marks an event as failed if it is rejected, or if publish returns no acknowledgement', async () => {
    const results: Record<string, () => unknown> = {
      large: () => Promise.reject(new EventRejectedError('too large')),
      boolean: () => true,
      observable: () => Promise.resolve(of(1)),
    };
    await start({}, { publish: (outgoing) => (results[outgoing.key ?? '']?.() as Promise<void> | undefined) ?? loopback(outgoing) });
    await append(...Object.keys(results).map((key) => ({ id: key, key })), { id: 'next', key: 'large' }, { id: 'other' });
    await until('the other key is sent', async () => (await row('other'))?.state === 'sent');
    const unconfirmed = { state: 'failed', problem: expect.stringContaining('must return a promise') };
    expect(await Promise.all([...Object.keys(results), 'next'].map(row))).toMatchObject([
      { state: 'failed', problem: 'too large' },
      unconfirmed,
      unconfirmed,
      { state: 'behind' },
    ]);
  });

  it('publishes other keys when more than a batch waits behind a call that hangs', async () => {
    const publish: Publish = (outgoing) => (outgoing.messageId.endsWith('/s0') ? new Promise(() => undefined) : loopback(outgoing));
    await start({}, { publish, publishTimeoutMs: 50 });
    await append(...Array.from({ length: 300 }, (_, n) => ({ id: `s${n}`, key: 'stuck' })), { id: 'other', key: 'k' });
    await until('the other key is handled', () => handled.length > 0);
    expect([handled, (await row('s0'))?.problem]).toEqual([['other'], 'no acknowledgement in 50 ms']);
  });

  it('accepts a body in any form, even before the application has started', async () => {
    await create();
    const text = (seq: number) => JSON.stringify(event(seq));
    const receiving = [text(1), Buffer.from(text(2)), event(3), { pattern: topic, data: event(4) }, text(1)].map((one) =>
      inbox.receive(one),
    );
    await Promise.all([app.init(), ...receiving]);
    expect(handled).toEqual(['e1', 'e2', 'e3', 'e4']);
  });

  it('keeps the order of a key through retries', async () => {
    await start();
    const failed = new Set<number>();
    handle = ({ seq }) => seq % 3 === 0 && !failed.has(seq) && failed.add(seq) && Promise.reject(new Error('once'));
    const events = Array.from({ length: 20 }, (_, seq) => event(seq, `k${seq % 4}`));
    await Promise.all([...events, ...events].map((one) => inbox.receive(one)));
    const byKey = (ids: string[]) => ids.toSorted((a, b) => (Number(a.slice(1)) % 4) - (Number(b.slice(1)) % 4));
    expect(byKey(handled)).toEqual(byKey(events.map(({ id }) => id)));
  });

  it('stores a dead letter when a retry would come too late, and leaves it to the operator', async () => {
    await start({ retry: { initialIntervalMs: 15_000 } }, {}, [ReportingWarehouse]);
    handle = failOn('e1');
    await Promise.all([inbox.receive(event(1)), inbox.receive(event(2))]);
    handle = () => undefined;
    await inbox.receive(event(1));
    expect([handled, await letters()]).toMatchObject([['e2'], [{ cause: 'Error: closed', attempts: 1 }]]);
    await app.get(DeadLetterService).replayAll(undefined);
    expect(handled).toEqual(['e2', 'e1']);
  });

  it('gives the successors of a returned event back, until any instance has handled it', async () => {
    const other = (await start()).get(Inbox);
    await start();
    await inbox.receive(event(1));
    await sql('ALTER TABLE dead_letter RENAME TO away');
    await expect(inbox.receive(event(2))).rejects.toThrow('must be delivered again');
    await sql('ALTER TABLE away RENAME TO dead_letter');
    await expect(inbox.receive(event(3))).rejects.toThrow('the earlier event order:order.placed:e2');
    await Promise.all([inbox.receive(event(1)), inbox.receive(event(4, 'other'))]);
    await other.receive(event(2));
    await inbox.receive(event(3));
    expect(handled).toEqual(['e1', 'e4', 'e2', 'e3']);
  });

  it('rejects when a handler outlasts the timeout, shows the lag, and lets the handler finish', async () => {
    await start({ receiveTimeoutMs: 20, now: () => 1_001 });
    let isOpen = false;
    handle = () => until('the test continues', () => isOpen);
    await expect(inbox.receive(event(1))).rejects.toThrow('not processed within 20 ms');
    expect(await app.get(OutcomeLags).now()).toEqual([{ consumer: 'warehouse', lagMs: 1_000 }]);
    isOpen = true;
    await until('a redelivery succeeds', () =>
      inbox.receive(event(1)).then(
        () => true,
        () => false,
      ),
    );
    expect(handled).toEqual(['e1']);
  });

  it('stores each message that is not an event once', async () => {
    await start();
    const odd = [null, undefined, 'text', Buffer.from([0, 255]), [], { ...event(1), topic: 'ü'.repeat(2_000) }, 'x'.repeat(2_100_000)];
    for (const body of [...odd, 'text']) await inbox.receive(body);
    expect((await letters()).map(({ consumer }) => consumer)).toEqual(odd.map(() => 'shop.unhandled'));
  });

  it('keeps an event without a handler for a version that has one, unless it is told to ignore it', async () => {
    await start({ unhandled: 'ignore' }, {}, []);
    await inbox.receive(event(1));
    await start({}, {}, []);
    await inbox.receive(event(2));
    expect(await app.get(DeadLetterService).replayAll(undefined)).toMatchObject({ replayed: 0, failed: 1 });
    await start();
    await app.get(DeadLetterService).replayAll(undefined);
    await inbox.receive(event(2));
    expect([handled, await letters()]).toEqual([['e2'], []]);
  });

  it('recognizes a duplicate after the service was renamed', async () => {
    await (await start()).get(Inbox).receive(event(1));
    await (await start({ name: 'store', formerly: ['shop'] })).get(Inbox).receive(event(1));
    expect(handled).toEqual(['e1']);
  });

  it('waits for neither a retry nor the broker when it stops', async () => {
    const hour = 3_600_000;
    const retry = { initialIntervalMs: hour, maxIntervalMs: hour };
    const close = jest.fn(() => Promise.resolve());
    const publish = Object.assign(
      jest.fn(() => new Promise(() => undefined)),
      { close },
    );
    await start({ retry, receiveTimeoutMs: 9 * hour }, { publish, publishTimeoutMs: hour }, [ReportingWarehouse]);
    const failing = jest.fn(failOn('e1'));
    handle = failing;
    const rejected = expect(inbox.receive(event(1))).rejects.toThrow('the service is stopping');
    await append({});
    await until('both are waiting', () => failing.mock.calls.length > 0 && publish.mock.calls.length > 0);
    await Promise.all([apps.pop()?.close(), rejected]);
    expect([close.mock.calls.length, await letters()]).toEqual([1, []]);
  });
});
