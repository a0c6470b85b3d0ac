/** What becomes of a Mongoose document that travels as JSON, or that outlives a rollback. */
import { randomUUID } from 'node:crypto';
import { outsideHandler } from 'assent/participant/standalone';
import { TestCoordinator } from 'assent/testing';
import { type Ground, type Shop, useShop } from '../support/shop.js';

export function describeMongooseDocuments(ground: Ground): void {
  describe('a write by an id', () => describeIds(ground));
  describe('a document whose transaction has rolled back', () => {
    const coordinator = new TestCoordinator();
    const shop = useShop(ground, () => ({ coordinator, keys: undefined }));
    beforeAll(() => shop.participant.start());
    beforeEach(() => coordinator.reset());
    describeSkippedWrites(shop);
    describePermittedWrites(shop);
  });
}

function describeIds(ground: Ground): void {
  const shop = useShop(ground);
  const MISSING = 'a write has a filter whose _id is undefined';
  const none = undefined as never;
  const emptied = { $set: { available: 0 } };

  /** Uses a participant of its own, because each logs a warning only once a minute. */
  async function logOf(work: () => PromiseLike<unknown>): Promise<string> {
    await shop.create().transaction(async () => void (await work()), { retry: true });
    return shop.log.lines.join();
  }

  async function cancelBy(member: 'id' | '_id'): Promise<void> {
    const gid = randomUUID();
    shop.handlers.cancel = async ({ forwardResult }) => {
      await shop.stock.findByIdAndUpdate(Reflect.get(forwardResult as object, member), emptied);
    };
    await shop.try(
      () =>
        shop.stock
          .findOneAndUpdate({}, { $inc: { available: -1 } })
          .orFail()
          .exec(),
      gid,
    );
    await shop.call('cancel', gid);
  }

  it("reaches its document by the _id of a try's result, without a warning", async () => {
    await cancelBy('_id');
    expect([await shop.available(), shop.log.lines]).toEqual([0, []]);
  });

  it("logs a warning that names the handler if it uses the id of a try's result", async () => {
    await cancelBy('id');
    expect(await shop.available()).toBe(19);
    expect(shop.log.lines.join()).toMatch(new RegExp(`shop.work cancel: ${MISSING}.* findOneAndUpdate on the collection .*stock`));
  });

  it.each<[string, () => PromiseLike<unknown>]>([
    ['findByIdAndDelete', () => shop.stock.findByIdAndDelete(none)],
    ['a further condition', () => shop.stock.updateOne({ _id: none, sku: 'tea' }, emptied)],
    ['$eq', () => shop.stock.replaceOne({ _id: { $eq: none } }, { sku: 'tea' })],
    ['$in', () => shop.stock.updateMany({ _id: { $in: [none] } }, emptied)],
    ['$and', () => shop.stock.deleteMany({ $and: [{ _id: none }, { sku: 'tea' }] })],
    ['bulkWrite', () => shop.stock.bulkWrite([{ updateOne: { filter: { _id: none }, update: emptied } }])],
    ['the driver', () => shop.connection.db!.collection('stock').deleteOne({ _id: none })],
  ])('logs a warning for an undefined _id with %s', async (_, write) => {
    expect(await logOf(write)).toContain(MISSING);
  });

  it('logs nothing for an insert, a read, an id that is null, or an id that no document has', async () => {
    const stock = shop.connection.db!.collection('stock');
    const log = await logOf(async () => {
      await stock.insertOne({ _id: none, sku: 'a' });
      await stock.bulkWrite([{ insertOne: { document: { _id: none, sku: 'b', filter: { _id: none } } } }]);
      await stock.findOne({ _id: none });
      await stock.deleteOne({ _id: null as never });
      await shop.stock.findByIdAndDelete(new ground.mongoose.Types.ObjectId());
    });
    expect(log).toBe('');
  });
}

const load = (shop: Shop) => shop.stock.findOne().orFail();
const once = (shop: Shop, work: () => PromiseLike<unknown>) =>
  shop.participant.transaction(async () => void (await work()), { retry: false });

