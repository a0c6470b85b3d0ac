/** Events of several services at one consumer, whose ids, keys and numbers have nothing to do with each other. */

import type { DataSource } from 'typeorm';
import { allServers, describeOn, inMatrix, sqlites } from '../../../../../test/support/databases.js';
import { migrations, openDataSource, openOn } from '../../../test/support/data-sources.js';
import { consumerOf } from '../../bindings/nest/on-event.js';
import { outcomeMigrations } from '../../bindings/nest-typeorm/outcomes.js';
import { LocalTransactions } from '../../index.js';
import type { ServiceEvent } from '../outbox/index.js';
import { DeadLetterService } from './dead-letters.js';
import { handlerOf, type OnMessageOptions, type OutcomeHandler } from './handler.js';
import { ConsumerRecords, InboxRows } from './inbox.js';
import { DeadLetters } from './letter-rows.js';
import { DeliveryMetrics } from './metrics.js';
import { type EventDelivery, OutcomeProcessor } from './processor.js';

const NOW_MS = 1_764_000_000_000;

const sold = (service: string, id: string, more: Partial<ServiceEvent> = {}): ServiceEvent => ({
  ...{ topic: 'sold', service, id, key: null, seq: 1, atMs: NOW_MS, payload: {} },
  ...more,
});
const messageOf = (event: ServiceEvent, publishedAtMs = event.atMs, attempt = 1): EventDelivery => ({
  ...{ subject: `assent-events.${event.topic}`, body: JSON.stringify(event), streamPosition: 'ASSENT_EVENTS:7', attempt, publishedAtMs },
});

