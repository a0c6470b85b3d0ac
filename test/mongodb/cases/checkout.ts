/** `commitWith`, the guard for own writes, saga functions and the test kit. */
import { randomUUID } from 'node:crypto';
import type { SagaHandle } from 'assent/client';
import { outsideHandler } from 'assent/participant/standalone';
import { TestCoordinator } from 'assent/testing';
import { useProductionMode } from '../../../libs/participant/test/support/production-mode.js';
import { captureWarnings } from '../../support/warnings.js';
import { type Ground, type Shop, useShop } from '../support/shop.js';

type Sagas = Record<'reading' | 'writing', SagaHandle>;

export function describeCheckout(ground: Ground): void {
  describe('a checkout', () => {
    useProductionMode();
    const coordinator = new TestCoordinator();
    const shop = useShop(ground, () => ({ coordinator, keys: undefined, lockWaitMs: 20_000 }));
    const sagas = {} as Sagas;
    beforeAll(() => {
      sagas.writing = shop.participant.saga('writing', async () => void (await shop.take()));
      sagas.reading = shop.participant.saga('reading', (_, saga) => saga.value('read', () => shop.available()));
      return shop.participant.start();
    });
    const reset = async () => {
      await shop.reset();
      await orders(shop).deleteMany({});
      shop.handlers = {
        try: async () => void (await shop.take()),
        cancel: async () => void (await shop.stock.updateOne({}, { $inc: { available: 1 } })),
      };
    };
    beforeEach(() => coordinator.reset().then(reset));
    describeCommits(shop, coordinator);
    describeOwnWrites(shop, sagas);
    describeEveryFault(shop, coordinator, reset);
  });
}

const orders = (shop: Shop) => shop.connection.collection('orders');

function checkout(shop: Shop, work: () => Promise<unknown> = () => orders(shop).insertOne({}), retry = true) {
  const assent = shop.participant.client;
  return assent.globalTransaction('checkout', async () => {
    await assent.try('shop.work', {});
    await shop.participant.commitWith(async () => void (await work()), { retry });
  });
}

function describeCommits(shop: Shop, coordinator: TestCoordinator): void {
  const books = async () => {
    await coordinator.settle();
    return { orders: await orders(shop).countDocuments(), available: await shop.available() };
  };

  it('commits all orders that share a counter', async () => {
    const count = () => orders(shop).updateOne({ _id: 'counter' as never }, { $inc: { n: 1 } }, { upsert: true });
    await Promise.all(Array.from({ length: 5 }, () => checkout(shop, count)));
    expect([await books(), await orders(shop).findOne()]).toMatchObject([{ available: 15 }, { n: 5 }]);
    expect(shop.log.lines).toEqual([]);
  });

  it('runs its work once with retry: false, and aborts after a conflict', async () => {
    const work = jest.fn(async () => {
      await outsideHandler(() => shop.failNext('insert', { errorCode: 112, errorLabels: ['TransientTransactionError'] }));
      await orders(shop).insertOne({});
    });
    await expect(checkout(shop, work, false)).rejects.toMatchObject({ code: 'local_busy' });
    expect([work.mock.calls.length, await books()]).toEqual([1, { orders: 0, available: 20 }]);
  });

  it('aborts if its work forgets to execute its query, unless that returns true', async () => {
    await expect(checkout(shop, async () => void shop.take())).rejects.toThrow('has sent no statement');
    expect(await books()).toEqual({ orders: 0, available: 20 });
    const { participant } = shop;
    const reserve = () => participant.client.try('shop.work', {});
    await participant.client.globalTransaction('checkout', () =>
      reserve().then(() => participant.commitWith(async () => true, { retry: true })),
    );
    expect(await books()).toEqual({ orders: 0, available: 19 });
  });

  it('needs the option retry, and refuses an isolation level', async () => {
    const assent = shop.participant.client;
    const work = async () => undefined;
    await expect(assent.globalTransaction('checkout', () => shop.participant.commitWith(work))).rejects.toThrow(
      'commitWith needs the option retry',
    );
    await expect(shop.participant.transaction(work)).rejects.toThrow('needs the option retry');
    await expect(shop.participant.transaction(work, { retry: true, isolationLevel: 'SERIALIZABLE' })).rejects.toThrow(
      'no isolation levels',
    );
  });

  it('reports a lost commit, and cancels its branches', async () => {
    const work = async () => {
      await orders(shop).insertOne({});
      await outsideHandler(() => shop.failNext('commitTransaction', { errorCode: 8 }));
    };
    await expect(checkout(shop, work)).rejects.toMatchObject({ code: 'local_rolled_back' });
    expect(await books()).toEqual({ orders: 0, available: 20 });
  });

  it('returns after a commit that took effect without its acknowledgement', async () => {
    const work = async () => {
      await orders(shop).insertOne({});
      await outsideHandler(() => shop.failNext('commitTransaction', { writeConcernError: { code: 64, errmsg: 'timed out' } }));
    };
    await checkout(shop, work);
    expect(await books()).toEqual({ orders: 1, available: 19 });
  });
}

