/** The outbox, and the guide's consumer. */
import { randomUUID } from 'node:crypto';
import { EventRejectedError, type OutgoingEvent } from 'assent/participant/standalone';
import { TestCoordinator } from 'assent/testing';
import { Registry } from 'prom-client';
import { OutboxCollections } from '../../../libs/participant/src/databases/mongo/outbox-collections.js';
import { MongoEvents } from '../../../libs/participant/src/databases/mongo/outbox-events.js';
import { MongoMessages } from '../../../libs/participant/src/databases/mongo/outbox-messages.js';
import { until } from '../../support/until.js';
import { type Ground, type Shop, useShop } from '../support/shop.js';

const DAY_MS = 86_400_000;

class Broker {
  readonly ids: string[] = [];
  readonly rejected = new Set<string>();

  readonly publish = async ({ messageId }: OutgoingEvent) => {
    const id = messageId.split('/').at(-1)!;
    if (this.rejected.has(id)) throw new EventRejectedError('too large');
    this.ids.push(id);
  };

  async received(count: number): Promise<string[]> {
    await until(`${count} events have arrived`, () => this.ids.length >= count, { withinMs: 60_000 });
    return this.ids.splice(0);
  }
}

export function describeEvents(ground: Ground): void {
  describe('the outbox', () => {
    const broker = new Broker();
    const coordinator = new TestCoordinator();
    const outbox = { publish: broker.publish, operatorKey: OPERATOR_KEY };
    const shop = useShop(ground, () => ({ outbox, coordinator, lockWaitMs: 20_000 }));
    describePublishing(shop, broker);
    describeOperators(shop, broker);
  });
}

const OPERATOR_KEY = 'the key of the operators of this test';

const publish = (shop: Shop, id: string, key?: string) =>
  shop.participant.transaction((tx) => shop.participant.outbox.publish(tx, 'order.placed', {}, { id, key }), { retry: true });

function describePublishing(shop: Shop, broker: Broker): void {
  it('publishes what has committed, in the order of its key, and each id once', async () => {
    const undone = shop.participant.transaction(
      (tx) => shop.participant.outbox.publish(tx, 'order.placed', {}, { id: 'a' }).then(() => Promise.reject(new Error('undone'))),
      { retry: true },
    );
    await expect(undone).rejects.toThrow('undone');
    const stored = [
      await publish(shop, 'a', 'k'),
      await publish(shop, 'b', 'k'),
      ...(await Promise.all(['c', 'c'].map((id) => publish(shop, id, 'k')))),
    ];
    expect(stored.sort()).toEqual([false, true, true, true]);
    expect(await broker.received(3)).toEqual(['a', 'b', 'c']);
  });

  it('lets publishers run at once without a conflict, also after a test has emptied all collections', async () => {
    for (const collection of await shop.connection.db!.collections()) await collection.deleteMany({});
    const { participant } = shop;
    await Promise.all([1, 2, 3, 4].map(() => participant.transaction((tx) => participant.outbox.publish(tx, 'x', {}), { retry: false })));
    expect(await broker.received(4)).toHaveLength(4);
  });

  it('refuses starts and signals by name', async () => {
    const { outbox, client: assent } = shop.participant;
    const once = { retry: false };
    const begun = shop.participant.transaction((tx) => outbox.begin(tx, assent.saga('s').step('a.b', {})), once);
    await expect(begun).rejects.toThrow('outbox.begin needs an SQL database');
    await expect(shop.participant.transaction((tx) => outbox.signal(tx, 'g', 's'), once)).rejects.toThrow(
      'outbox.signal needs an SQL database',
    );
    await expect(outbox.publish({} as never, 'x', {})).rejects.toMatchObject({ code: 'no_local_transaction' });
  });

  it("applies six concurrent deliveries once, with the guide's consumer", async () => {
    const [handled, id] = [shop.connection.collection('handled'), randomUUID() as never];
    const consume = async () => {
      const { upsertedCount } = await handled.updateOne({ _id: id }, { $setOnInsert: { at: new Date() } }, { upsert: true });
      if (upsertedCount === 1) await shop.take();
    };
    await Promise.all(Array.from({ length: 6 }, () => shop.participant.transaction(consume, { retry: true })));
    expect(await shop.available()).toBe(19);
  });
}

