/** Deliveries on every database: inbox, version guard, repeats, dead letters, replay and discard. */

import type { TransactionEvent } from '@assent/protocol';
import { Registry } from 'prom-client';
import type { DataSource, EntityManager } from 'typeorm';
import { describeOn, mainServers, sqlites } from '../../../../../test/support/databases.js';
import { migrations, openDataSource, openOn } from '../../../test/support/data-sources.js';
import { consumerOf } from '../../bindings/nest/on-event.js';
import { outcomeMigrations } from '../../bindings/nest-typeorm/outcomes.js';
import { withPromClient } from '../../core/metrics.js';
import type { OutcomeContext } from '../../databases/typeorm/contexts.js';
import { LocalTransactions } from '../../index.js';
import { DeadLetterService } from './dead-letters.js';
import { handlerOf, type OnOutcomeOptions, type OutcomeHandler } from './handler.js';
import { InboxRows } from './inbox.js';
import { DeadLetters } from './letter-rows.js';
import { DeliveryMetrics } from './metrics.js';
import { type EventDelivery, OutcomeProcessor } from './processor.js';

const NOW_MS = 1_764_000_000_000;

function anEvent(gid: string, version = 1, changes: Partial<TransactionEvent> = {}): TransactionEvent {
  const plain = { name: 'checkout', pattern: 'saga', key: null, status: 'committed', mixed: false, paused: false } as const;
  return { gid, version, ...plain, createdAtMs: 1, atMs: 2, decision: null, parked: [], changes: [], ...changes };
}

const deliveryOf = (event: TransactionEvent, attempt = 1): EventDelivery => ({
  subject: `assent.tx.${event.name}.${event.status}`,
  body: JSON.stringify(event),
  attempt,
  streamPosition: 'ASSENT_TX:7',
});

