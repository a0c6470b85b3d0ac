/** Sagas that reserve with `saga.try` at the shop's inventory and payment services, judged by the books of those services. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { childGidOf } from '@assent/protocol';
import { checkTotals, describeEffects, isExactly, readEffects } from '../audit/index.js';
import { campaignShop } from '../campaign/index.js';
import { type Findings, unmeasured } from '../findings.js';
import { forEachIndex, market, orderBy, RepeatingClient, seed } from '../load/index.js';
import { CHILD, type Purchase, SHIPMENTS, type Shipment } from '../reservations/purchase.js';
import { Reconciliation, ServiceProcess, ShopStack } from '../stack/index.js';
import { databaseOf, killAndStart, type Victim } from './kill-at-random.js';
import { type Scenario, whyNoServer } from './scenario.js';

const PURCHASES = 4_000;
const IN_FLIGHT = 32;
/** How often each process is killed. */
const ROUNDS = 4;
const MAX_VIOLATIONS = 10;
const CUSTOMERS = ['approves', 'approves', 'declines', 'approves', 'approves', 'forgets', 'approves'] as const;
const ENDS = { approves: 'committed', declines: 'DECLINED', forgets: 'EXPIRED' } as const;

const gidOf = (index: number) => `purchase-${index}`;

function purchaseOf(index: number): Purchase {
  const { account, lines } = orderBy('tcc', index, market);
  const customer = CUSTOMERS[index % CUSTOMERS.length]!;
  return { account, lines, customer, amount: 1_000 + index, stockBy: index % 2 === 0 ? 'saga' : 'child' };
}

/** It takes the name and the port of the shop's order service. */
function orderServiceOf({ home, order, coordinator, mariadb }: ShopStack): ServiceProcess {
  const env = { PORT: String(order.port), COORDINATOR_URL: coordinator.baseUrl, SERVER_URL: mariadb.url };
  const entry = 'test/faults/src/reservations/main.js';
  return new ServiceProcess({ app: 'reservations', label: 'reservations', home, env, entry, baseUrl: order.baseUrl, readyPath: '/ready' });
}

/** Returns `committed` or the code of the abort for each purchase. The kills are spread over the purchases, so even a short run has all. */
async function buy(stack: ShopStack, order: ServiceProcess, scale: number) {
  const victims: readonly Victim[] = [
    ['coordinator killed', () => killAndStart(stack.coordinator)],
    ['participant killed', () => killAndStart(stack.inventory)],
    ['order service killed', () => killAndStart(order)],
    ['participant killed', () => killAndStart(stack.payment)],
    databaseOf(stack),
  ];
  const count = Math.round(PURCHASES * scale);
  const perKill = Math.ceil(count / (victims.length * Math.ceil(ROUNDS * scale) + 1));
  const client = new RepeatingClient();
  const ends: string[] = [];
  const harms: Record<string, number> = {};
  let killing = Promise.resolve();
  await forEachIndex(count, IN_FLIGHT, async (index) => {
    if (index > 0 && index % perKill === 0) {
      const [kind, kill] = victims[(index / perKill - 1) % victims.length]!;
      harms[kind] = (harms[kind] ?? 0) + 1;
      killing = killing.then(kill);
      await killing;
    }
    const { status, body } = await client.post(`${order.baseUrl}/purchases/${gidOf(index)}`, gidOf(index), purchaseOf(index));
    ends[index] = status === 409 ? String(body.code) : 'committed';
  }).finally(() => client.close());
  return { ends, harms, repeats: client.repeats, refusals: client.refusals };
}

/** Each reservation must be confirmed or cancelled once and in full, as its customer was told. */
async function checkReservations(stack: ShopStack, ends: readonly string[]): Promise<string[]> {
  const { stock, money } = await readEffects(stack);
  return ends.flatMap((end, index) => {
    const gid = gidOf(index);
    const { lines, amount, customer, stockBy } = purchaseOf(index);
    if (![ENDS[customer], 'OUT_OF_STOCK', 'INSUFFICIENT_FUNDS'].includes(end)) return `${gid} is ${end}, although its customer ${customer}`;
    const units = lines.reduce((sum, { quantity }) => sum + quantity, 0);
    const stockGid = stockBy === 'child' ? childGidOf(gid, CHILD) : gid;
    const ops = end === 'committed' ? 'try confirm' : 'try cancel';
    const books = [
      { service: 'inventory', effects: stock.get(stockGid), size: units, hasReserved: end !== 'OUT_OF_STOCK' },
      { service: 'payment', effects: money.get(gid), size: amount, hasReserved: end === ENDS[customer] },
    ];
    return books.flatMap(({ service, effects = new Map<string, number>(), size, hasReserved }) => {
      const isRight = hasReserved ? isExactly(effects, ops, size) : effects.size === 0;
      return isRight ? [] : `${gid} is ${end}, but the ${service} did ${describeEffects(effects)}`;
    });
  });
}

function checkShipments({ home }: ShopStack, ends: readonly string[]): string[] {
  const lines = readFileSync(join(home, SHIPMENTS), 'utf8').trim().split('\n');
  const shipments = lines.map((line) => JSON.parse(line) as Shipment);
  const shipped = new Set(shipments.map(({ gid }) => gid));
  const early = shipments.filter(({ confirms }) => confirms !== 2);
  const unshipped = [...ends.keys()].filter((index) => ends[index] === 'committed' && !shipped.has(gidOf(index)));
  return [
    ...early.map(({ gid, confirms }) => `${gid} was shipped after ${confirms} of its 2 confirms`),
    ...unshipped.map((index) => `${gidOf(index)} is committed, but was not shipped`),
  ];
}

async function reconcile(stack: ShopStack): Promise<string[]> {
  const reconciliation = new Reconciliation(stack);
  for (const participant of ['inventory', 'payment']) await reconciliation.run(participant);
  return (await reconciliation.openFindings()).map((finding) => `reconciliation reports ${JSON.stringify(finding)}`);
}

async function run(scale: number): Promise<Findings> {
  const stack = await ShopStack.start({ dialect: 'mariadb', coordinatorEnv: campaignShop.coordinatorEnv });
  const order = orderServiceOf(stack);
  try {
    const holdings = await seed(stack, market);
    await stack.order.killHard();
    await order.start();
    const startedAtMs = performance.now();
    const { ends, ...figures } = await buy(stack, order, scale);
    const seconds = Math.round((performance.now() - startedAtMs) / 1_000);
    const violations = [
      ...(await checkTotals(stack, holdings)),
      ...(await checkReservations(stack, ends)),
      ...checkShipments(stack, ends),
      ...(await reconcile(stack)),
    ].slice(0, MAX_VIOLATIONS);
    const committed = ends.filter((end) => end === 'committed').length;
    // Every customer has waited for the end of the saga, so none is parked or still converging.
    return {
      audit: { violations, committed, aborted: ends.length - committed, parked: 0, convergedAfterMs: 0 },
      figures: { ...unmeasured, ...figures, orders: ends.length, underFault: ends.length, seconds },
    };
  } finally {
    await order.killHard();
    await stack.stop();
  }
}

export const reservations: Scenario = {
  name: 'reservations',
  title: 'Sagas reserve stock and money with saga.try and wait for their customers, while all processes are killed in turn',
  unable: whyNoServer,
  run,
};
