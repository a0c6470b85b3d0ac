/**
 * Orders that store their row and their event with `commitWith` are each sent up to three times, to two instances and two nodes. Every
 * process is killed, also around the pivot, the COMMIT and the submit, and responses to all three are cut. With a pending row, each
 * service and both nodes also stay away beyond the deadline.
 */
import { SeededRandom } from '../../../support/random.js';
import { type Findings, unmeasured } from '../findings.js';
import { forEachIndex } from '../load/index.js';
import {
  audit,
  type Checkout,
  type Customer,
  fill,
  type Harm,
  Harms,
  isSettled,
  KILLS,
  type Outage,
  OwnWritesStack,
  send,
  servers,
} from '../own-writes/index.js';
import { type Scenario, whyMissing } from './scenario.js';

const ORDERS = 2_000;
const IN_FLIGHT = 16;
const ORDERS_PER_CUT = 15;
/** A short run has only every fourth kill, because each needs orders that reach its moment. */
const SHORT_KILLS = KILLS.filter((_, index) => index % 4 === 0);
const OUTAGES: readonly Outage[] = [{ away: 'payment' }, { away: 'order' }, { away: 'coordinator' }, { away: 'inventory' }];
/** How many requests a customer sends at once, in each turn. */
const TURNS = [[1], [1, 1], [2], [1, 1, 1], [1, 2], [2, 1], [3]];
const PAYERS = ['ada', 'bob', 'cy', 'dee', 'fay', 'gus', 'hal'];

/** Eve cannot pay, and the coffee sells out. */
function holdingsFor(orders: number) {
  const cents = { ...Object.fromEntries(PAYERS.map((name) => [name, 100_000_000])), eve: 0 };
  return { units: { tea: orders * 3, cocoa: orders * 3, coffee: Math.round(orders / 3) }, cents };
}

/** With a pending row, such an order is refused by its own `commitWith`, after all tries have succeeded. */
const hasLostCart = (index: number) => index % 11 === 10;

function customersOf(count: number, checkout: Checkout): Customer[] {
  const random = new SeededRandom(17);
  return Array.from({ length: count }, (_, index) => {
    const cart = { sku: random.pick(['tea', 'cocoa', 'coffee']), quantity: 1 + random.below(3), cents: 1_000 + index };
    const order = { id: `order-${index}`, account: random.pick([...PAYERS, 'eve']), ...cart };
    const reasons = [
      ...(order.sku === 'coffee' ? ['sold out'] : []),
      ...(order.account === 'eve' ? ['cannot pay'] : []),
      ...(checkout === 'pending-row' && hasLostCart(index) ? ['cart is gone'] : []),
    ];
    return { order, reason: reasons.length === 0 ? undefined : new RegExp(reasons.join('|')), answers: [] };
  });
}

async function fillCarts(stack: OwnWritesStack, customers: readonly Customer[]): Promise<void> {
  const ids = customers.filter((_, index) => !hasLostCart(index)).map(({ order }) => order.id);
  await stack.query('order', `INSERT INTO cart VALUES ${ids.map(() => '(?)').join()}`, ids);
}

async function shop(stack: OwnWritesStack, customers: readonly Customer[], kills: readonly Harm[]): Promise<Harms> {
  const harms = new Harms(stack);
  const perKill = Math.floor(customers.length / (kills.length + 1));
  let planning = Promise.resolve();
  let requests = 0;
  await forEachIndex(customers.length, Math.min(IN_FLIGHT, Math.ceil(perKill / 3)), async (index) => {
    const kill = kills[index / perKill - 1];
    if (kill !== undefined) planning = planning.then(() => harms.plan(kill));
    await planning;
    if (index % ORDERS_PER_CUT === 0) harms.cutResponse(stack.moments[(index / ORDERS_PER_CUT) % stack.moments.length]!);
    for (const length of TURNS[index % TURNS.length]!) {
      const turn = await Promise.all(Array.from({ length }, () => send(stack.processes.order[requests++ % 2]!, customers[index]!)));
      // Otherwise, one outage would use up all orders.
      if (!turn.some(isSettled)) await harms.recovery;
    }
  });
  stack.tripwires.traps.clear();
  await harms.recovery;
  return harms;
}

export async function runIn(
  stack: OwnWritesStack,
  scale: number,
  kills: readonly Harm[] = scale < 1 ? SHORT_KILLS : KILLS,
): Promise<Findings> {
  const orders = Math.round(ORDERS * scale);
  const customers = customersOf(orders, stack.checkout);
  await stack.start();
  await fill(stack, holdingsFor(orders));
  await fillCarts(stack, customers);
  const outages = stack.checkout === 'pending-row' ? OUTAGES : [];
  const startedAtMs = performance.now();
  const { counts, violations } = await shop(stack, customers, [...outages, ...kills]);
  const seconds = Math.round((performance.now() - startedAtMs) / 1_000);
  const crashes = Object.values(stack.processes).flatMap((pair) => pair.flatMap(({ end }) => end ?? []));
  const repeats = customers.flatMap(({ answers }) => answers).length - orders;
  const refusals = { refused: customers.filter(({ answers }) => answers.some(({ kind }) => kind === 'refused')).length };
  return {
    audit: await audit(stack, holdingsFor(orders), customers, [...violations, ...crashes]),
    figures: { ...unmeasured, orders, seconds, underFault: orders, harms: counts, repeats, refusals },
  };
}

function scenarioOn(server: keyof typeof servers, checkout: Checkout): Pick<Scenario, 'unable' | 'run'> {
  const { needs, start } = servers[server];
  return {
    unable: () => whyMissing(...needs),
    async run(scale) {
      const stack = new OwnWritesStack(await start(), checkout);
      return runIn(stack, scale).finally(() => stack.stop());
    },
  };
}

export const ownWritesScenarios: readonly Scenario[] = [
  ...(['mysql', 'postgres', 'galera'] as const).map((server) => ({
    name: `own-writes-${server}`,
    title: `Repeated orders use commitWith on ${servers[server].title}, while processes are killed and responses are cut around the COMMIT`,
    ...scenarioOn(server, 'placed-row'),
  })),
  ...(['mysql', 'postgres'] as const).map((server) => ({
    name: `pending-rows-${server}`,
    title: `Orders with a pending row and two events run on ${servers[server].title}, while processes are killed or stay away beyond the deadline`,
    ...scenarioOn(server, 'pending-row'),
  })),
];