/** Runs a checkout whose `commitWith` loses a conflict after `first`, and is then repeated with `second`. */
function repeating(shop: Shop, first: () => PromiseLike<unknown>, second = first) {
  const { participant } = shop;
  const losing = async () => {
    await first();
    await outsideHandler(() => shop.failNext('insert', { errorCode: 112, errorLabels: ['TransientTransactionError'] }));
    await shop.connection.collection('orders').insertOne({});
  };
  return participant.client.globalTransaction('checkout', async () => {
    await expect(participant.commitWith(losing, { retry: false })).rejects.toMatchObject({ code: 'local_busy' });
    await participant.commitWith(async () => void (await second()), { retry: false });
  });
}

async function rollBack(shop: Shop, work: () => PromiseLike<unknown>): Promise<void> {
  const failing = async () => {
    await work();
    throw new Error('the test rolls back');
  };
  await expect(once(shop, failing)).rejects.toThrow('the test rolls back');
}

function describeSkippedWrites(shop: Shop): void {
  const REFUSED = 'Build or load the document again';
  type Item = Awaited<ReturnType<typeof load>>;

  it.each<[string, (item: Item) => PromiseLike<unknown>]>([
    ['saved', (item) => item.set('available', 5).save()],
    ['saved in bulk', (item) => shop.stock.bulkSave([item.set('available', 5)])],
    ['deleted', (item) => item.deleteOne()],
  ])('cannot be %s again by a second commitWith', async (_, write) => {
    const item = await load(shop);
    await expect(repeating(shop, () => write(item))).rejects.toThrow(REFUSED);
    expect(await shop.available()).toBe(20);
  });

  it('is refused if it was new, even if the work catches the error', async () => {
    const item = new shop.stock({ sku: 'coffee' });
    await rollBack(shop, () => item.save());
    await expect(once(shop, () => item.save().catch(() => undefined))).rejects.toThrow(REFUSED);
  });

  it('is refused if work that could run again has saved it', async () => {
    let item!: Item;
    const failing = async () => {
      item = await (await load(shop)).set('available', 5).save();
      throw new Error('the test rolls back');
    };
    await expect(shop.participant.transaction(failing, { retry: true })).rejects.toThrow('the test rolls back');
    await expect(once(shop, () => item.save())).rejects.toThrow(REFUSED);
  });

  it('only logs a warning if it is saved again outside a transaction', async () => {
    const item = await load(shop);
    await rollBack(shop, () => item.set('available', 5).save());
    await item.save();
    expect(shop.log.lines.join()).toContain('has just skipped its repetition');
  });
}

function describePermittedWrites(shop: Shop): void {
  it('can be loaded again by a second commitWith', async () => {
    await repeating(shop, async () => (await load(shop)).set('available', 5).save());
    expect(await shop.available()).toBe(5);
  });

  it.each(['in', 'outside'])('can be marked as failed %s a transaction, and then be saved without changes', async (where) => {
    const item = await load(shop);
    await rollBack(shop, () => item.set('available', 5).save());
    const mark = () => item.set('available', -1).save();
    await (where === 'in' ? once(shop, mark) : mark());
    await once(shop, () => item.save());
    expect([await shop.available(), shop.log.lines]).toEqual([-1, []]);
  });

  it('can be saved again if that transaction had no changes to save', async () => {
    const item = await load(shop);
    const { transaction } = await repeating(shop, () => item.save());
    expect(transaction.status).toMatch(/^committ/);
  });

  it('can be saved again if its own write has lost the conflict', async () => {
    const item = (await load(shop)).set('available', 5);
    const losing = async () => {
      await outsideHandler(() => shop.failNext('update', { errorCode: 112, errorLabels: ['TransientTransactionError'] }));
      await item.save();
    };
    await repeating(shop, losing, () => item.save());
    expect(await shop.available()).toBe(5);
  });

  it('can be deleted after its save, and be inserted again', async () => {
    const [item, added] = [await load(shop), new shop.stock({ sku: 'coffee' })];
    await rollBack(shop, () => Promise.all([item.set('available', 5).save(), shop.stock.insertMany([added])]));
    await once(shop, () => Promise.all([item.deleteOne(), shop.stock.insertMany([added])]));
    expect(await shop.stock.distinct('sku')).toEqual(['coffee']);
  });
}
