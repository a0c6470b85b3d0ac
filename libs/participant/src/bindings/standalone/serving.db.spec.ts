/** A standalone participant behind each kind of HTTP server. */
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { fastify } from 'fastify';
import { z } from 'zod';
import { describeOn, inMatrix, mariadbFirst, pgbouncer } from '../../../../../test/support/databases.js';
import { answeredBy, callAt, keptLog, openPlainPool, type PlainPool, type Sql, writeEffect } from '../../../test/support/plain-pools.js';
import { type CallWords, KEY, newGid } from '../../../test/support/running-service.js';
import { BusinessRejection, createParticipant, type Participant } from './index.js';

type Express = RequestListener & { use(...parts: unknown[]): void };
const express = createRequire(__filename)('express') as (() => Express) & { json(): unknown };

interface Served {
  readonly base: string;
  readonly send?: (request: Request) => Promise<Response>;
  close(): Promise<unknown>;
}

async function listen(listener: RequestListener): Promise<Served> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return { base: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, close: () => once(server.close(), 'close') };
}

function expressWith(...middleware: unknown[]): Promise<Served> {
  const app = express();
  app.use(...middleware);
  app.use(express.json());
  return listen(app);
}

const servers: Readonly<Record<string, (shop: Pick<Participant, 'listener' | 'fetch'>) => Promise<Served>>> = {
  'node:http': (shop) => listen(shop.listener),
  Express: (shop) => expressWith(shop.listener),
  'Express under a mount path': (shop) => expressWith('/assent', shop.listener),
  async Fastify(shop) {
    const app = fastify().addHook('onRequest', (request, reply, done) => shop.listener(request.raw, reply.raw, done));
    return { base: await app.listen({ port: 0, host: '127.0.0.1' }), close: () => app.close() };
  },
  'fetch under a path prefix': async (shop) => ({ base: 'http://localhost/api/v2', send: shop.fetch, close: async () => undefined }),
};

describeOn([mariadbFirst, inMatrix(pgbouncer)], 'a standalone participant', (server) => {
  const logger = keptLog();
  let plain: PlainPool;
  let shop: Participant<Sql>;

  beforeAll(async () => {
    plain = await openPlainPool(server);
    shop = createParticipant({
      name: 'theatre',
      keys: KEY,
      database: plain.database,
      maxBodyBytes: 1_000,
      logger,
      outbox: { mode: 'development' },
    });
    shop.tcc('seat', {
      payload: z.object({ seat: z.string().default('A1') }),
      async try({ seat }, branch) {
        await writeEffect(branch.tx, branch);
        if (seat === 'taken') throw new BusinessRejection('SEAT_TAKEN', seat);
        return { seat };
      },
      confirm: (_order, branch) => writeEffect(branch.tx, branch),
      cancel: (_order, branch) => writeEffect(branch.tx, branch),
    });
  });
  afterAll(async () => {
    await shop.stop();
    await plain.close();
  });

  describe.each(Object.entries(servers))('behind %s', (_name, serve) => {
    let served: Served;
    const call = (words: CallWords) => callAt(served.base, words, served.send);
    const get = (path: string) => (served.send ?? fetch)(new Request(served.base + path));

    beforeAll(async () => {
      served = await serve(shop);
    });
    afterAll(() => served.close());

    it('runs each operation once, and repeats its result', async () => {
      const gid = newGid();
      for (const attempt of [1, 2]) expect(await call({ gid, op: 'try', attempt })).toMatchObject({ status: 200, body: { seat: 'A1' } });
      for (const attempt of [1, 2]) expect(await call({ gid, op: 'confirm', attempt })).toMatchObject({ status: 204 });
      expect(await plain.effects(gid)).toEqual(['confirm', 'try']);
    });

    it('rolls back a rejected operation, and rejects one that arrives after its rollback', async () => {
      const [rejected, late] = [newGid(), newGid()];
      expect(await call({ gid: rejected, op: 'try', payload: { seat: 'taken' } })).toMatchObject({
        status: 409,
        body: { code: 'SEAT_TAKEN' },
      });
      await call({ gid: late, op: 'cancel' });
      expect(await call({ gid: late, op: 'try' })).toMatchObject({ status: 409, body: { code: 'rolled_back' } });
      expect([await plain.effects(rejected), await plain.effects(late)]).toEqual([[], []]);
    });

    it('checks the signature and the size of a call, and answers 404 to other paths', async () => {
      expect(await call({ gid: newGid(), op: 'try', headers: { 'webhook-signature': undefined } })).toMatchObject({ status: 401 });
      expect(await call({ gid: newGid(), op: 'try', payload: { seat: 'x'.repeat(2_000) } })).toMatchObject({ status: 413 });
      expect((await get('/orders')).status).toBe(404);
    });

    it('admits operators without a key only if it can see that they are on this machine', async () => {
      const expected =
        served.send === undefined ? { status: 200, body: { messages: [] } } : { status: 403, body: { code: 'operator_only' } };
      expect(await answeredBy(await get('/assent/outbox?state=waiting'))).toMatchObject(expected);
    });
  });

  it('says what to do if a parser has consumed the body', async () => {
    const served = await expressWith(express.json(), shop.listener);
    const readFirst = async (request: Request) => request.text().then(() => shop.fetch(request));
    const answers = [
      await callAt(served.base, { gid: newGid(), op: 'try' }),
      await callAt(served.base, { gid: newGid(), op: 'try' }, readFirst),
    ];
    await served.close();
    expect(answers).toMatchObject([{ status: 500 }, { status: 500 }]);
    expect(logger.lines.filter((line) => line.includes('Mount the participant before any body parser'))).toHaveLength(2);
  });
});
