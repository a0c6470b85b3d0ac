/** Each version of Nest in production mode with keys, a named connection, the strict API and the role `readWrite`. */
import { randomUUID } from 'node:crypto';
import { callAt } from '../../libs/participant/test/support/plain-pools.js';
import { KEY } from '../../libs/participant/test/support/running-service.js';
import { itInMatrix } from '../support/databases.js';
import { loadMongoPackage } from '../support/mongodb.js';
import { freePort } from '../support/ports.js';
import { until } from '../support/until.js';
import type * as NestShop from './support/nest-shop.js';
import { describeOnMongo, useGround } from './support/shop.js';

function shopOnNest(major: number): typeof NestShop {
  for (const name of ['@nestjs/common', '@nestjs/core', '@nestjs/mongoose', 'mongoose']) {
    if (major === 12) jest.dontMock(name);
    else jest.doMock(name, () => loadMongoPackage(name, `nest-${major}`));
  }
  jest.resetModules();
  return jest.requireActual('./support/nest-shop.js');
}

describeOnMongo('a Nest service on MongoDB', () => {
  const ground = useGround(9, { hasAccounts: true });
  beforeEach(() => void jest.replaceProperty(process, 'env', { ...process.env, NODE_ENV: 'production' }));
  afterEach(() => jest.restoreAllMocks());

  itInMatrix.each([10, 11])('serves a branch and publishes an event on Nest %i', (major) => expectService(major));
  it('serves a branch and publishes an event on Nest 12', () => expectService(12));

  async function expectService(major: number): Promise<void> {
    const { set } = ground;
    const [database, port] = [`nest_${major}`, await freePort()];
    await set.command({ createUser: 'shop', pwd: 'shop', roles: ['readWrite'] }, undefined, database);
    const [topics, warnings]: [string[], string[]] = [[], []];
    const { app, stock, transactions, outbox } = await shopOnNest(major).startShop({
      url: set.urlOf(database, '', 'shop:shop@'),
      keys: KEY,
      port,
      publish: async ({ topic }) => void topics.push(topic),
      warn(message) {
        const text = JSON.stringify(message);
        // On a busy machine, Nest 10 warns that its own modules are slow.
        if (!text.includes('ms to serialize')) warnings.push(text);
      },
    });
    try {
      await stock.create({ sku: 'tea', available: 5 });
      const call = async (gid: string, op: string, quantity: number) =>
        (await callAt(`http://127.0.0.1:${port}`, { gid, contract: 'inventory.reserve', op, payload: { quantity } })).status;
      const gid = randomUUID();
      expect([await call(gid, 'try', 2), await call(gid, 'try', 2), await call(randomUUID(), 'try', 4)]).toEqual([204, 204, 409]);
      expect(await stock.findOne()).toMatchObject({ available: 3 });
      await transactions.run((tx) => outbox.publish(tx, 'stock.changed', {}, { id: 'first', key: 'tea' }), { retry: true });
      await until('the event is published', () => topics.length > 0);
      expect(warnings).toEqual([]);

      // The strict API has no command that ends a session.
      await set.command({
        configureFailPoint: 'failCommand',
        mode: { times: 2 },
        data: { failCommands: ['commitTransaction'], errorCode: 8 },
      });
      for (const sku of ['cocoa', 'coffee'])
        await expect(transactions.run(() => stock.create({ sku }), { retry: true })).rejects.toThrow('COMMIT failed');
      await until('the refusal is logged', () => warnings.length > 0);
      expect(warnings).toEqual([expect.stringContaining('transactionLifetimeLimitSeconds')]);
    } finally {
      await app.close();
    }
  }
});
