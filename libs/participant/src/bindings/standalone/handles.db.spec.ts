/** The handles of a standalone participant. The marked lines must not compile. */
import { TestCoordinator } from '@assent/testing';
import { z } from 'zod';
import { describeOn, postgres } from '../../../../../test/support/databases.js';
import { keptLog, openPlainPool, type PlainPool } from '../../../test/support/plain-pools.js';
import { type AnyContracts, BusinessRejection, type ContractOf, createParticipant, move, placesOf, type SagaContext } from './index.js';

type Order = { packets: number };

const coordinator = new TestCoordinator({}, { handlerTimeoutMs: 60_000 });
const stock = placesOf('stock', { columns: ['available', 'sold'], refuse: 'SOLD_OUT' });
const nothing = () => undefined;
const order = { packets: 2 };

function openShop({ database }: PlainPool, name = 'shop', formerly: string[] = []) {
  const shop = createParticipant({ name, formerly, coordinator, database, places: [stock], logger: keptLog() });
  const take = shop.step('take', {
    action: async ({ packets }: Order) => ({ packets, at: new Date(0) }),
    compensate: (taken) => taken.packets,
  });
  const sell = shop.step('sell', {
    payload: z.object({ sku: z.string().default('tea'), packets: z.string().transform(Number) }),
    moves: { action: ({ sku, packets }) => move(packets, stock.available(sku), stock.sold(sku)) },
  });
  const hold = shop.tcc('hold', { try: ({ packets }: Order, { gid }) => ({ held: packets, gid }), confirm: nothing, cancel: nothing });
  const pack = shop.saga('pack', { payload: z.object({ packets: z.int() }) }, async (given, saga) => (await saga.step(take, given)).at);
  const checkout = shop.saga('checkout', async (given: Order, saga) => {
    const { value } = await saga.race({ packed: (scope) => scope.child(pack, given), late: (scope) => scope.sleep(20_000) });
    await saga.step(sell, { packets: String(given.packets) });
    return { value, detached: (await saga.child(pack, given, { detached: true })).gid };
  });
  const approve = shop.saga(
    'approve',
    { version: 1 },
    async (given: Order, saga: SagaContext<AnyContracts, never, { ok: { by: string } }>) => {
      await saga.step(take, given);
      const { by } = await saga.signal('ok');
      if (by === '') throw new BusinessRejection('ANONYMOUS', 'No name');
      return by;
    },
  );
  const nested = shop.saga('nested', () => pack.run(order));
  // @ts-expect-error a saga is not a step
  const confused = shop.saga('confused', (_, saga) => saga.step(pack, order));
  return { shop, take, sell, hold, pack, checkout, approve, nested, confused };
}

type Shop = ReturnType<typeof openShop>;

export async function mistakes({ take, sell, hold, pack, approve }: Shop, saga: SagaContext<{ 'other.take': ContractOf<Shop['take']> }>) {
  // @ts-expect-error an unknown field
  await saga.step(take, { packets: 1, colour: 'green' });
  // @ts-expect-error the input of the schema counts, not its output
  await saga.step(sell, order);
  // @ts-expect-error a date arrives as a string
  (await saga.step(take, order)).at.getTime();
  // @ts-expect-error a TCC branch is not a step
  await saga.step(hold, order);
  // @ts-expect-error a step is not a saga
  await saga.child(take, order);
  // @ts-expect-error a missing field of a derived contract
  await saga.step('other.take', {});
  // @ts-expect-error a misspelled field
  await pack.run({ packet: 1 });
  // @ts-expect-error an unknown signal
  await approve.signal('g', 'okay', { by: 'ada' });
  // @ts-expect-error a signal without its payload
  await approve.signal('g', 'ok');
}

describeOn(postgres, 'handles', (server) => {
  let pool: PlainPool;
  let opened: Shop;
  beforeAll(async () => {
    pool = await openPlainPool(server, [
      'CREATE TABLE stock (sku text PRIMARY KEY, available int NOT NULL, sold int NOT NULL)',
      "INSERT INTO stock VALUES ('tea', 5, 0)",
    ]);
  });
  beforeEach(() => {
    opened = openShop(pool);
  });
  afterEach(async () => {
    await coordinator.settle();
    await opened.shop.stop();
    await coordinator.reset();
  });
  afterAll(() => pool.close());

  it('stand for steps, movements and children, also in races', async () => {
    const { status, name, result } = await opened.checkout.run(order);
    expect([status, name, result?.value]).toEqual(['committed', 'checkout', new Date(0).toISOString()]);
    expect(await opened.pack.wait(result?.detached ?? '')).toMatchObject({ status: 'committed' });
    expect(await opened.checkout.run({ packets: 4 })).toMatchObject({ status: 'aborted', rejection: { code: 'SOLD_OUT' } });
    expect(await pool.query('SELECT sold FROM stock')).toEqual([{ sold: 2 }]);
  });

  it('stand for names in all builders and in a transaction that the caller drives', async () => {
    const { shop, take, hold, pack } = opened;
    const [{ client }, final] = [shop, { wait: 'final' } as const];
    expect((await client.saga('a').step(take, order, { id: 'one' }).run(final)).results.one?.packets).toBe(2);
    expect((await client.tcc('b').branch(hold, order).run(final)).results[hold.contract]).toMatchObject({ held: 2 });
    expect((await client.message('c').deliver(take, order).run(final)).status).toBe('committed');
    expect((await client.saga('d').code(pack, order).run(final)).result?.slice(0, 4)).toBe('1970');
    expect((await client.globalTransaction('e', () => client.try(hold, order), { commitsOnReturn: true })).value.held).toBe(2);
  });

  it('start, signal and find sagas', async () => {
    const { approve, shop } = opened;
    const { gid, status } = await approve.start(order, { key: 'a' });
    expect([status, await approve.get({ key: 'b' })]).toEqual(['active', null]);
    await approve.signal({ key: 'a' }, 'ok', { by: 'ada' });
    expect(await approve.run(order, { gid, key: 'a' })).toMatchObject({ result: 'ada', resumed: true });
    expect(await shop.client.get({ saga: approve, key: 'a' })).toMatchObject({ gid });
  });

  it('work with the outbox', async () => {
    const { approve, shop } = opened;
    await shop.transaction(async (tx) => {
      await shop.outbox.begin(tx, approve.build(order, { key: 'a', tags: ['customer:eve'] }));
      await shop.outbox.signal(tx, { saga: approve, key: 'a' }, 'ok', { by: 'eve' });
    });
    await coordinator.settle();
    expect(await approve.get({ key: 'a' })).toMatchObject({ result: 'eve', tags: ['customer:eve'] });
  });

  it('let a running saga finish after its participant was renamed', async () => {
    const { gid } = await opened.approve.run(order, { wait: 'suspended' });
    await opened.shop.stop();
    opened = openShop(pool, 'store', ['shop']);
    await opened.approve.signal(gid, 'ok', { by: 'ada' });
    expect((await opened.approve.wait(gid)).result).toBe('ada');
  });

  it('name the cause if they are misused', async () => {
    const { confused, nested, pack } = opened;
    expect((await confused.run({})).rejection?.message).toContain('"shop.pack" is a saga function, but a saga step is needed here');
    expect((await nested.run({})).rejection?.code).toBe('handler_invalid');
    await expect(pack.run(2 as never)).rejects.toThrow('shop.pack: payload must be an object');
    await expect(pack.get({} as never)).rejects.toThrow('by its gid or by { key }');
    await expect(createParticipant({ name: 'a', keys: [] }).saga('b', nothing).run({})).rejects.toThrow('needs the option coordinator');
  });
});