describeOn([sqlites, mainServers], 'a consumer of events', (dbms) => {
  const open = openOn(dbms);
  let dataSource: DataSource;
  let close: () => Promise<void>;
  let processor: OutcomeProcessor;
  let service: DeadLetterService;
  let handlers: OutcomeHandler[];
  /** The error that the handler throws; null: none. */
  let trouble: ((event: TransactionEvent) => string | null) | null;
  let nowMs: number;
  let registry: Registry;

  beforeEach(async () => {
    ({ dataSource, close } = await openDataSource(open, { migrations: [...migrations, ...outcomeMigrations] }));
    nowMs = NOW_MS;
    trouble = null;
    handlers = [];
    const now = () => nowMs;
    const transactions = LocalTransactions.of(dataSource);
    const inbox = new InboxRows(transactions, now);
    const letters = new DeadLetters(LocalTransactions.of(dataSource).dialect);
    const deliveries = await withPromClient(new DeliveryMetrics('shop'));
    registry = new Registry();
    deliveries.registerIn(registry);
    processor = new OutcomeProcessor(transactions, inbox, letters, deliveries, now);
    service = new DeadLetterService({ transactions, inbox, letters, processor, handlers: () => handlers, now });
  });
  afterEach(() => close());

  /** Writes one row into `effect` for each event, and then throws if `trouble` says so. */
  class Books {
    async note(event: TransactionEvent, { manager, consumer }: OutcomeContext): Promise<void> {
      await write(manager, event, consumer);
      const why = trouble?.(event) ?? null;
      if (why !== null) throw new TypeError(why);
    }
  }

  function write(manager: EntityManager, { gid, version }: TransactionEvent, consumer: string): Promise<unknown> {
    return manager.query('INSERT INTO effect (gid, branch, op) VALUES (?, ?, ?)', [gid, consumer, `v${version}`]);
  }

  function aHandler(options: Partial<OnOutcomeOptions> = {}, transaction = 'checkout'): OutcomeHandler {
    const retry = { attempts: 3, initialIntervalMs: 100, multiplier: 10, maxIntervalMs: 5_000 };
    const declaration = { method: 'note', transaction, options: { consumer: 'books', ...options } };
    const handler = handlerOf({ name: 'shop', retry }, consumerOf(declaration, new Books()));
    handlers.push(handler);
    return handler;
  }

  /** Values other than 0, by name and labels, without `service`. */
  async function measured(name: string): Promise<Readonly<Record<string, number>>> {
    const metric = (await registry.getMetricsAsJSON()).find((one) => one.name === name);
    const lines = (metric?.values ?? []).filter(({ value }) => value !== 0);
    return Object.fromEntries(
      lines.map(({ labels, value }) => [
        Object.values({ ...labels, service: '' })
          .filter(Boolean)
          .join(' '),
        value,
      ]),
    );
  }

  async function effects(): Promise<readonly string[]> {
    const rows = await dataSource.query<{ gid: string; op: string }[]>('SELECT gid, op FROM effect ORDER BY gid, op');
    return rows.map(({ gid, op }) => `${gid} ${op}`);
  }

  it('handles each event once, however often it is delivered', async () => {
    const books = aHandler();
    for (const attempt of [1, 2, 3]) expect(await processor.process(books, deliveryOf(anEvent('a'), attempt))).toEqual({ kind: 'done' });
    expect(await effects()).toEqual(['a v1']);
  });

  if (dbms.type === 'postgres')
    it('gives a handler the original event when it runs again after a conflict', async () => {
      const seen: string[] = [];
      const handle = async (event: TransactionEvent, { manager }: OutcomeContext) => {
        seen.push(Object.assign(event, { gid: `${event.gid}!` }).gid);
        if (seen.length === 1) await manager.query("DO $$ BEGIN RAISE EXCEPTION 'in the way' USING ERRCODE = '40001'; END $$");
      };
      const books = { ...aHandler(), handle } as unknown as OutcomeHandler;
      for (const attempt of [1, 2]) await processor.process(books, deliveryOf(anEvent('a'), attempt));
      expect(seen).toEqual(['a!', 'a!']);
    });

  it('handles an event once when it is delivered twice at the same time', async () => {
    const books = aHandler();
    const twice = await Promise.all([1, 2].map(() => processor.process(books, deliveryOf(anEvent('a')))));
    expect(twice.filter(({ kind }) => kind === 'done').length).toBeGreaterThanOrEqual(1);
    await processor.process(books, deliveryOf(anEvent('a'), 2));
    expect(await effects()).toEqual(['a v1']);
  });

  it('handles it once for each consumer', async () => {
    await processor.process(aHandler(), deliveryOf(anEvent('a')));
    await processor.process(aHandler({ consumer: 'mail' }), deliveryOf(anEvent('a')));
    expect(await effects()).toEqual(['a v1', 'a v1']);
  });

  it('rolls back the writes of a failed handler, and requests the event again with growing delays', async () => {
    const books = aHandler();
    trouble = () => 'the printer is on fire';
    const again = { kind: 'again', cause: 'TypeError: the printer is on fire' };
    expect(await processor.process(books, deliveryOf(anEvent('a'), 1))).toEqual({ ...again, delayMs: 100 });
    expect(await processor.process(books, deliveryOf(anEvent('a'), 2))).toEqual({ ...again, delayMs: 1_000 });
    expect(await effects()).toEqual([]);
    trouble = null;
    await processor.process(books, deliveryOf(anEvent('a'), 3));
    expect(await effects()).toEqual(['a v1']);
  });

  it('stores an event whose last attempt failed as a dead letter, and continues with others', async () => {
    const books = aHandler();
    trouble = ({ gid }) => (gid === 'poison' ? 'no such customer' : null);
    expect(await processor.process(books, deliveryOf(anEvent('poison'), 3))).toEqual({
      kind: 'dead_letter',
      cause: 'TypeError: no such customer',
    });
    expect(await processor.process(books, deliveryOf(anEvent('good')))).toEqual({ kind: 'done' });
    expect(await effects()).toEqual(['good v1']);
    const letter = {
      consumer: 'books',
      id: 'poison:1',
      attempts: 3,
      cause: 'TypeError: no such customer',
      state: 'waiting',
      failedAtMs: NOW_MS,
    };
    expect((await service.list('waiting', undefined, { consumer: '', id: '' }, 10)).letters).toEqual([expect.objectContaining(letter)]);
  });

  // SQLite has no procedures.
  (['sqlite', 'postgres'].includes(dbms.type) ? it.skip : it)(
    'keeps an event as a dead letter at once if its handler has committed half-way',
    async () => {
      await dataSource.query('CREATE PROCEDURE close_day() BEGIN COMMIT; START TRANSACTION; END');
      const handle: OutcomeHandler['handle'] = (_event, { tx }) => (tx as EntityManager).query('CALL close_day()');
      expect(await processor.process({ ...aHandler(), handle }, deliveryOf(anEvent('a')))).toMatchObject({ kind: 'dead_letter' });
      const letter = { state: 'waiting', attempts: 1, cause: expect.stringMatching(/^TransactionLostError/) as string };
      expect(await service.find({ consumer: 'books', id: 'a:1' })).toMatchObject(letter);
    },
  );

  it('replays a dead letter after a repair; later replays and deliveries have no effect', async () => {
    const books = aHandler();
    trouble = () => 'broken';
    await processor.process(books, deliveryOf(anEvent('a'), 3));
    const key = { consumer: 'books', id: 'a:1' };
    expect(await service.replay(key)).toEqual({ kind: 'failed', cause: 'TypeError: broken' });
    expect(await service.find(key)).toMatchObject({ state: 'waiting', attempts: 4 });
    trouble = null;
    nowMs += 5;
    expect(await service.replay(key)).toEqual({ kind: 'handled' });
    expect(await service.replay(key)).toMatchObject({ kind: 'refused', code: 'not_waiting' });
    await processor.process(books, deliveryOf(anEvent('a'), 4));
    expect(await effects()).toEqual(['a v1']);
    expect(await service.find(key)).toMatchObject({ state: 'replayed', endedAtMs: NOW_MS + 5 });
  });

  it('replays a dead letter once for two concurrent requests', async () => {
    const books = aHandler();
    trouble = () => 'broken';
    await processor.process(books, deliveryOf(anEvent('a'), 3));
    trouble = null;
    await Promise.all([1, 2, 3].map(() => service.replay({ consumer: 'books', id: 'a:1' })));
    expect(await effects()).toEqual(['a v1']);
  });

  it('recognises at a replay that the event was handled by a repeated delivery', async () => {
    const books = aHandler();
    trouble = () => 'broken';
    await processor.process(books, deliveryOf(anEvent('a'), 3));
    trouble = null;
    await processor.process(books, deliveryOf(anEvent('a'), 4));
    expect(await service.replay({ consumer: 'books', id: 'a:1' })).toEqual({ kind: 'repeated' });
    expect(await effects()).toEqual(['a v1']);
  });

  it('replays all waiting dead letters, the oldest failure first, and reads the events one by one', async () => {
    const books = aHandler();
    trouble = () => 'broken';
    for (const gid of ['b', 'c', 'a']) {
      await processor.process(books, deliveryOf(anEvent(gid), 3));
      nowMs += 1;
    }
    const replayed: string[] = [];
    trouble = ({ gid }) => {
      replayed.push(gid);
      return null;
    };
    const query = jest.spyOn(dataSource, 'query');
    expect(await service.replayAll(undefined)).toEqual({ replayed: 3, failed: 0, more: false });
    const asCallback = await Promise.all([undefined].map(service.replayAll, service));
    expect(asCallback).toEqual([{ replayed: 0, failed: 0, more: false }]);
    const answers = await Promise.all(query.mock.results.map(({ value }) => value as Promise<unknown>));
    query.mockRestore();
    const events = answers.map((rows) =>
      Array.isArray(rows) ? rows.filter((row) => typeof row === 'object' && 'body' in (row as object)).length : 0,
    );
    expect(Math.max(...events)).toBe(1);
    expect(replayed).toEqual(['b', 'c', 'a']);
  });

  it('replays all waiting dead letters, even if one fails again', async () => {
    const books = aHandler();
    trouble = () => 'broken';
    for (const gid of ['a', 'b', 'c']) await processor.process(books, deliveryOf(anEvent(gid), 3));
    trouble = ({ gid }) => (gid === 'b' ? 'still broken' : null);
    expect(await service.replayAll('books')).toEqual({ replayed: 2, failed: 1, more: false });
    expect(await effects()).toEqual(['a v1', 'c v1']);
    expect((await service.list('waiting', 'books', { consumer: '', id: '' }, 10)).letters.map(({ id }) => id)).toEqual(['b:1']);
  });

  it('discards a dead letter with a reason; a late delivery has no effect', async () => {
    const books = aHandler();
    trouble = () => 'broken';
    await processor.process(books, deliveryOf(anEvent('a'), 3));
    trouble = null;
    expect(await service.discard({ consumer: 'books', id: 'a:1' }, 'a test order')).toEqual({ kind: 'discarded' });
    expect(await service.discard({ consumer: 'books', id: 'a:1' }, 'again')).toMatchObject({ kind: 'refused', code: 'not_waiting' });
    await processor.process(books, deliveryOf(anEvent('a'), 4));
    expect(await effects()).toEqual([]);
    expect(await service.find({ consumer: 'books', id: 'a:1' })).toMatchObject({ state: 'discarded', note: 'a test order' });
  });

  it('stores a message that is no event as a dead letter at once', async () => {
    const books = aHandler();
    const delivery = { ...deliveryOf(anEvent('a')), body: '{"gid":' };
    expect(await processor.process(books, delivery)).toMatchObject({ kind: 'dead_letter' });
    const letter = await service.find({ consumer: 'books', id: 'ASSENT_TX:7' });
    expect(letter).toMatchObject({ body: '{"gid":', cause: expect.stringMatching(/^the message is not JSON/) });
    expect(await service.replay({ consumer: 'books', id: 'ASSENT_TX:7' })).toMatchObject({ kind: 'refused', code: 'no_event' });
    expect(await service.discard({ consumer: 'books', id: 'ASSENT_TX:7' }, 'not ours')).toEqual({ kind: 'discarded' });
  });

  it('has no dead letters with names that the database cannot compare', async () => {
    const key = { consumer: 'Bücher', id: '茶:1' };
    expect([await service.find(key), await service.replay(key), await service.discard(key, 'odd')]).toEqual([null, null, null]);
    for (const [consumer, after] of [['Bücher', { consumer: '', id: '' }] as const, [undefined, key] as const])
      expect(await service.list('waiting', consumer, after, 10)).toEqual({ letters: [], next: null });
  });

  it('skips transactions with other names and statuses', async () => {
    const books = aHandler({ statuses: ['committed'] });
    const others = [anEvent('a', 1, { name: 'refund' }), anEvent('b', 1, { status: 'active' })];
    for (const event of others) expect(await processor.process(books, deliveryOf(event))).toEqual({ kind: 'done' });
    await processor.process(aHandler({ consumer: 'all' }, '*'), deliveryOf(anEvent('c', 1, { name: 'refund' })));
    expect(await effects()).toEqual(['c v1']);
  });

  it('that takes the newest event skips an older one', async () => {
    const view = aHandler({ takes: 'newest' });
    await processor.process(view, deliveryOf(anEvent('a', 2)));
    expect(await processor.process(view, deliveryOf(anEvent('a', 1)))).toEqual({ kind: 'done' });
    await processor.process(view, deliveryOf(anEvent('a', 3)));
    expect(await effects()).toEqual(['a v2', 'a v3']);
  });

  it('that takes the newest event ignores a replay of an older one', async () => {
    const view = aHandler({ takes: 'newest' });
    trouble = ({ version }) => (version === 1 ? 'broken' : null);
    await processor.process(view, deliveryOf(anEvent('a', 1), 3));
    await processor.process(view, deliveryOf(anEvent('a', 2)));
    trouble = null;
    expect(await service.replay({ consumer: 'books', id: 'a:1' })).toEqual({ kind: 'stale' });
    expect(await effects()).toEqual(['a v2']);
  });

  it('that takes each event handles versions in any order', async () => {
    const books = aHandler();
    for (const version of [3, 1, 2]) await processor.process(books, deliveryOf(anEvent('a', version)));
    expect(await effects()).toEqual(['a v1', 'a v2', 'a v3']);
  });

  it('deletes old dead letters that are closed, but none that wait', async () => {
    const books = aHandler();
    trouble = () => 'broken';
    for (const gid of ['a', 'b']) await processor.process(books, deliveryOf(anEvent(gid), 3));
    await service.discard({ consumer: 'books', id: 'a:1' }, 'a test');
    await new InboxRows(LocalTransactions.of(dataSource), () => nowMs).purge(NOW_MS + 1);
    expect(await service.find({ consumer: 'books', id: 'a:1' })).toBeNull();
    expect(await service.find({ consumer: 'books', id: 'b:1' })).toMatchObject({ state: 'waiting' });
  });

  it('deletes inbox rows after their retention', async () => {
    const view = aHandler({ takes: 'newest' });
    await processor.process(view, deliveryOf(anEvent('old')));
    nowMs += 1_000;
    await processor.process(view, deliveryOf(anEvent('new')));
    const inbox = new InboxRows(LocalTransactions.of(dataSource), () => nowMs);
    expect(await inbox.purge(NOW_MS + 500)).toBe(2);
    await processor.process(view, deliveryOf(anEvent('new')));
    expect(await effects()).toEqual(['new v1', 'old v1']);
  });

  it('keeps the inbox rows of a waiting dead letter, however old', async () => {
    const view = aHandler({ takes: 'newest' });
    const inbox = new InboxRows(LocalTransactions.of(dataSource), () => nowMs);
    trouble = () => 'broken';
    for (const gid of ['behind', 'lost-ack']) await processor.process(view, deliveryOf(anEvent(gid), 3));
    trouble = null;
    await processor.process(view, deliveryOf(anEvent('behind', 2)));
    // The broker has not received the acknowledgement of the dead letter.
    await processor.process(view, deliveryOf(anEvent('lost-ack'), 4));
    await processor.process(view, deliveryOf(anEvent('other')));
    // The rows of `other`, and the inbox row of the newer event.
    expect(await inbox.purge(NOW_MS + 1)).toBe(3);
    expect(await service.replay({ consumer: 'books', id: 'behind:1' })).toEqual({ kind: 'stale' });
    expect(await service.replay({ consumer: 'books', id: 'lost-ack:1' })).toEqual({ kind: 'repeated' });
    expect(await effects()).toEqual(['behind v2', 'lost-ack v1', 'other v1']);
    expect(await inbox.purge(NOW_MS + 1)).toBeGreaterThan(0);
  });

  it('has metrics for deliveries, repeats and delays', async () => {
    const newest = aHandler({ takes: 'newest', statuses: ['committed'] });
    const deliver = (event: TransactionEvent, attempt = 1) => processor.process(newest, deliveryOf(event, attempt));
    await deliver(anEvent('a', 2, { atMs: NOW_MS - 2_000 }));
    await deliver(anEvent('a', 2), 2);
    await deliver(anEvent('a', 1));
    await deliver(anEvent('b', 1, { status: 'aborted' }));
    trouble = () => 'no such account';
    for (const attempt of [1, 2, 3]) await deliver(anEvent('c'), attempt);
    await processor.process(newest, { ...deliveryOf(anEvent('d')), body: 'no event' });
    expect(await measured('assent_consumer_events_total')).toEqual({
      'books handled': 1,
      'books repeated': 1,
      'books stale': 1,
      'books unwanted': 1,
      'books failed': 2,
      'books dead_letter': 2,
    });
    expect(await measured('assent_consumer_redeliveries_total')).toEqual({ books: 3 });
    const text = await registry.metrics();
    expect(text).toContain('assent_consumer_delay_seconds_sum{service="shop",consumer="books"} 2\n');
    expect(text).toContain('assent_consumer_delay_seconds_count{service="shop",consumer="books"} 1\n');
  });
});
