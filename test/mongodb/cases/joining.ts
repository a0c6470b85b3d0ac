/** Which operations join a handler's transaction, which are refused, and what stays as it is. */
import { once } from 'node:events';
import { BusinessRejection, outsideHandler } from 'assent/participant/standalone';
import { Latch } from '../../../libs/participant/test/support/latch.js';
import { type Ground, type Handler, type Shop, useShop } from '../support/shop.js';

const undone = () => new BusinessRejection('UNDONE', 'the test rolls back');

export function describeJoining(ground: Ground): void {
  describe('the operations of a handler', () => {
    const shop = useShop(ground, () => ({ lockWaitMs: 20_000 }));
    describeJoined(shop);
    describeUnawaited(shop);
    describeRefused(shop);
    describeDocuments(shop);
    describeOutside(shop);
  });
}

function describeJoined(shop: Shop): void {
  it('join from hooks, cursors, other databases and the collections of the driver', async () => {
    const { Schema } = shop.ground.mongoose;
    const other = shop.connection.useDb(`${shop.database}_log`).collection('log');
    const schema = new Schema({ n: Number }, { writeConcern: { w: 0 }, read: 'secondary' });
    schema.post('save', () => other.insertOne({ saved: true }));
    const orders = shop.connection.model('Order', schema);
    await orders.init();
    const seen: number[] = [];
    const answer = await shop.try(async () => {
      seen.length = 0;
      await Promise.all([orders.create({ n: 1 }), orders.insertMany([{ n: 2 }, { n: 3 }]), shop.take()]);
      await orders.bulkWrite([{ updateOne: { filter: { n: 3 }, update: { n: 4 } } }]);
      for await (const { n } of orders.find().sort('n').cursor({ batchSize: 1 })) seen.push(n!);
      const [{ sum }] = await orders.aggregate([{ $group: { _id: null, sum: { $sum: '$n' } } }]);
      seen.push(sum, await other.countDocuments(), (await orders.distinct('n')).length, await orders.estimatedDocumentCount());
      throw undone();
    });
    expect([answer.body.code, seen.slice(0, -1)]).toEqual(['UNDONE', [1, 2, 4, 7, 1, 3]]);
    expect([await orders.countDocuments(), await other.countDocuments(), await shop.available()]).toEqual([0, 0, 20]);
  });

  it('follow an explicit session into its transaction', async () => {
    const elsewhere: Handler = async ({ tx }) => {
      await outsideHandler(() => shop.take({ session: tx }));
      throw undone();
    };
    expect([(await shop.try(elsewhere)).body.code, await shop.available()]).toEqual(['UNDONE', 20]);
  });
}

function describeUnawaited(shop: Shop): void {
  const loadAndSave = async () => {
    const item = await shop.stock.findOne().orFail();
    await item.set('available', item.available - 1).save();
  };

  it('lose no update in a burst if the handler has not awaited its read and its save', async () => {
    shop.handlers.try = () => void loadAndSave().catch(() => undefined);
    const answers = await Promise.all(Array.from({ length: 10 }, () => shop.call('try')));
    expect([answers.map(({ status }) => status), await shop.available()]).toEqual([Array(10).fill(204), 10]);
  });

  it('belong to a local transaction that has not awaited them', async () => {
    const work = async () => {
      await outsideHandler(() => shop.failNext('commitTransaction', { errorCode: 8 }));
      void loadAndSave().then(saved, () => undefined);
    };
    const saved = jest.fn();
    await expect(shop.participant.transaction(work, { retry: false })).rejects.toMatchObject({ name: 'CommitFailedError' });
    expect([saved.mock.calls.length, await shop.available()]).toEqual([1, 20]);
  });

  it('may complete a pending try at once', async () => {
    let completed: Promise<string> | undefined;
    const answer = await shop.try((call) => {
      completed = shop.participant.barrier.complete(call.gid, call.branch, loadAndSave);
      return call.pending();
    });
    expect([answer.status, await completed, await shop.available()]).toEqual([202, 'ended', 19]);
  });

  it('are awaited if the handler has not, and refused after its rollback', async () => {
    await shop.try(() => void shop.stock.collection.updateOne({}, { $inc: { available: -1 } }));
    const rolledBack = new Latch();
    let late: Promise<unknown> | undefined;
    await shop.try(() => {
      late = rolledBack.opened.then(() => shop.take());
      throw undone();
    });
    rolledBack.open();
    await expect(late).rejects.toThrow('has been rolled back');
    expect(await shop.available()).toBe(19);
  });
}