describeOn([sqlites, inMatrix(allServers)], 'a consumer of events of several services', (dbms) => {
  const open = openOn(dbms);
  let dataSource: DataSource;
  let close: () => Promise<void>;
  let processor: OutcomeProcessor;
  let service: DeadLetterService;
  let handlers: OutcomeHandler[];
  /** Events that the handler got, as `service id seq`. */
  let taken: string[];
  let isBroken: boolean;
  let reused: string[];

  beforeEach(async () => {
    ({ dataSource, close } = await openDataSource(open, { migrations: [...migrations, ...outcomeMigrations] }));
    [taken, handlers, isBroken] = [[], [], false];
    const now = () => NOW_MS;
    const transactions = LocalTransactions.of(dataSource);
    reused = [];
    const inbox = new InboxRows(transactions, now, (_consumer, { id }) => void reused.push(id));
    const letters = new DeadLetters(LocalTransactions.of(dataSource).dialect);
    processor = new OutcomeProcessor(transactions, inbox, letters, new DeliveryMetrics('shop'), now);
    service = new DeadLetterService({ transactions, inbox, letters, processor, handlers: () => handlers, now });
  });
  afterEach(() => close());

  class Warehouse {
    pack({ service: sender, id, seq }: ServiceEvent): void {
      taken.push(`${sender} ${id} ${seq}`);
      if (isBroken) throw new TypeError('broken');
    }
  }

  function aListener(options: Partial<OnMessageOptions> = {}): OutcomeHandler {
    const declaration = { method: 'pack', topic: 'sold', options: { consumer: 'warehouse', ...options } };
    const handler = handlerOf({ name: 'shop', retry: { attempts: 3 } }, consumerOf(declaration, new Warehouse()));
    handlers.push(handler);
    return handler;
  }

  it('handles events of two services that have the same id, each once', async () => {
    const warehouse = aListener();
    const events = [sold('web', '1001'), sold('store', '1001'), sold('store', '1002')];
    for (const event of [...events, ...events]) expect(await processor.process(warehouse, messageOf(event))).toEqual({ kind: 'done' });
    expect(taken).toEqual(['web 1001 1', 'store 1001 1', 'store 1002 1']);
  });

  it('recognizes the events of a renamed service, and which is the newest', async () => {
    const view = aListener({ takes: 'newest' });
    const [former, renamed] = [{ key: 'tea' }, { key: 'tea', source: 'shop' }];
    await processor.process(view, messageOf(sold('shop', 'e2', { ...former, seq: 2 })));
    await processor.process(view, messageOf(sold('store', 'e2', { ...renamed, seq: 2 })));
    await processor.process(view, messageOf(sold('store', 'e3', { ...renamed, seq: 3 })));
    await processor.process(view, messageOf(sold('shop', 'e1', { ...former, seq: 1 })));
    expect(taken).toEqual(['shop e2 2', 'store e3 3']);
  });

  it('stores a dead letter for each of them, and replays both', async () => {
    const warehouse = aListener();
    isBroken = true;
    for (const service of ['web', 'store']) await processor.process(warehouse, messageOf(sold(service, '2001'), NOW_MS, 3));
    isBroken = false;
    taken = [];
    const { letters } = await service.list('waiting', undefined, { consumer: '', id: '' }, 10);
    expect(letters.map(({ id }) => id)).toEqual(['store:sold:2001', 'web:sold:2001']);
    expect(await service.replayAll(undefined)).toEqual({ replayed: 2, failed: 0, more: false });
    expect(new Set(taken)).toEqual(new Set(['web 2001 1', 'store 2001 1']));
  });

  it('reports an event that a service publishes under a used id, and no repeated one', async () => {
    const warehouse = aListener();
    for (const atMs of [NOW_MS, NOW_MS, NOW_MS + 60_000]) await processor.process(warehouse, messageOf(sold('web', '1001', { atMs })));
    expect([taken, reused]).toEqual([['web 1001 1'], ['1001']]);
  });

  it('recognizes what an earlier release has handled, and that a later event is another one', async () => {
    const warehouse = aListener();
    await dataSource.query(`INSERT INTO outcome_inbox (consumer, gid, version, handled_at) VALUES ('warehouse', '1001', 0, ${NOW_MS})`);
    await processor.process(warehouse, messageOf(sold('web', '1001', { atMs: NOW_MS - 20 })));
    expect(taken).toEqual([]);
    await processor.process(warehouse, messageOf(sold('store', '1001', { atMs: NOW_MS + 60_000 })));
    expect(taken).toEqual(['store 1001 1']);
  });

  it('recognizes what it has handled, although the clock of the sender or its own is wrong', async () => {
    const warehouse = aListener();
    const handled = (gid: string, id: string) =>
      dataSource.query(
        `INSERT INTO outcome_inbox (consumer, gid, version, handled_at, event_id) VALUES ('warehouse', '${gid}', 0, ${NOW_MS}, ${id})`,
      );
    await handled('earlier-release', 'NULL');
    await handled('this-release', "'web:sold:this-release'");
    for (const id of ['earlier-release', 'this-release']) {
      await processor.process(warehouse, messageOf(sold('web', id, { atMs: NOW_MS + 3_600_000 }), NOW_MS - 5));
      await processor.process(warehouse, messageOf(sold('web', id, { atMs: NOW_MS + 10_000 })));
    }
    expect([taken, reused]).toEqual([[], []]);
  });

  it('notices another service that uses its name in the same database, but neither a former name nor a service that is gone', async () => {
    let nowMs = NOW_MS;
    const records = new ConsumerRecords(LocalTransactions.of(dataSource), () => nowMs);
    const otherOf = (...services: readonly string[]) => records.otherOwner('orders', services);
    expect([await otherOf('billing'), await otherOf('billing'), await otherOf('shipping')]).toEqual([null, null, 'billing']);
    expect([await otherOf('invoices', 'billing'), await otherOf('shipping')]).toEqual([null, 'invoices']);
    nowMs += 4 * 3_600_000;
    expect([await otherOf('shipping'), await otherOf('invoices', 'billing')]).toEqual([null, 'shipping']);
  });

  it('that takes the newest event compares only those of one service', async () => {
    const view = aListener({ takes: 'newest' });
    for (const [service, seq] of [
      ['web', 50],
      ['store', 7],
      ['web', 49],
      ['store', 8],
    ] as const)
      await processor.process(view, messageOf(sold(service, `e${seq}`, { key: 'tea', seq })));
    expect(taken).toEqual(['web e50 50', 'store e7 7', 'store e8 8']);
  });

  it('that takes the newest event also takes those of a service whose database was restored', async () => {
    const view = aListener({ takes: 'newest' });
    const price = (id: string, seq: number, atMs: number, publishedAtMs: number) =>
      processor.process(view, messageOf(sold('web', id, { key: 'tea', seq, atMs }), publishedAtMs));
    await price('thirtieth', 30, 3_000, 3_100);
    // Delivered again after a failure, and published again by an operator.
    await price('failed', 29, 3_001, 3_099);
    await price('republished', 28, 2_800, 9_000);
    await price('restored', 2, 5_000, 5_100);
    await price('next', 3, 6_000, 6_100);
    expect(taken).toEqual(['web thirtieth 30', 'web restored 2', 'web next 3']);
  });

  it('that takes the newest event does so after the upgrade from an earlier release', async () => {
    const view = aListener({ takes: 'newest' });
    await dataSource.query(`INSERT INTO outcome_newest (consumer, gid, version, handled_at) VALUES ('warehouse', 'tea', 30, ${NOW_MS})`);
    const price = (id: string, seq: number, atMs: number) =>
      processor.process(view, messageOf(sold('web', id, { key: 'tea', seq, atMs }), atMs + 5));
    await price('older', 29, NOW_MS - 50);
    await price('restored', 2, NOW_MS + 50);
    expect(taken).toEqual(['web restored 2']);
  });
});
