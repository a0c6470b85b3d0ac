/** What a participant on MongoDB accepts and refuses at its start. */
import { mongoDatabase, type Participant } from 'assent/participant/standalone';
import type { ClientSession } from 'mongoose';
import { requireReplicaSet } from '../../../libs/participant/src/databases/mongo/server.js';
import { refuseSqlFeatures } from '../../../libs/participant/src/service/sql-features.js';
import { type Ground, type Options, useShop } from '../support/shop.js';

const nothing = async () => undefined;

export function describeStart(ground: Ground): void {
  describe('the start', () => {
    const shop = useShop(ground);

    it('takes Mongoose itself, and the Db of the driver', async () => {
      const own = new ground.mongoose.Mongoose();
      await own.connect(ground.set.urlOf(shop.database));
      for (const database of [mongoDatabase(own), mongoDatabase(own.connection.db!)]) {
        const participant = shop.create({ database });
        const work = async () => {
          await own.connection.collection('stock').deleteMany({});
          throw new Error('undone');
        };
        await expect(participant.transaction(work, { retry: false })).rejects.toThrow('undone');
        await participant.stop();
      }
      await own.disconnect();
      expect(await shop.available()).toBe(20);
    });

    it('refuses anything else, and rules out Prisma', () => {
      const mongoose7 = { asPromise: nothing, base: { version: '7.8.0' } };
      for (const source of [
        undefined,
        'mongodb://localhost',
        { $transaction: nothing },
        shop.connection.getClient(),
        shop.stock,
        mongoose7,
      ])
        expect(() => mongoDatabase(source as never)).toThrow('Prisma on MongoDB is not supported');
      expect(() => shop.create({ database: shop.connection as never })).toThrow('set database: mongoDatabase(connection)');
      const serializable = { ...mongoDatabase(shop.connection), isolationLevel: 'SERIALIZABLE' } as const;
      expect(() => shop.create({ database: serializable })).toThrow('MongoDB has no isolation levels');
    });

    it.each([
      [{ msg: 'isdbgrid', maxWireVersion: 25 }, 'does not support a sharded MongoDB cluster'],
      [{ setName: 'rs0', maxWireVersion: 17 }, 'needs MongoDB 7.0 or newer'],
    ])('refuses a server that says %j', (hello, message) =>
      expect(requireReplicaSet({ command: async () => hello })).rejects.toThrow(message),
    );

    it.each<[string, Options, (participant: Participant<ClientSession>) => unknown]>([
      ['The option "grouped" of the branch "g"', {}, (one) => one.step('g', { grouped: true, action: nothing, compensate: nothing })],
      ['The branch "m", which declares movements,', {}, (one) => one.tcc('m', { moves: { try: () => [], confirm: () => [] } } as never)],
      ['The shared total "sold"', {}, (one) => one.sharedTotal('sold', async () => [])],
      ['onMessage()', { outcomes: { nats: null } }, (one) => one.onMessage('order.placed', { consumer: 'points' }, nothing)],
      ['The option "ordered" of the outbox', { outbox: { publish: nothing, ordered: true } }, nothing],
    ])('says that %s needs SQL', async (feature, options, declare) => {
      const participant = shop.create(options);
      declare(participant);
      await expect(participant.start()).rejects.toThrow(`${feature} needs an SQL database`);
    });

    it('says that an XA branch needs SQL', () => {
      const xa = { pattern: 'xa', contract: 'shop.debit' } as never;
      expect(() => refuseSqlFeatures({ database: 'present' } as never, [xa], [])).toThrow(
        'The XA branch "shop.debit" needs an SQL database',
      );
    });

    it('creates its collections and indexes', async () => {
      await shop.create({ outbox: { publish: nothing } }).start();
      const indexes = async (name: string) => (await shop.connection.collection(name).indexes()).length;
      expect(await Promise.all(['branch_barrier', 'outbox_message', 'outbox_used_id'].map(indexes))).toEqual([2, 4, 2]);
    });
  });
}
