/** The private members of MongoDB's driver and of Mongoose that `databases/mongo/internals.ts` relies on. */
import { clientOf, isConnected, isImplicit } from '../../libs/participant/src/databases/mongo/internals.js';
import { COLLECTION_METHODS } from '../../libs/participant/src/databases/mongo/operations.js';
import { describeOnMongo, mongooseOf, useGround } from './support/shop.js';

describeOnMongo('the internals', () => {
  const ground = useGround(9);

  describe.each([8, 9] as const)('of Mongoose %i and its driver', (major) => {
    it('name the client of a collection and of a database, and show when it is closed', async () => {
      const client = await mongooseOf(major).mongo.MongoClient.connect(ground.set.urlOf('internals'));
      const owners = [client, client.db(), client.db().collection('any')];
      expect(owners.map((owner) => Object.is(clientOf(owner), client))).toEqual([true, true, true]);
      expect(isConnected(clientOf(client))).toBe(true);
      await client.close();
      expect(isConnected(clientOf(client))).toBe(false);
    });

    it('start an implicit session through the client for an operation without one', async () => {
      const client = await mongooseOf(major).mongo.MongoClient.connect(ground.set.urlOf('internals'));
      const startSession = jest.spyOn(client, 'startSession');
      await client.db().dropDatabase();
      await client.db().listCollections().toArray();
      await client.withSession(async () => undefined);
      expect(startSession.mock.calls.map(([options]) => isImplicit(options))).toEqual([true, true, false]);
      await client.close();
    });

    it('have every method that must join', () => {
      const { prototype } = mongooseOf(major).mongo.Collection;
      expect([...COLLECTION_METHODS.keys()].filter((name) => !Object.hasOwn(prototype, name))).toEqual([]);
    });

    it('pass each built and each loaded document to $__buildDoc', () => {
      const own = new (mongooseOf(major).Mongoose)();
      const Item = own.model('Item', new own.Schema({ n: Number }));
      const built = jest.spyOn(Item.prototype, '$__buildDoc');
      const documents = [new Item({ n: 1 }), Item.hydrate({ n: 2 })];
      expect(documents.map((document) => built.mock.contexts.includes(document))).toEqual([true, true]);
    });
  });
});
