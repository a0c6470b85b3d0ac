/** The audit of stock, money, order rows and events against what each customer was told. */
import { comesTrue, until } from '../../../support/until.js';
import type { Findings } from '../findings.js';
import { forEachIndex } from '../load/index.js';
import { type Customer, isSettled, send, wrongAnswers } from './answers.js';
import type { OwnWritesStack } from './stack.js';

const MAX_VIOLATIONS = 10;
const REPEATS_IN_FLIGHT = 4;

/** What each article and account has at the start. */
export interface Holdings {
  readonly units: Readonly<Record<string, number>>;
  readonly cents: Readonly<Record<string, number>>;
}

export async function fill(stack: OwnWritesStack, { units, cents }: Holdings): Promise<void> {
  for (const row of Object.entries(units)) await stack.addStock(...row);
  for (const row of Object.entries(cents)) await stack.query('payment', 'INSERT INTO wallet VALUES (?, ?, 0)', row);
}

function runsWith(stack: OwnWritesStack, ...statuses: readonly string[]) {
  return stack.query('coordinator', 'SELECT business_key FROM global_transaction WHERE status IN (?)', [statuses]);
}

function untilAllFinished(stack: OwnWritesStack): Promise<void> {
  return until('all runs have finished', async () => (await runsWith(stack, 'active', 'committing', 'aborting')).length === 0);
}

/** For each kind of record, the id of the order that each one belongs to. */
type Records = Readonly<Record<'commits' | 'rows' | 'events', readonly unknown[]>>;

function checkRecords({ order }: Customer, records: Records): string[] {
  const counts = Object.entries(records).map(([kind, ids]) => ({ kind, count: ids.filter((id) => id === order.id).length }));
  if (counts.every(({ count }) => count === 1) || counts.every(({ count }) => count === 0)) return [];
  return [`${order.id} has ${counts.map(({ kind, count }) => `${count} ${kind}`).join(', ')}`];
}

async function checkHoldings(stack: OwnWritesStack, { units, cents }: Holdings, bought: readonly Customer[]): Promise<string[]> {
  const left = { ...units, ...cents };
  for (const { order } of bought) {
    left[order.sku]! -= order.quantity;
    left[order.account]! -= order.cents;
  }
  const stock = await stack.stock();
  const wallets = await stack.query('payment', 'SELECT account AS name, balance AS free, frozen AS held FROM wallet');
  return ([...stock, ...wallets] as { name: string; free: number; held: number }[])
    .filter(({ name, free, held }) => free !== left[name] || free < 0 || held !== 0)
    .map(({ name, free, held }) => `${name} has ${free} free and ${held} held, but the order rows leave ${left[name]}`);
}

/** No row may stay pending. A run that has stored one publishes exactly one event, and any other run none. */
async function checkPendingRows(stack: OwnWritesStack): Promise<string[]> {
  const pending = await stack.query('order', "SELECT id FROM order_row WHERE status = 'pending'");
  const opened = (await stack.query('order', 'SELECT gid FROM opened_run')).map(({ gid }) => String(gid));
  await comesTrue(() => stack.events.size >= opened.length);
  const published = [...stack.events.values()].map(({ gid }) => gid);
  const eventsOf = (gid: string) => published.filter((one) => one === gid).length;
  return [
    ...pending.map(({ id }) => `${String(id)} is still pending`),
    ...opened.filter((gid) => eventsOf(gid) !== 1).map((gid) => `The run ${gid} has published ${eventsOf(gid)} events`),
    ...published.filter((gid) => !opened.includes(String(gid))).map((gid) => `The run ${gid} has an event, but has stored no row`),
  ];
}

async function checkBooks(stack: OwnWritesStack, holdings: Holdings, customers: readonly Customer[]): Promise<string[]> {
  const hasPendingRows = stack.checkout === 'pending-row';
  const rows = await stack.placedOrders();
  const buyers = new Map(rows.map(({ id, request }) => [id, String(request)]));
  const events = () => [...stack.events.values()].filter(({ topic }) => topic === 'order.placed').map(({ key }) => key);
  await comesTrue(() => events().length >= rows.length);
  const commits = (await runsWith(stack, 'committed')).map((run) => String(run.business_key));
  const records = { commits, rows: rows.map(({ id }) => id), events: events() };
  const bought = customers.filter(({ order }) => buyers.has(order.id));
  return [
    ...(await checkHoldings(stack, holdings, bought)),
    ...(hasPendingRows ? await checkPendingRows(stack) : []),
    ...customers.flatMap((customer) => [...checkRecords(customer, records), ...wrongAnswers(customer, buyers.get(customer.order.id))]),
  ];
}

/** The books also agree if nearly all orders fail, so each must now be placed or refused. */
async function repeatWithoutFaults(stack: OwnWritesStack, customers: readonly Customer[]): Promise<string[]> {
  const violations: string[] = [];
  await forEachIndex(customers.length, REPEATS_IN_FLIGHT, async (index) => {
    const customer = customers[index]!;
    const answer = await send(stack.processes.order[index % 2]!, customer);
    if (!isSettled(answer)) violations.push(`${customer.order.id} was repeated without faults, and answered: ${answer.text}`);
  });
  await untilAllFinished(stack);
  return violations;
}

/** Needs all processes. `remarks` are the violations that the scenario itself has found. */
export async function audit(
  stack: OwnWritesStack,
  holdings: Holdings,
  customers: readonly Customer[],
  remarks: readonly string[],
): Promise<Findings['audit']> {
  const calmAtMs = performance.now();
  await untilAllFinished(stack);
  const convergedAfterMs = Math.round(performance.now() - calmAtMs);
  const found = new Set([
    ...(await checkBooks(stack, holdings, customers)),
    ...(await repeatWithoutFaults(stack, customers)),
    ...(await checkBooks(stack, holdings, customers)),
  ]);
  const violations = [...remarks, ...[...found].slice(0, MAX_VIOLATIONS)];
  const [committed, aborted] = [(await runsWith(stack, 'committed')).length, (await runsWith(stack, 'aborted')).length];
  return { violations, committed, aborted, parked: 0, convergedAfterMs };
}