function describeRefused(shop: Shop): void {
  const update = { update: 'stock', updates: [{ q: {}, u: { $inc: { available: -1 } } }] };
  const bulk = () => {
    const operations = shop.connection.db!.collection('stock').initializeOrderedBulkOp();
    return operations.find({}).delete().execute();
  };
  const ofSecond = async () => (await outsideHandler(() => shop.connect())).collection('stock').deleteMany({});
  const nested = () => shop.participant.transaction(() => shop.take(), { retry: true });
  const ownSession = async () => {
    const session = await outsideHandler(() => shop.connection.startSession());
    await shop.take({ session }).finally(() => session.endSession());
  };

  it.each<[string, Handler, RegExp]>([
    ['its own transaction', () => shop.connection.transaction(() => shop.take()), /call that one here, because its other callers/],
    ['a transaction of the participant', nested, /all models join the running one\. Move the body .* second method/],
    ['its own session', ownSession, /another connection or session/],
    ['a second connection', ofSecond, /"stock" is written through another connection/],
    ['a raw command', () => shop.connection.db!.command(update), /raw command/],
    ['a legacy bulk write', bulk, /raw command/],
    ['$merge', () => shop.stock.aggregate([{ $set: { available: 0 } }, { $merge: { into: 'stock' } }]), /neither \$out nor \$merge/],
    ['an early commit', ({ tx }) => shop.take().then(() => tx.commitTransaction()), /tx\.commitTransaction\(\) is not allowed/],
  ])('are refused through %s, even if the error is caught', async (_, write, message) => {
    const answer = await shop.try(async (branch) => {
      await (async () => write(branch))().catch(() => undefined);
    });
    expect([answer.status, answer.body.code]).toEqual([409, 'handler_invalid']);
    expect(shop.log.lines.join()).toMatch(message);
    expect(await shop.available()).toBe(20);
  });

  it('neither see nor update what outsideHandler has inserted', async () => {
    let found: unknown;
    await shop.try(async () => {
      await outsideHandler(() => shop.stock.create({ sku: 'coffee', available: 1 }));
      const { matchedCount } = await shop.stock.updateOne({ sku: 'coffee' }, { available: 0 });
      found = [await shop.stock.exists({ sku: 'coffee' }), matchedCount];
    });
    expect(found).toEqual([null, 0]);
  });

  it('may read through a second connection, and write in outsideHandler', async () => {
    const second = (await shop.connect()).collection('stock');
    let found: unknown;
    const answer = await shop.try(async () => {
      found = [await second.countDocuments(), (await second.find().toArray()).length, (await second.indexes()).length];
      await outsideHandler(() => shop.take());
      throw undone();
    });
    expect([answer.body.code, found, await shop.available()]).toEqual(['UNDONE', [1, 1, 2], 19]);
  });
}

function describeDocuments(shop: Shop): void {
  it.each(['save', 'deleteOne', 'bulkSave', 'create'] as const)('cannot %s a document from outside the run', async (method) => {
    const item = await shop.stock.findOne().orFail();
    item.available -= 1;
    const write = async () =>
      void (await (method === 'save' || method === 'deleteOne' ? item[method]() : shop.stock[method as 'bulkSave']([item])));
    await expect(shop.participant.transaction(write, { retry: true })).rejects.toThrow(/Model\.create\(values\) or Model\.updateOne/);
    expect(await shop.available()).toBe(20);
    await shop.participant.transaction(write, { retry: false });
    expect(await shop.available()).toBe(method === 'deleteOne' ? undefined : 19);
  });

  it('leave a document that was loaded with the session usable afterwards', async () => {
    const item = await shop.participant.transaction((session) => shop.stock.findOne().session(session).orFail(), { retry: true });
    await item.set('available', 5).save();
    expect(await shop.available()).toBe(5);
  });
}

function describeOutside(shop: Shop): void {
  it("leave the application's own transactions and change streams alone", async () => {
    const { operationTime } = await shop.connection.db!.command({ hello: 1 });
    const changes = shop.stock.watch([{ $match: { operationType: 'update' } }], { startAtOperationTime: operationTime });
    const changed = once(changes, 'change');
    const failing = shop.connection.transaction((session) => shop.take({ session }).then(() => Promise.reject(new Error('own'))));
    await expect(failing).rejects.toThrow('own');
    await shop.try(async () => void (await shop.take()));
    expect(await changed).toMatchObject([{ updateDescription: { updatedFields: { available: 19 } } }]);
    await changes.close();
    await shop.connection.transaction((session) => shop.take({ session }));
    expect(await shop.available()).toBe(18);
  });

  it('let work that a committed handler has started write by itself', async () => {
    const committed = new Latch();
    let work: Promise<unknown> | undefined;
    await shop.try(() => {
      work = committed.opened.then(() => shop.connection.transaction((session) => shop.take({ session })));
    });
    committed.open();
    await work;
    expect(await shop.available()).toBe(19);
  });
}
