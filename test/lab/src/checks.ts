/** The schedules that a scheme of taking stock must survive. After each, the sale is judged (`Sale.judge`). */
import { Latch } from '../../../libs/participant/test/support/latch.js';
import { killedCaller } from './killed-caller.js';
import { startLossy } from './lossy.js';
import { atOnce, Sale, type Units } from './sale.js';
import type { CheckName, Gap, Scheme, Servers, Stock } from './scheme.js';
import { checkNames } from './scheme.js';

/** A power cut of all servers. MariaDB comes back complete, Redis with what it has saved. */
export interface Outage {
  save(): Promise<void>;
  strike(): Promise<void>;
}

export interface Trial {
  readonly scheme: Scheme;
  readonly servers: Servers;
  readonly stock: Stock;
  /** Share of the customers of a whole run. */
  readonly scale: number;
  /** Only `server-killed` needs it. */
  readonly outage?: Outage;
}

/** A few remain, so that each check keeps its sense. */
const LEAST_SHARE = 0.04;
const EDITS = 10;

const open = ({ stock }: Trial, units: Units) => Sale.open(stock, units);
const some = ({ scheme, scale }: Trial, count: number) => Math.ceil(count * Math.max(scale * (scheme.share ?? 1), LEAST_SHARE));

/** One order stops, while others buy everything. A scheme may keep them out by a lock until the order goes on. */
async function stopAt(trial: Trial, place: 'read' | 'commit'): Promise<Sale> {
  const sale = await open(trial, { cup: 20 });
  const [reached, goOn] = [new Latch(), new Latch()];
  const slow = sale.order({ cup: 1 }, (where) => {
    if (where !== place) return Promise.resolve();
    reached.open();
    return goOn.opened;
  });
  await Promise.race([reached.opened, slow]);
  const others = sale.crowd(30, { cup: 1 });
  await sale.ended(others);
  goOn.open();
  await Promise.all([slow, others]);
  return sale;
}

/** Between the read and the write of an order, one unit is sold and one comes back, so the write must be refused. */
async function changeAndRestore(trial: Trial): Promise<Sale> {
  const sale = await open(trial, { cup: 10 });
  let [reads, isOutdated] = [0, false];
  let others: Promise<void> | undefined;
  await sale.order({ cup: 1 }, async (where) => {
    if (where !== 'read') return;
    reads += 1;
    if (reads > 1) return;
    others = sale.order({ cup: 1 }).then(() => sale.adjust('cup', 1));
    isOutdated = await sale.ended(others);
  });
  await others;
  if (isOutdated && reads === 1) sale.problems.push('a write relied on an outdated read');
  return sale;
}

/** There is no tea. While an order of cups and tea is at work, another one wants most cups, and must get them. */
async function refuseTogether(trial: Trial): Promise<Sale> {
  const sale = await open(trial, { cup: 5, tea: 0 });
  const wantCups = () => sale.order({ cup: 4 });
  let other: ReturnType<typeof wantCups> | undefined;
  const gap: Gap = async (where) => {
    if (where !== 'line' || other !== undefined) return;
    other = wantCups();
    await sale.ended(other);
  };
  await sale.order({ cup: 2, tea: 1 }, gap);
  if ((await (other ?? wantCups())) === 'refused') sale.problems.push('an order was refused because of one that got nothing');
  return sale;
}

async function sendTwice(trial: Trial): Promise<Sale> {
  const orders = some(trial, 60);
  const sale = await open(trial, { cup: 2 * orders });
  await atOnce(
    Array.from({ length: orders }).map((_, index) => index),
    async (index) => {
      const order = sale.draft({ cup: 1 });
      const first = sale.send(order, slowly);
      if (index % 2 === 0) await first;
      await Promise.all([first, sale.send(order, slowly)]);
    },
  );
  return sale;
}

/** Both copies of an order reach the same place before one of them goes on. */
const slowly: Gap = async () => {
  await new Promise((resolve) => setTimeout(resolve, 5));
};

/** Proxies hang up instead of delivering some answers. */
async function loseAnswers(trial: Trial): Promise<Sale> {
  // An unsafe scheme must lose the response to some write. Its orders are sent one at a time, because Redis combines the responses to
  // concurrent ones into so few packets that the proxy might drop none of them.
  const isUnsafe = trial.scheme.breaks.includes('lost-answer');
  const units = isUnsafe ? 200 : some(trial, 200);
  const sale = await open(trial, { cup: units });
  const lossy = await startLossy(trial.servers);
  const stock = await trial.scheme.open(lossy.servers);
  lossy.begin();
  const send = () => sale.send(sale.draft({ cup: 1 }), undefined, stock);
  await atOnce(Array.from({ length: Math.ceil(units * 1.5) }), send, isUnsafe ? 1 : undefined);
  lossy.end();
  await stock.close();
  await lossy.close();
  return sale;
}

