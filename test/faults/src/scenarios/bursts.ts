/** A flash sale: all orders arrive at once, and each holds the same row for 80 ms. The services' own tables judge what customers were told. */
import { setTimeout as pause } from 'node:timers/promises';
import { AssentClient, AssentError, AssentUnavailableError } from 'assent/client';
import { comesTrue } from '../../../support/until.js';
import { type Findings, unmeasured } from '../findings.js';
import { type BurstShop, burstServices, inBurstShop } from '../stack/index.js';
import { type Scenario, whyNoServer } from './scenario.js';

/** That many orders are 12 seconds of work, and must commit within the standard deadline of 30, however many others arrive. */
const SERVABLE = 150;
const OTHER_ORDER_EVERY_MS = 250;
/** An order that queues behind the burst takes at least five seconds. */
const OTHER_ORDER_WITHIN_MS = 4_000;
const MAX_VIOLATIONS = 10;
const EFFECTS = { tcc: { kept: 'try,confirm', undone: 'try,cancel' }, saga: { kept: 'action', undone: 'action,compensate' } };

type Pattern = keyof typeof EFFECTS;

interface Order {
  readonly gid: string;
  readonly name: string;
  readonly services: readonly string[];
}

/** `end` is `committed`, or else the reason that the customer was given. */
type Placed = Order & { readonly end: string; readonly tookMs: number };

async function buy(assent: AssentClient, pattern: Pattern, { gid, name, services }: Order): Promise<string> {
  if (pattern === 'saga') {
    const saga = assent.saga(name, { gid }).code('payment.checkout', { services });
    const { decision, cause } = await saga.run({ wait: 'decided', timeoutMs: 60_000 });
    return decision?.kind === 'commit' ? 'committed' : (cause?.code ?? 'unclear: undecided');
  }
  const reserve = async () => {
    for (const service of services) await assent.try(`${service}.reserve`, {});
  };
  await assent.globalTransaction(name, reserve, { gid });
  return 'committed';
}

function reasonIn(error: unknown): string {
  const isClear = error instanceof AssentUnavailableError ? error.code === 'overloaded' : error instanceof AssentError;
  const { name, code } = error as NodeJS.ErrnoException;
  return isClear ? (code ?? name) : `unclear: ${String(error)}`;
}

/** Meanwhile, the same client places orders that need no inventory. */
async function rush(assent: AssentClient, pattern: Pattern, count: number) {
  const place = async (order: Order): Promise<Placed> => {
    const startedMs = performance.now();
    const end = await buy(assent, pattern, order).catch(reasonIn);
    return { ...order, end, tookMs: Math.round(performance.now() - startedMs) };
  };
  const others: Placed[] = [];
  const placeOther = async () => others.push(await place({ gid: `voucher-${others.length}`, name: 'voucher', services: ['payment'] }));
  await placeOther();
  const sale = Promise.all(
    Array.from({ length: count }, (_, index) => place({ gid: `sale-${index}`, name: 'sale', services: burstServices })),
  );
  while ((await Promise.race([sale, pause(OTHER_ORDER_EVERY_MS)])) === undefined) await placeOther();
  return { sale: await sale, others };
}

async function checkBooks(shop: BurstShop, service: string, pattern: Pattern, all: readonly Placed[]): Promise<string[]> {
  const orders = all.filter(({ services }) => services.includes(service));
  const rows = await shop.query(service, 'SELECT gid, GROUP_CONCAT(op ORDER BY id) AS ops FROM effect GROUP BY gid');
  const effects = new Map(rows.map(({ gid, ops }) => [gid, String(ops)]));
  const { kept, undone } = EFFECTS[pattern];
  const violations = orders.flatMap(({ gid, end }) => {
    const ops = effects.get(gid) ?? 'nothing';
    const allowed = end === 'committed' ? [kept] : [undone, 'nothing'];
    return allowed.includes(ops) ? [] : `${gid} is ${end}, but the ${service} did ${ops}`;
  });
  const [counter] = await shop.query(service, 'SELECT reserved, sold FROM counter');
  const sold = orders.filter(({ end }) => end === 'committed').length;
  const isExact = Number(counter?.reserved) === 0 && Number(counter?.sold) === sold;
  return isExact ? violations : [`the ${service} has ${JSON.stringify(counter)} after ${sold} orders`, ...violations];
}

async function allAreFinal(assent: AssentClient): Promise<boolean> {
  for (const status of ['active', 'committing', 'aborting'] as const) if ((await assent.list({ status })).items.length > 0) return false;
  return true;
}

async function run(shop: BurstShop, assent: AssentClient, pattern: Pattern, count: number): Promise<Findings> {
  const { sale, others } = await rush(assent, pattern, count);
  const answeredAtMs = performance.now();
  const hasConverged = await comesTrue(() => allAreFinal(assent), { withinMs: 120_000, everyMs: 250 });
  const convergedAfterMs = Math.round(performance.now() - answeredAtMs);
  const books = await Promise.all(burstServices.map((service) => checkBooks(shop, service, pattern, [...sale, ...others])));
  const failed = sale.filter(({ end }) => end !== 'committed');
  const committed = count - failed.length;
  // A short run must pass on a slow machine.
  const withinMs = count < SERVABLE ? Infinity : OTHER_ORDER_WITHIN_MS;
  const hindered = others.filter(({ end, tookMs }) => end !== 'committed' || tookMs > withinMs);
  const unclear = failed.filter(({ end }) => end.startsWith('unclear'));
  const violations = [
    ...(hasConverged ? [] : ['some orders have not ended']),
    ...(committed < Math.min(count, SERVABLE) ? [`only ${committed} of ${count} orders have committed`] : []),
    ...books.flat(),
    ...[...hindered, ...unclear].map(({ gid, end, tookMs }) => `${gid} is ${end} after ${tookMs} ms`),
  ].slice(0, MAX_VIOLATIONS);
  const refusals: Record<string, number> = {};
  for (const { end } of failed) refusals[end] = (refusals[end] ?? 0) + 1;
  const seconds = Math.round(Math.max(...sale.map(({ tookMs }) => tookMs)) / 1_000);
  return {
    audit: { violations, committed, aborted: failed.length, parked: 0, convergedAfterMs },
    figures: { ...unmeasured, orders: count, underFault: count, seconds, harms: { burst: 1 }, repeats: 0, refusals },
  };
}

function burst(pattern: Pattern, count: number): Scenario {
  return {
    name: `burst-${pattern}-${count}`,
    title: `${count} ${pattern === 'tcc' ? 'TCC orders' : 'sagas'} arrive at once and each hold one row for 80 ms, while other orders go on`,
    unable: whyNoServer,
    run: (scale) =>
      inBurstShop((shop) => {
        const assent = new AssentClient({ baseUrl: shop.coordinatorUrl, defaults: '0.7' });
        return run(shop, assent, pattern, Math.ceil(count * scale)).finally(() => assent.close());
      }),
  };
}

export const burstScenarios = [SERVABLE, 600].flatMap((count) => [burst('tcc', count), burst('saga', count)]);