function describeOperators(shop: Shop, broker: Broker): void {
  const operate = async (path: string, body?: object) => {
    const headers = { authorization: `Bearer ${OPERATOR_KEY}`, 'content-type': 'application/json' };
    const request = new Request(`http://localhost/assent/outbox${path}`, {
      headers,
      ...(body && { method: 'POST', body: JSON.stringify(body) }),
    });
    return (await shop.participant.fetch(request)).json() as Promise<{ readonly messages: readonly { readonly id: string }[] }>;
  };
  const idsIn = async (state: string) => (await operate(`?state=${state}`)).messages.map(({ id }) => id);

  it('holds a key behind a failed event until an operator republishes or discards that', async () => {
    broker.rejected.add('bad1').add('bad2');
    for (const [id, key] of [
      ['bad1', 'k1'],
      ['next1', 'k1'],
      ['bad2', 'k2'],
      ['next2', 'k2'],
      ['free', 'k3'],
    ])
      await publish(shop, id!, key);
    expect(await broker.received(1)).toEqual(['free']);
    await until('two events are behind', async () => (await idsIn('behind')).length === 2);
    expect((await idsIn('failed')).sort()).toEqual(['bad1', 'bad2']);
    const registry = new Registry();
    await shop.participant.registerMetrics(registry);
    expect(await registry.metrics()).toContain('assent_service_outbox_rows{service="shop",state="failed"} 2');
    broker.rejected.clear();
    await operate('/order.placed/bad2/discard', { reason: 'obsolete' });
    await operate('/order.placed/bad1/republish', {});
    const received = await broker.received(3);
    expect([received.filter((id) => id !== 'next2'), received.length]).toEqual([['bad1', 'next1'], 3]);
  });

  it('treats a second publisher as on SQL', async () => {
    const outbox = { publish: broker.publish };
    await shop.create({ name: 'shop', outbox }).start();
    await expect(shop.create({ name: 'other', outbox }).start()).rejects.toThrow('The service shop publishes events from the same outbox');
  });

  it('reads ahead, republishes and purges', async () => {
    const clock = { nowMs: Date.now() };
    const collections = new OutboxCollections(() => shop.connection.useDb(`${shop.database}_2`).db as never);
    const [events, messages] = [
      new MongoEvents(collections, () => clock.nowMs),
      new MongoMessages(collections, { now: () => clock.nowMs, eventRetentionMs: DAY_MS }),
    ];
    await collections.create();
    const rows = ['k', 'k', null, 'j', 'j', null].map((key, at) => ({
      _id: `t e${at}`,
      topic: 't',
      id: `e${at}`,
      key,
      seq: at + 1,
      state: 'waiting',
    }));
    await collections.messages.insertMany(rows, { writeConcern: { w: 'majority' } });
    const ahead = await events.readAhead(1, 10);
    expect(ahead.map(({ id }) => id)).toEqual(['e2', 'e3', 'e5']);
    const send = () => events.storeOutcomes(ahead.map((event) => ({ event, delivery: { kind: 'sent', brokerSeq: event.seq } })));
    await send();
    expect([await events.lastPublished(), await messages.republishEvents(0)]).toMatchObject([{ brokerSeq: 6 }, 3]);
    await send();
    expect([await events.takeLease('a', 60_000), await events.takeLease('b', 60_000), await messages.purge()]).toEqual([true, false, 0]);
    clock.nowMs += DAY_MS + 5;
    expect([await messages.purgeLagMs(), await messages.purge(), await messages.purgeLagMs()]).toEqual([5, 3, 0]);
  });
}