async function sellBaskets(trial: Trial): Promise<Sale> {
  const sale = await open(trial, { cup: some(trial, 60), tea: some(trial, 100) });
  const baskets = [
    { cup: 1, tea: 1 },
    { tea: 1, cup: 1 },
  ];
  await atOnce(Array.from({ length: some(trial, 60) }), () => atOnce(baskets, (basket) => sale.order(basket)));
  return sale;
}

/** A merchant adds units in ten steps, where possible between the read and the write of an order. */
async function editDuringSale(trial: Trial): Promise<Sale> {
  const sale = await open(trial, { cup: some(trial, 150) });
  const edits: Promise<void>[] = [];
  const edit = async () => {
    if (edits.length === EDITS) return;
    const edited = sale.adjust('cup', some(trial, 10));
    edits.push(edited);
    await sale.ended(edited, 20);
  };
  await sale.crowd(some(trial, 300), { cup: 1 }, (where) => (where === 'read' ? edit() : Promise.resolve()));
  while (edits.length < EDITS) await edit();
  await Promise.all(edits);
  return sale;
}

/** The caller is killed. Others repeat what it has not answered. */
async function killCaller(trial: Trial): Promise<Sale> {
  const sale = await open(trial, { cup: some(trial, 300) });
  const orders = Array.from({ length: some(trial, 500) }, () => sale.draft({ cup: 1 }));
  const answers = await killedCaller({ scheme: trial.scheme.name, servers: trial.servers, orders });
  for (const order of orders) if (answers.has(order.id)) sale.note(order, answers.get(order.id)!);
  await atOnce(
    orders.filter(({ id }) => !answers.has(id)),
    (order) => sale.send(order),
  );
  return sale;
}

/** The servers are killed while some units are left. */
async function killServers(trial: Trial): Promise<Sale> {
  if (trial.outage === undefined) throw new Error('server-killed needs servers that can be killed');
  const sale = await open(trial, { cup: some(trial, 300) });
  await sale.crowd(some(trial, 120), { cup: 1 });
  await trial.outage.save();
  await sale.crowd(some(trial, 130), { cup: 1 });
  await Promise.all([sale.crowd(some(trial, 150), { cup: 1 }), trial.outage.strike()]);
  return sale;
}

/** Both regions sell without a link, and merge. */
async function cutLink(trial: Trial): Promise<Sale> {
  const sale = await open(trial, { cup: 40 });
  trial.stock.cut?.();
  await sale.crowd(200, { cup: 1 });
  trial.stock.join?.();
  return sale;
}

const checks: Readonly<Record<CheckName, (trial: Trial) => Promise<Sale>>> = {
  race: async (trial) => {
    const sale = await open(trial, { cup: some(trial, 300) });
    await sale.crowd(some(trial, 500), { cup: 1 });
    return sale;
  },
  pause: (trial) => stopAt(trial, 'read'),
  'late-commit': (trial) => stopAt(trial, 'commit'),
  aba: changeAndRestore,
  together: refuseTogether,
  repeat: sendTwice,
  'lost-answer': loseAnswers,
  basket: sellBaskets,
  edit: editDuringSale,
  'caller-killed': killCaller,
  'server-killed': killServers,
  partition: cutLink,
};

/**
 * Returns what is wrong: an unsafe scheme that passes a check that it names is as wrong as a safe one that does not. `null`: all is as it should be.
 */
export async function mistakeIn(trial: Trial, check: CheckName): Promise<string | null> {
  const { name, breaks } = trial.scheme;
  const [problem] = await (await checks[check](trial)).judge();
  if (breaks.includes(check)) return problem === undefined ? `${name} passes ${check}, which should catch it` : null;
  return problem === undefined ? null : `${name} fails ${check}: ${problem}`;
}

/** Those that concern a scheme. */
export function checksOf({ breaks, isInMemory = false }: Scheme): readonly CheckName[] {
  return checkNames.filter((check) => {
    if (check === 'partition') return isInMemory;
    if (check === 'lost-answer') return !isInMemory;
    if (!check.endsWith('-killed')) return true;
    // Whether a kill harms a scheme that cannot answer repeats depends on chance, so such a scheme is judged only if it names the check.
    return !isInMemory && (!breaks.includes('repeat') || breaks.includes(check));
  });
}
