/** Orders that share requests and commits, while responses are cut and processes are killed. They are judged by the services' books. */
import { freePort } from '../../../support/ports.js';
import { seededRandom } from '../../../support/random.js';
import { endsWithCommit, startTcpProxy, type TcpProxy } from '../../../support/tcp-proxy.js';
import { until } from '../../../support/until.js';
import { checkTotals, describeEffects, isExactly, readEffects } from '../audit/index.js';
import { campaignShop } from '../campaign/index.js';
import { type Findings, unmeasured } from '../findings.js';
import { type Purchase, TABLES } from '../grouped/purchase.js';
import { forEachIndex, market, orderBy, RepeatingClient, seed } from '../load/index.js';
import { CuttingProxy, Reconciliation, ServiceProcess, ShopStack } from '../stack/index.js';
import { databaseOf, killAndStart, type Victim } from './kill-at-random.js';
import { type Scenario, whyNoServer } from './scenario.js';

const PURCHASES = 4_000;
const IN_FLIGHT = 48;
/** How often each process is killed. */
const ROUNDS = 4;
const STREAMS_PER_CUT = 6;
const PURCHASES_PER_LOST_COMMIT = 50;
const MAX_VIOLATIONS = 10;
const OPS = { tcc: { done: 'try confirm', undone: 'try cancel' }, saga: { done: 'action', undone: 'action compensate' } };
const OPEN = "SELECT gid FROM global_transaction WHERE status IN ('active', 'committing', 'aborting') LIMIT 1";

function purchaseOf(index: number): Purchase {
  const { account, lines } = orderBy('tcc', index, market);
  const amount = 1_000 + index;
  return { id: `purchase-${index}`, pattern: index % 3 === 0 ? 'saga' : 'tcc', account, lines, amount, isBanned: index % 23 === 22 };
}

/** Replaces the shop's order service, with a proxy on each of its three links. */
async function replaceOrderService(stack: ShopStack) {
  await stack.order.killHard();
  for (const statement of TABLES) await stack.read('order', statement);
  const port = await freePort();
  const requests = new CuttingProxy(stack.coordinator.port, STREAMS_PER_CUT, seededRandom(1));
  const calls = new CuttingProxy(port, STREAMS_PER_CUT, seededRandom(2));
  await calls.listen(stack.order.port);
  const databaseUrl = new URL(`${stack.mariadb.url}/assent_order`);
  const database = await startTcpProxy(Number(databaseUrl.port));
  databaseUrl.port = String(database.port);
  const order = new ServiceProcess({
    app: 'grouped',
    label: 'grouped',
    home: stack.home,
    env: { PORT: String(port), COORDINATOR_URL: await requests.listen(), DATABASE_URL: databaseUrl.href },
    entry: 'test/faults/src/grouped/main.js',
    baseUrl: `http://127.0.0.1:${port}`,
    readyPath: '/ready',
  });
  return { order, requests, calls, database };
}

/** Returns `committed` or the code of the refusal for each purchase. */
async function buy(stack: ShopStack, order: ServiceProcess, database: TcpProxy, scale: number) {
  const victims: readonly Victim[] = [
    ['order service killed', () => killAndStart(order)],
    ['participant killed', () => killAndStart(stack.inventory)],
    ['coordinator killed', () => killAndStart(stack.coordinator)],
    databaseOf(stack),
  ];
  const count = Math.round(PURCHASES * scale);
  const perKill = Math.ceil(count / (victims.length * Math.ceil(ROUNDS * scale) + 1));
  const client = new RepeatingClient();
  const ends: string[] = [];
  const harms: Record<string, number> = {};
  let killing = Promise.resolve();
  await forEachIndex(count, IN_FLIGHT, async (index) => {
    if (index % PURCHASES_PER_LOST_COMMIT === 0) database.loseAcknowledgements(1, endsWithCommit);
    if (index > 0 && index % perKill === 0) {
      const [kind, kill] = victims[(index / perKill - 1) % victims.length]!;
      harms[kind] = (harms[kind] ?? 0) + 1;
      killing = killing.then(kill);
      await killing;
    }
    const purchase = purchaseOf(index);
    const { status, body } = await client.post(`${order.baseUrl}/purchases`, purchase.id, purchase);
    ends[index] = status === 409 ? String(body.code) : 'committed';
  }).finally(() => client.close());
  return { ends, harms, repeats: client.repeats, refusals: client.refusals };
}

