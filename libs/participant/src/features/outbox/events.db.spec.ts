/** Events that are published if and only if a local transaction commits. */

import { runInContext } from '@assent/context';
import { noFailpoints } from '@assent/protocol';
import type { DataSource, QueryRunner } from 'typeorm';
import { describeOn, mainServers, sqlites } from '../../../../../test/support/databases.js';
import { until } from '../../../../../test/support/until.js';
import { migrations, openDataSource, openOn } from '../../../test/support/data-sources.js';
import { CommitListener } from '../../databases/typeorm/commit-listener.js';
import { savepointsOf } from '../../databases/typeorm/runner-session.js';
import { LocalTransactions, outboxMigrations } from '../../index.js';
import { clock } from '../../service/outbox-service.js';
import { defaultEventRelayOptions, EventRelay } from './event-relay.js';
import { EventRows, type OutboxEvent } from './event-rows.js';
import { type Delivery, messageState } from './message.js';
import { MessageRows } from './message-rows.js';
import { type NewEvent, Outbox } from './outbox.js';
import { SqlAppender } from './sql-store.js';

const event = (id: string, key?: string): NewEvent => ({ topic: 'order.placed', id, payload: { id }, ...(key !== undefined && { key }) });

describeOn([sqlites, mainServers], 'events in an outbox', (dbms) => {
  const open = openOn(dbms);
  let dataSource: DataSource;
  let close: () => Promise<void>;
  let transactions: LocalTransactions;
  let outbox: Outbox;
  let relays: EventRelay[];
  /** Events that the broker has acknowledged, as `relay event`. */
  let stored: string[];
  let answer: (event: OutboxEvent) => Delivery;
  let outstanding: Set<string>;
  const log = { sent: jest.fn(), held: jest.fn(), waiting: jest.fn(), recovered: jest.fn(), failed: jest.fn() };

  beforeEach(async () => {
    ({ dataSource, close } = await openDataSource(open, { migrations: [...migrations, ...outboxMigrations] }));
    transactions = LocalTransactions.of(dataSource);
    stored = [];
    outstanding = new Set();
    answer = () => ({ kind: 'sent', brokerSeq: stored.length });
    relays = [];
    const commits = new CommitListener(() => {
      for (const relay of relays) relay.wake();
    });
    dataSource.subscribers.push(commits);
    outbox = new Outbox({
      appender: new SqlAppender(transactions.dialect, { now: Date.now }),
      commits,
      now: Date.now,
      hasCoordinator: false,
      hasEvents: true,
      failpoints: noFailpoints,
    });
    jest.clearAllMocks();
  });
  afterEach(async () => {
    await Promise.all(relays.map((relay) => relay.stop(0)));
    await close();
  });

  function startRelay(holder: string, more: Partial<typeof defaultEventRelayOptions> = {}): EventRelay {
    const publish = async (one: OutboxEvent): Promise<Delivery> => {
      if (one.key !== null && outstanding.has(one.key)) throw new Error(`two events of ${one.key} at once`);
      if (one.key !== null) outstanding.add(one.key);
      await new Promise((resolve) => setImmediate(resolve));
      const delivery = answer(one);
      if (delivery.kind === 'sent') stored.push(`${holder} ${one.id}`);
      if (one.key !== null) outstanding.delete(one.key);
      return delivery;
    };
    const options = {
      ...defaultEventRelayOptions,
      leaseMs: 60_000,
      lookEveryMs: 20,
      unblockEveryMs: 20,
      firstBackoffMs: 10,
      largestBackoffMs: 40,
      ...more,
    };
    const relay = new EventRelay({ holder, rows: new EventRows(transactions, Date.now), publish, clock, log }, options);
    relays.push(relay);
    relay.start();
    return relay;
  }

  const append = (...events: NewEvent[]) => transactions.run((manager) => outbox.publishAll(manager, events));
  const states = async () => {
    const rows = await dataSource.query<{ id: string; state: number }[]>('SELECT id, state FROM outbox_message ORDER BY seq');
    return rows.map(({ id, state }) => `${id} ${state}`);
  };
  const areSent = async () => (await states()).every((state) => state.endsWith(' 1'));

  it('keep waiting if a failover has given them the number of an event in flight', async () => {
    await append(event('lost'));
    const rows = new EventRows(transactions, Date.now);
    const [inFlight] = await rows.read(1);
    await dataSource.query("UPDATE outbox_message SET id = 'new'");
    await rows.storeOutcomes([{ event: inFlight!, delivery: { kind: 'sent' } }]);
    expect(await states()).toEqual(['new 0']);
  });

  it('leave other writes alone when a known id refuses them, even those that are sent at the same time', async () => {
    await transactions.run((manager) => outbox.publishAll(manager, [event('known'), event('purged')]));
    await dataSource.query("DELETE FROM outbox_message WHERE id = 'purged'");
    for (const id of ['known', 'purged']) {
      const [refused, , published] = await transactions.run((manager) =>
        Promise.all([
          outbox.publishAll(manager, [event(`only-${id}`), event(`also-${id}`), event(id)]),
          manager.query('INSERT INTO seat (name) VALUES (?)', [id]),
          outbox.publishAll(manager, [event(`also-${id}`)]),
        ]),
      );
      expect([refused, published]).toEqual([false, true]);
    }
    const column = async (sql: string) => (await dataSource.query<{ id: string }[]>(`${sql} ORDER BY 1`)).map(({ id }) => id);
    expect(await column('SELECT name AS id FROM seat')).toEqual(['known', 'purged']);
    expect(await column('SELECT id FROM outbox_message')).toEqual(['also-known', 'also-purged', 'known']);
    expect(await column('SELECT id FROM outbox_used_id')).toEqual(['also-known', 'also-purged', 'known', 'purged']);
  });

  it('can be appended inside a savepoint, as by a recorder, while the handler appends others', async () => {
    await transactions.run((manager) => {
      const publish = (id: string) => outbox.publishAll(manager, [event(id)]);
      const record = (id: string, end: () => Promise<void>) =>
        savepointsOf(manager.queryRunner as QueryRunner).run(
          () => publish(id).then(end),
          () => true,
        );
      return Promise.all([
        publish('a'),
        record('undone', () => Promise.reject(new Error('refused'))).catch(() => undefined),
        record('recorded', () => Promise.resolve()),
        publish('b').then(() => publish('c')),
      ]);
    });
    const stored = await dataSource.query<{ id: string }[]>('SELECT id FROM outbox_message ORDER BY id');
    expect(stored.map(({ id }) => id)).toEqual(['a', 'b', 'c', 'recorded']);
  });

  it('are published after the commit, each once, and none of a transaction that rolled back', async () => {
    startRelay('a');
    const failing = transactions.run(async (manager) => {
      await outbox.publish(manager, 'order.placed', { id: 'lost' });
      throw new Error('rolled back');
    });
    await expect(failing).rejects.toThrow('rolled back');
    expect([await append(event('e1')), await append(event('e2'), event('e1'))]).toEqual([true, false]);
    await until('it is published', async () => (await states()).length > 0 && (await areSent()));
    expect([stored, await states()]).toEqual([['a e1'], ['e1 1']]);
  });

  it('carry the trace of what they report, or that of the code that publishes them', async () => {
    const [own, reported] = ['00-1-1-01', '00-2-2-01'];
    await runInContext({ gid: 'g1', traceparent: own, role: 'branch' }, () => append(event('e1'), { ...event('e2'), trace: reported }));
    const rows = await dataSource.query<{ trace: string }[]>('SELECT trace FROM outbox_message ORDER BY seq');
    expect(rows.map(({ trace }) => trace)).toEqual([own, reported]);
  });

  it('cannot have the same id in one batch, which would look as if it had been published before', async () => {
    await expect(append(event('e1'), event('e2'), event('e1'))).rejects.toMatchObject({ code: 'invalid_id' });
    expect(await append(event('e1'), { ...event('e1'), topic: 'order.paid' })).toBe(true);
  });

  it('keep their ids for a month, but none of a refused batch', async () => {
    let nowMs = Date.now();
    const rows = new MessageRows(transactions, () => nowMs);
    startRelay('a');
    expect(await append(event('customer-77'), { topic: 'order.placed', payload: {} })).toBe(true);
    await until('they are published', areSent);
    nowMs += 86_500_000;
    expect(await rows.purge()).toBe(2);
    expect([await append(event('e1'), event('customer-77'), event('e2')), await states()]).toEqual([false, []]);
    expect([await append(event('e1')), await append(event('e2'))]).toEqual([true, true]);
    nowMs += 31 * 86_400_000;
    await rows.purge();
    expect(await append(event('customer-77'))).toBe(true);
  });

  it('survive a purge that has selected them just before they are republished', async () => {
    const rows = new MessageRows(transactions, () => Date.now() + 86_500_000);
    await append(event('e1'), event('e2'));
    await dataSource.query(`UPDATE outbox_message SET state = ${messageState.sent}, ended_at = created_at`);
    jest.spyOn(transactions, 'execute').mockImplementationOnce(async (work) => {
      expect(await rows.republish('order.placed', 'e1')).toBe(true);
      return transactions.execute(work);
    });
    await rows.purge();
    expect(await dataSource.query('SELECT id FROM outbox_message')).toEqual([{ id: 'e1' }]);
  });

  it('are published in order by key, one at a time', async () => {
    const ids = Array.from({ length: 60 }, (_, at) => `e${at}`);
    for (const id of ids) await append(event(id, `key-${Number(id.slice(1)) % 3}`), event(`free-${id}`));
    startRelay('a');
    await until('all are published', areSent);
    for (const key of [0, 1, 2]) {
      const ofKey = stored.map((line) => line.split(' ')[1] ?? '').filter((id) => id.startsWith('e') && Number(id.slice(1)) % 3 === key);
      expect(ofKey).toEqual(ids.filter((id) => Number(id.slice(1)) % 3 === key));
    }
  });

  it('that the broker refuses hold back later ones of their key only, until they are published or discarded', async () => {
    answer = ({ id }) => (id === 'large' ? { kind: 'failed', problem: 'too large' } : { kind: 'sent' });
    await append(event('first', 'k'), event('large', 'k'), event('second', 'k'), event('other', 'l'), event('none'));
    startRelay('a');
    await until('the others are published', async () => (await states()).every((state) => !state.endsWith(' 0')));
    await append(event('third', 'k'), event('fourth', 'l'));
    await until('a later one is behind', async () => (await states()).includes('third 3') && (await states()).includes('fourth 1'));
    expect(await states()).toEqual(['first 1', 'large 2', 'second 3', 'other 1', 'none 1', 'third 3', 'fourth 1']);
    expect(log.failed).toHaveBeenCalledTimes(1);
    answer = () => ({ kind: 'sent' });
    await dataSource.query("UPDATE outbox_message SET state = 0 WHERE id = 'large'");
    await until('all are published', areSent);
    expect(stored.filter((line) => /first|large|second|third/.test(line))).toEqual(['a first', 'a large', 'a second', 'a third']);
  });

  it('stay behind older ones of their key until those wait again, too', async () => {
    await append(event('failed', 'k'), event('behind', 'k'), event('new', 'k'), event('other', 'l'));
    const rows = new EventRows(transactions, Date.now);
    const behind = async () => (await rows.read(10)).map(({ id, isBehind }) => `${id} ${isBehind}`);
    await dataSource.query("UPDATE outbox_message SET state = 3 WHERE id = 'behind'");
    expect(await behind()).toEqual(['failed false', 'new true', 'other false']);
    await rows.unblockKeys();
    expect(await behind()).toEqual(['failed false', 'behind false', 'new false', 'other false']);
  });

  it('are not found by names that the database cannot compare', async () => {
    const rows = new MessageRows(transactions, Date.now);
    const ends = [await rows.find('Bücher', '1'), await rows.republish('orders', '茶'), await rows.discard('Bücher', '1', 'odd')];
    expect(ends).toEqual([null, false, false]);
  });

  it('that the account may not publish hold up only those of their key, and are offered again', async () => {
    const secret = { topic: 'order.secret', payload: {} };
    let isPermitted = false;
    answer = ({ topic }) =>
      isPermitted || topic !== secret.topic ? { kind: 'sent', brokerSeq: 1 } : { kind: 'held', problem: 'Permissions Violation' };
    await append({ ...secret, id: 'first', key: 'k' }, event('behind', 'k'), ...Array.from({ length: 300 }, () => secret));
    startRelay('a', { firstBackoffMs: 3_600_000, largestBackoffMs: 3_600_000, offerEveryMs: 0 });
    await append(event('other'));
    await until('the other is published', () => stored.includes('a other'));
    expect(stored).not.toContain('a behind');
    await until('each is logged', () => log.held.mock.calls.length === 301);
    isPermitted = true;
    await until('all are published', areSent);
    expect(stored.indexOf('a first')).toBeLessThan(stored.indexOf('a behind'));
    expect(log.held).toHaveBeenCalledTimes(301);
  });

  it('wait while the broker is away', async () => {
    answer = () => ({ kind: 'away', problem: 'no connection' });
    await append(event('e1', 'k'), event('e2', 'k'));
    startRelay('a');
    await until('it is known', () => log.waiting.mock.calls.length > 0);
    expect(await states()).toEqual(['e1 0', 'e2 0']);
    answer = () => ({ kind: 'sent' });
    await until('they are published', areSent);
    expect(stored).toEqual(['a e1', 'a e2']);
  });

  it('are published by one relay at a time, and by another when that one is gone', async () => {
    const first = startRelay('a');
    await until('it has the lease', () => first.hasLease);
    startRelay('b');
    for (let at = 0; at < 20; at += 1) await append(event(`e${at}`, 'k'));
    await until('they are published', areSent);
    expect(new Set(stored.map((line) => line[0]))).toEqual(new Set(['a']));
    await first.stop(0);
    await append(event('last', 'k'));
    await until('the other publishes', areSent);
    expect(stored.at(-1)).toBe('b last');
  });

  it('are refused without a local transaction, with an invalid topic or key, or when they are too large', async () => {
    await expect(outbox.publish(dataSource.manager, 'order.placed', {})).rejects.toMatchObject({ code: 'no_local_transaction' });
    const forgotten = append({ topic: 'order.placed', payload: undefined as unknown as object });
    await expect(forgotten).rejects.toMatchObject({ code: 'message_invalid' });
    await expect(append({ topic: 'order placed', payload: {} })).rejects.toThrow('topic is "order placed"');
    await expect(append({ topic: 'transaction', payload: {} })).rejects.toThrow('topic is "transaction"');
    await expect(append({ topic: 'order', key: '', payload: {} })).rejects.toThrow('key is ""');
    await expect(append({ topic: 'order', payload: { text: 'x'.repeat(1_048_576) } })).rejects.toMatchObject({ code: 'message_too_large' });
  });
});
