/**
 * Runs rerun jobs on generated orders, with shared keys, locks, repetitions, children and steps without a compensation. The oracle is the
 * promise of docs/operations/repairs.md#run-aborted-sagas-again, checked against what the shop has received.
 */

import { coordinatorServer, describeOn, inMatrix, itAgainInMatrix, itInMatrix, runsAllDatabases } from '../support/databases.js';
import { SeededRandom } from '../support/random.js';
import { BrokenShop, type Order, type Report, type Start } from './support/broken-shop.js';
import { coordinatorSqlite, groundOn } from './support/databases.js';

const CUSTOMERS = Number(process.env.RERUN_CUSTOMERS ?? (runsAllDatabases ? 50 : 6));
const SEED = Number(process.env.RERUN_SEED ?? 1);
const ORDERS_PER_CUSTOMER = runsAllDatabases ? 10 : 6;
const LASTING_STEPS = { mail: 'step:mail', voucher: 'step:shop.gift/voucher' };

type Placed = Start & { readonly gid: string; readonly order: Order };

/** One customer's sagas in their order of arrival, which differs from the order of their gids. */
function sagasOf(name: string, customer: number, random: SeededRandom): readonly Placed[] {
  const pick = <Item>(items: readonly Item[]) => items[Math.floor(random.fraction() * items.length)]!;
  const account = `${name}-${customer}`;
  const lock = [undefined, { name: account, ifHeld: 'wait' }, { name: account, ifHeld: 'reject' }][customer % 3];
  return Array.from({ length: ORDERS_PER_CUSTOMER }, (_, place) => {
    const id = `${account}-${place}`;
    const order = { id, first: pick([undefined, undefined, 'mail', 'gift'] as const), isSpared: random.fraction() < 0.1 };
    const key = customer % 2 === 0 ? account : pick([id, undefined]);
    const attempts = key === undefined || order.isSpared ? 1 : pick([1, 1, 1, 2]);
    return Array.from({ length: attempts }, (_none, attempt) => ({ name, gid: `${pick([...'abc'])}-${id}-${attempt}`, key, lock, order }));
  }).flat();
}

/** The broken promises of one job. `paidBefore` are the orders that had taken effect before it. */
function violationsOf(shop: BrokenShop, sagas: readonly Placed[], paidBefore: readonly string[], accept: readonly string[], job: Report) {
  const paid = shop.effectsOf('pay');
  const all = [...paidBefore, ...paid];
  // The coordinator shares this thread, and would lose its lease during a slow search.
  const orderIds = new Map(sagas.map(({ gid, order }) => [gid, order.id]));
  const itemsOf = (id: string) => job.items.filter(({ gid }) => orderIds.get(gid) === id);
  const isListed = (id: string) => itemsOf(id).some(({ state, detail }) => state === 'failed' && detail?.includes('accept'));
  const ids = [...new Set(sagas.map(({ order }) => order.id))];
  const locks = new Map(sagas.map(({ order, lock }) => [order.id, lock?.name]));
  const follows = (id: string, others: readonly string[]) =>
    locks.get(id) !== undefined && others.some((other) => locks.get(other) === locks.get(id) && ids.indexOf(other) > ids.indexOf(id));
  const violations = {
    twice: all.filter((id, at) => all.indexOf(id) < at),
    lost: ids.filter((id) => !all.includes(id) && !isListed(id)),
    miscounted: ids.filter((id) => itemsOf(id).filter(({ state }) => state === 'done').length !== Number(paid.includes(id))),
    backwards: paid.filter((id, at) => follows(id, paid.slice(0, at))),
    overwritten: accept.includes('lock') ? [] : paid.filter((id) => follows(id, paidBefore)),
    repeated: Object.entries(LASTING_STEPS).flatMap(([step, doubt]) => (accept.includes(doubt) ? [] : shop.effectsOf(step))),
  };
  return Object.entries(violations).flatMap(([kind, orders]) => (orders.length === 0 ? [] : `${kind}: ${orders.length}, as ${orders[0]}`));
}

describeOn([coordinatorSqlite, inMatrix(coordinatorServer)], 'After a bad deployment', (dbms) => {
  const ground = groundOn(dbms);
  let shop: BrokenShop;
  beforeAll(async () => {
    shop = await BrokenShop.start(ground());
  });
  afterAll(() => shop.stop());

  async function keepsPromises(name: string, accepted: readonly string[]): Promise<void> {
    const random = new SeededRandom(SEED * 100 + name.length);
    const customers = Array.from({ length: CUSTOMERS }, (_, customer) => sagasOf(name, customer, random));
    shop.isBroken = true;
    shop.service.calls.length = 0;
    const placing = customers.map(async (sagas) => {
      for (const { order, ...start } of sagas) await shop.place(order, start);
    });
    await Promise.all(placing);
    shop.isBroken = false;
    const paid = [...shop.effectsOf('pay')];
    for (const accept of [accepted, ['key', 'lock', ...Object.values(LASTING_STEPS)]]) {
      shop.service.calls.length = 0;
      const job = await shop.rerun(name, accept);
      expect(violationsOf(shop, customers.flat(), paid, accept, job)).toEqual([]);
      expect(job.state).toBe('finished');
      paid.push(...shop.effectsOf('pay'));
    }
    expect(paid).toHaveLength(CUSTOMERS * ORDERS_PER_CUSTOMER);
  }

  const title = 'a job that accepts %s runs each order once or lists it, and a second job finishes the rest';
  // Each doubt is accepted by one of the other two jobs and refused by the other.
  itInMatrix.each<[string, string[]]>([['nothing', []]])(title, keepsPromises, 600_000);
  itAgainInMatrix.each<[string, string[]]>([
    ['keys', ['key', 'step:mail']],
    ['locks', ['lock', 'step:shop.gift/voucher']],
  ])(title, keepsPromises, 600_000);
});