function describeOwnWrites(shop: Shop, sagas: Sagas): void {
  const inMethod = (work: () => Promise<unknown>) => shop.participant.client.globalTransaction('checkout', async () => void (await work()));

  it('refuses its own writes on every connection, and names the collection', async () => {
    const second = await shop.connect();
    const writes = [
      () => shop.take(),
      () => second.collection('stock').deleteMany({}),
      () => shop.participant.transaction(() => shop.take(), { retry: true }),
      () => shop.stock.aggregate([{ $set: { available: 0 } }, { $merge: { into: 'stock' } }]),
    ];
    for (const write of writes) await expect(inMethod(write)).rejects.toThrow('checkout writes to the collection "stock"');
    expect(await shop.available()).toBe(20);
  });

  it('refuses a write through an outer transaction inside commitWith', async () => {
    const session = await shop.connection.startSession();
    session.startTransaction();
    const work = () =>
      orders(shop)
        .insertOne({}, { session })
        .catch(() => true);
    await expect(checkout(shop, work)).rejects.toThrow('is written through another connection or session');
    await session.commitTransaction().finally(() => session.endSession());
    expect(await orders(shop).countDocuments()).toBe(0);
  });

  it('may read, and write a pending row in outsideTransaction', async () => {
    const id = { _id: randomUUID() as never };
    await inMethod(async () => {
      await shop.available();
      await shop.participant.client.outsideTransaction(() => orders(shop).insertOne({ ...id, status: 'pending' }));
      await shop.participant.client.try('shop.work', {});
      await shop.participant.commitWith(() => orders(shop).updateOne(id, { $set: { status: 'placed' } }), { retry: true });
    });
    expect(await orders(shop).findOne(id)).toMatchObject({ status: 'placed' });
  });

  it('lets a saga function read in a step, but not write', async () => {
    expect(await sagas.reading.run({})).toMatchObject({ result: 20 });
    const cause = { message: expect.stringContaining('A saga function has no local transaction') };
    expect(await sagas.writing.run({})).toMatchObject({ status: 'aborted', cause });
    expect(await shop.available()).toBe(20);
  });
}

function describeEveryFault(shop: Shop, coordinator: TestCoordinator, reset: () => Promise<void>): void {
  captureWarnings('These handlers never ran');
  const check = async () => expect((await shop.available())! + (await orders(shop).countDocuments())).toBe(20);
  const run = () => checkout(shop).catch(() => undefined);

  it('stays exact under every fault', async () => {
    const { runs } = await coordinator.underEveryFault({ before: reset, run, check });
    expect(runs).toBeGreaterThan(10);
  });

  it('fails under every fault if a handler has an outside effect', async () => {
    let charges = 0;
    const before = async () => {
      await reset();
      charges = 0;
      shop.handlers.confirm = () => {
        charges += 1;
      };
    };
    const scenario = { before, run, check: () => expect(charges).toBeLessThan(2), without: ['rolled_back' as const] };
    await expect(coordinator.underEveryFault(scenario)).rejects.toThrow('shop.work confirm loses a conflict before its commit');
  });
}