/** A purchase may have needed several transactions. One is in effect in all three services if its customer was told so, and no other in any. */
async function checkPurchases(stack: ShopStack, ends: readonly string[]): Promise<string[]> {
  const { stock, money } = await readEffects(stack);
  const sql = "SELECT id, gid, GROUP_CONCAT(op ORDER BY number SEPARATOR ' ') AS ops FROM purchase_entry GROUP BY id, gid";
  const transactions = (await stack.read('order', sql)) as readonly Record<'id' | 'gid' | 'ops', string>[];
  return ends.flatMap((end, index) => {
    const { id, pattern, lines, amount, isBanned } = purchaseOf(index);
    const { done, undone } = OPS[pattern];
    const runs = transactions.filter((one) => one.id === id);
    const inEffect = runs.map(({ ops }) => ops).filter((ops) => ops !== undone);
    const possibleEnds = isBanned ? ['BANNED'] : ['committed', 'OUT_OF_STOCK', 'INSUFFICIENT_FUNDS'];
    if (!possibleEnds.includes(end)) return `${id} is ${end} instead of ${possibleEnds.join(' or ')}`;
    if (inEffect.join() !== (end === 'committed' ? done : '')) return `${id} is ${end}, but the order service did [${inEffect.join()}]`;
    const units = lines.reduce((sum, { quantity }) => sum + quantity, 0);
    const books = runs.flatMap(({ gid, ops }) => [
      { service: 'inventory', ops, effects: stock.get(gid), size: units },
      { service: 'payment', ops, effects: money.get(gid), size: amount },
    ]);
    return books.flatMap(({ service, ops, effects = new Map<string, number>(), size }) => {
      const isRight = isExactly(effects, ops, size) || (ops === undone && effects.size === 0);
      return isRight ? [] : `For ${id}, the order service did ${ops}, but the ${service} did ${describeEffects(effects)}`;
    });
  });
}

async function checkOrderService(stack: ShopStack, ends: readonly string[]): Promise<string[]> {
  const [row] = await stack.read('order', 'SELECT amount, (SELECT MAX(calls) FROM purchase_entry) AS longest FROM turnover');
  const sold = ends.reduce((sum, end, index) => sum + (end === 'committed' ? purchaseOf(index).amount : 0), 0);
  const reconciliation = new Reconciliation(stack);
  await reconciliation.run('order');
  return [
    ...(Number(row?.amount) === sold ? [] : [`The turnover is ${Number(row?.amount)} instead of ${sold}`]),
    ...(Number(row?.longest) > 1 ? [] : ['No calls have shared a commit']),
    ...(await reconciliation.openFindings()).map((finding) => `Reconciliation reports ${JSON.stringify(finding)}`),
  ];
}

async function runIn(stack: ShopStack, scale: number): Promise<Findings> {
  const holdings = await seed(stack, market);
  const { order, requests, calls, database } = await replaceOrderService(stack);
  try {
    await order.start();
    const startedAtMs = performance.now();
    const { ends, harms, ...figures } = await buy(stack, order, database, scale);
    const boughtAtMs = performance.now();
    await until('all transactions have ended', async () => (await stack.read('coordinator', OPEN)).length === 0);
    const convergedAfterMs = Math.round(performance.now() - boughtAtMs);
    const cuts = {
      'shared response cut': requests.cuts,
      'batch response cut': calls.cuts,
      'acknowledgements lost': database.lostAcknowledgements,
    };
    database.loseAcknowledgements(0, endsWithCommit);
    const violations = [
      ...Object.entries(cuts).flatMap(([kind, count]) => (count > 0 ? [] : `The fault "${kind}" never happened`)),
      ...(await checkTotals(stack, holdings)),
      ...(await checkOrderService(stack, ends)),
      ...(await checkPurchases(stack, ends)),
    ].slice(0, MAX_VIOLATIONS);
    const committed = ends.filter((end) => end === 'committed').length;
    const seconds = Math.round((boughtAtMs - startedAtMs) / 1_000);
    return {
      audit: { violations, committed, aborted: ends.length - committed, parked: 0, convergedAfterMs },
      figures: { ...unmeasured, ...figures, harms: { ...harms, ...cuts }, orders: ends.length, underFault: ends.length, seconds },
    };
  } finally {
    await order.killHard();
    requests.close();
    calls.close();
    await database.close();
  }
}

export const groupedOrders: Scenario = {
  name: 'grouped-orders',
  title: 'Orders share requests and the commits of grouped handlers, while responses are cut and processes are killed in turn',
  unable: whyNoServer,
  async run(scale) {
    const stack = await ShopStack.start({ dialect: 'mariadb', coordinatorEnv: campaignShop.coordinatorEnv });
    return runIn(stack, scale).finally(() => stack.stop());
  },
};
