/** What a standalone participant does on the pools of `pg` and `mysql2`. */

import { Registry } from 'prom-client';
import { z } from 'zod';
import { describeOn, storeServers } from '../../../../../test/support/databases.js';
import { Latch } from '../../../test/support/latch.js';
import { callAt, keptLog, openPlainPool, type PlainPool, type Sql, writeEffect } from '../../../test/support/plain-pools.js';
import { type CallWords, KEY, newGid } from '../../../test/support/running-service.js';
import { BusinessRejection, createParticipant, move, type Participant, placesOf, type StandaloneOptions } from './index.js';

const stock = placesOf('stock', {
  columns: ['available', 'sold'],
  refuse: 'OUT_OF_STOCK',
  version: 'version',
  updatedAt: 'changed_at',
  deletedAt: 'gone_at',
});
const wallets = placesOf('wallet', { columns: ['balance', 'points'], refuse: 'NO_FUNDS' });
const Line = z.object({ sku: z.string(), n: z.number() });

describeOn(storeServers, 'a standalone participant', (server) => {
  const time = server.type === 'postgres' ? 'TIMESTAMP(3)' : 'DATETIME(3)';
  const recorded: object[] = [];
  const logger = keptLog();
  let plain: PlainPool;
  let shop: Participant<Sql>;
  let lendings = 0;
  let gid: string;

  const create = (options: Partial<StandaloneOptions<Sql>> = {}) =>
    createParticipant({ name: 'shop', keys: KEY, database: plain.database, logger, ...options });
  const call = (contract: string, op: string, payload: object = {}, more: Partial<CallWords> = {}, on = shop) =>
    callAt('http://localhost', { gid, contract: `shop.${contract}`, op, payload, ...more }, on.fetch);
  const addStock = (available: number) =>
    plain.query(`INSERT INTO stock (sku, available, sold, version) VALUES ('${gid}', ${available}, 0, 0)`);
  const stockNow = async () => (await plain.query(`SELECT available, sold, version FROM stock WHERE sku = '${gid}'`))[0];

  function declareBranches(): void {
    shop.step('take', { payload: Line, moves: { action: ({ sku, n }) => move(n, stock.available(sku), stock.sold(sku)) } });
    shop.tcc('earn', {
      moves: {
        try: () => [
          move('1.5', null, wallets.balance({ bank: 1, owner: 'ada' })),
          move(2, null, wallets.points({ bank: 1, owner: 'ada' })),
        ],
      },
    });
    shop.onMovement(wallets, async (movements, tx) => {
      recorded.push(...movements.flatMap(({ changes }) => changes));
      for (const movement of movements) await writeEffect(tx, movement);
    });
    shop.step('try-both', {
      compensate: 'none',
      async action(_payload, branch) {
        const moves = [move(1, stock.available(branch.gid)), move(1_000, wallets.balance({ bank: 1, owner: 'ada' }))];
        const code = await shop.move(branch, moves).catch((error: BusinessRejection) => error.code);
        await writeEffect(branch.tx, branch);
        return { code };
      },
    });
    shop.step('ship', { action: (_payload, branch) => branch.pending(), pivot: true });
    shop.step('stray', { action: (_payload, branch) => writeEffect(plain.pool, branch), compensate: 'none' });
  }

  beforeAll(async () => {
    plain = await openPlainPool(server, [
      `CREATE TABLE stock (sku VARCHAR(40) PRIMARY KEY, available INT NOT NULL, sold INT NOT NULL, version INT NOT NULL, changed_at ${time}, gone_at ${time})`,
      'CREATE TABLE wallet (bank INT, owner VARCHAR(20), balance DECIMAL(12, 2) NOT NULL, points BIGINT NOT NULL, PRIMARY KEY (bank, owner))',
      "INSERT INTO wallet VALUES (1, 'ada', 0, 0)",
    ]);
    const transaction: PlainPool['database']['transaction'] = (work) => {
      lendings += 1;
      return plain.database.transaction(work);
    };
    shop = create({ database: { ...plain.database, transaction }, places: [stock, wallets] });
    declareBranches();
    shop.saga('checkout', { payload: z.object({ writes: z.enum(['no', 'itself', 'inline']) }) }, async ({ writes }, saga) => {
      await plain.pool.query('SELECT 1');
      if (writes === 'itself') await writeEffect(plain.pool, { gid: saga.gid, op: 'itself' });
      if (writes === 'inline')
        await saga.run('note', () => shop.transaction((tx) => writeEffect(tx, { gid: saga.gid, op: 'inline' })), { undo: 'none' });
      await saga.step('shop.take', { sku: 'tea', n: 1 });
    });
    shop.invariant('ada has a wallet', async ({ tx }) => tx.query('SELECT 1 FROM wallet').then(() => [{ name: 'ada', difference: 1 }]));
    shop.sharedTotal('effects', { part: true }, async ({ tx, counted }) =>
      tx.query(`SELECT 1 FROM branch_barrier WHERE ${counted}`).then(() => [{ name: 'all', total: 2 }]),
    );
    await shop.start();
  });
  afterAll(async () => {
    await shop.stop();
    await plain.close();
  });
  beforeEach(() => {
    gid = newGid();
  });

  it('sells no more than it has to concurrent calls, without opening a transaction of the client', async () => {
    await addStock(7);
    const before = lendings;
    const answers = await Promise.all(Array.from({ length: 10 }, () => call('take', 'action', { sku: gid, n: 1 }, { gid: newGid() })));
    expect(answers.filter(({ body }) => body.code === 'OUT_OF_STOCK')).toHaveLength(3);
    expect(await stockNow()).toMatchObject({ available: 0, sold: 7 });
    expect(lendings).toBe(before);
  });

  it('reverses a movement, counts versions, sets the time of the update, and does not find deleted rows', async () => {
    await addStock(5);
    await call('take', 'action', { sku: gid, n: 2 });
    await plain.query(`UPDATE stock SET gone_at = changed_at WHERE sku = '${gid}'`);
    await call('take', 'compensate', { sku: gid, n: 2 });
    expect(await stockNow()).toEqual({ available: 5, sold: 0, version: 2 });
    expect((await call('take', 'action', { sku: gid, n: 1 }, { gid: newGid() })).body.message).toBe(`there is no stock ${gid}`);
  });

  it('gives recorders the columns of a composite key, BIGINT as bigint and DECIMAL as text', async () => {
    expect((await call('earn', 'try')).status).toBe(204);
    expect(recorded).toEqual([{ bank: 1, owner: 'ada', balance: '1.50', points: 2n }]);
    expect(await plain.effects(gid)).toEqual(['try']);
  });

  it('undoes all moves of a handler that catches their rejection', async () => {
    await addStock(5);
    expect((await call('try-both', 'action')).body).toEqual({ code: 'NO_FUNDS' });
    expect([await stockNow(), await plain.effects(gid)]).toEqual([{ available: 5, sold: 0, version: 0 }, ['action']]);
  });

  it('completes pending work', async () => {
    expect((await call('ship', 'action')).status).toBe(202);
    await shop.barrier.complete(gid, 'b', (tx) => writeEffect(tx, { gid, op: 'shipped' }).then(() => ({ parcel: 7 })));
    expect([(await call('ship', 'action')).body, await plain.effects(gid)]).toEqual([{ parcel: 7 }, ['shipped']]);
    expect((await call('ship', 'compensate')).body.code).toBe('pivot_not_undone');
  });

  it('answers a check-back by whether the local transaction has committed', async () => {
    await shop.transaction((tx) => shop.barrier.vouch(tx, gid));
    expect((await call('check', 'check', {}, { branch: '_initiator' })).status).toBe(204);
    expect((await call('check', 'check', {}, { branch: '_initiator', gid: newGid() })).body.code).toBe('message_not_sent');
  });

  it('rejects a write through the global client, and names tx', async () => {
    expect((await call('stray', 'action')).body).toMatchObject({ code: 'handler_invalid', message: expect.stringContaining('`tx`') });
    expect(await plain.effects(gid)).toEqual([]);
  });

  it('logs that a charge would stay if it rejects an action for a mistake', async () => {
    await call('stray', 'action');
    expect(logger.lines.join('\n')).toMatch(/shop\.stray action rejected: .*[^.]\. No cancel or compensation follows.*payments\.md/);
  });

  it('accepts only a handle that it has lent, and only while its transaction is open', async () => {
    const foreign = { code: 'no_local_transaction', message: expect.stringContaining('transaction()') };
    const cause = { gid, branch: 'b', contract: 'shop.restock', op: 'restock' };
    await expect(shop.barrier.vouch(plain.pool, gid)).rejects.toMatchObject(foreign);
    await expect(shop.move({ ...cause, tx: plain.pool }, move(1, null, stock.sold('tea')))).rejects.toMatchObject(foreign);
    const late = await shop.transaction(async (tx) => ({ tx }));
    await expect(shop.barrier.vouch(late.tx, gid)).rejects.toThrow('has already ended');
  });

  it('lets a saga function read, and only its inline steps write', async () => {
    const next = (writes: string) => call('checkout', 'next', { payload: { writes }, steps: {} }, { branch: '_initiator' });
    expect(await next('no')).toMatchObject({ status: 202, body: { steps: { 'shop.take': { payload: { sku: 'tea' } } } } });
    expect((await next('itself')).body.code).toBe('handler_invalid');
    expect((await call('checkout', 'run', { payload: { writes: 'inline' }, steps: {}, journal: [] }, { branch: 'note' })).status).toBe(204);
    expect(await plain.effects(gid)).toEqual(['inline']);
  });

  it('answers reconciliation', async () => {
    await call('try-both', 'compensate');
    expect((await call('reconcile', 'check', { branches: [{ gid, branch: 'b' }] })).body).toEqual({ states: ['rolled_back'] });
    expect((await call('reconcile', 'invariants')).body).toMatchObject({ violations: [{ name: 'ada' }], partialTotals: ['effects'] });
    const totals = await call('reconcile', 'totals', { total: 'effects', fromMs: 0, toMs: 1, unfinished: [] });
    expect(totals.body).toEqual({ totals: [{ name: 'all', total: 2 }] });
  });

  it('adds its metrics to a registry', async () => {
    const registry = new Registry();
    await shop.registerMetrics(registry);
    await call('take', 'action', { sku: gid, n: 1 });
    expect(await registry.metrics()).toContain('assent_service_group_calls_count{service="shop"} 1');
  });

  it('fails to start with a wrong name in placesOf, or with a recorder for places that it does not have', async () => {
    const start = (table: string, column: string) => create({ places: [placesOf(table, { columns: [column], refuse: 'SHORT' })] }).start();
    await expect(start('stocks', 'sold')).rejects.toThrow('placesOf(stocks): the table stocks does not exist');
    await expect(start('stock', 'gone')).rejects.toThrow('placesOf(stock): the table has no column gone');
    await expect(start('effect', 'op')).rejects.toThrow('placesOf(effect): the table has no primary key');
    const other = create();
    other.onMovement(stock, async () => undefined);
    await expect(other.start()).rejects.toThrow('placesOf(stock) is missing in the option "places"');
  });

  it('names the command that creates a missing table, and continues its start with the next call', async () => {
    const other = create({ outbox: {} });
    other.step('greet', { action: () => 'hello', compensate: 'none' });
    await plain.query('DELETE FROM outbox_relay');
    await plain.query('ALTER TABLE outbox_message RENAME TO away');
    expect((await call('greet', 'action', {}, {}, other)).status).toBe(500);
    expect(logger.lines.at(-1)).toContain(`npx assent schema ${server.type === 'postgres' ? 'postgres' : 'mysql'}`);
    await plain.query('ALTER TABLE away RENAME TO outbox_message');
    expect((await call('greet', 'action', {}, {}, other)).body).toBe('hello');
    await other.stop();
    expect(await plain.query('SELECT name FROM outbox_relay')).toEqual([{ name: 'events' }]);
  });

  it('waits for running handlers when it stops, and then answers 503', async () => {
    const [entered, finish] = [new Latch(), new Latch()];
    const other = create();
    other.step('slow', {
      compensate: 'none',
      async action(_payload, branch) {
        entered.open();
        await finish.opened;
        await writeEffect(branch.tx, branch);
      },
    });
    const running = call('slow', 'action', {}, {}, other);
    await entered.opened;
    const stopped = other.stop().then(() => plain.effects(gid));
    expect((await call('slow', 'action', {}, { gid: newGid() }, other)).status).toBe(503);
    finish.open();
    expect([(await running).status, await stopped]).toEqual([204, ['action']]);
  });

  if (server.type !== 'postgres')
    it('fails to start if the ids of the outbox ignore case', async () => {
      await plain.query('ALTER TABLE outbox_message MODIFY id VARCHAR(64) CHARACTER SET ascii COLLATE ascii_general_ci NOT NULL');
      const other = create({ outbox: {} });
      await expect(other.start()).rejects.toThrow('The column outbox_message.id ignores case');
      await other.stop();
    });
});
