/**
 * Subscriptions of examples/subscription catch up on past months and receive commands while their process is killed. Each month and each
 * command causes a hand-over. Every month must be billed once, and every command must be applied once.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { dueAt, type Invoice, invoiceOf, type Subscription } from '../../../../examples/subscription/src/subscription.js';
import { freePort } from '../../../support/ports.js';
import { seededRandom } from '../../../support/random.js';
import { type Findings, unmeasured } from '../findings.js';
import { RepeatingClient } from '../load/index.js';
import { readSqlite, ServiceProcess } from '../stack/index.js';
import type { Scenario } from './scenario.js';

const CUSTOMERS = 5;
const KILLS_DURING_HAND_OVER = 4;
const MAX_KILLS = 20;
const SETTLES_WITHIN_MS = 300_000;
/** These sagas have nothing to do after their commit but the hand-over. */
const HANDING_OVER = 'committing';
/** Powers of three, so that a lost command and a repeated one cannot cancel out. */
const ADDED_SEATS = Array.from({ length: 12 }, (_, index) => 3 ** index);
const SEATS = ADDED_SEATS.reduce((sum, seats) => sum + seats, 1);

/** Sends every command twice, without waiting for earlier ones, and cancels once the subscription has caught up. */
async function live(client: RepeatingClient, url: string, random: () => number): Promise<Subscription> {
  const post = async (path: string, body: object) => {
    const untilMs = performance.now() + SETTLES_WITHIN_MS;
    for (;;) {
      const answer = await client.post(`${url}${path}`, 'unused', body);
      if (answer.status === 409 || performance.now() > untilMs) throw new Error(`${url}${path}: ${JSON.stringify(answer)}`);
      if (answer.body.timedOut !== true) return answer.body.state as Subscription;
    }
  };
  const change = async (addSeats: number) => {
    await pause(random() * 1_000);
    await post(`/commands/add-${addSeats}`, { type: 'change', addSeats });
  };
  const sendCommands = async () => {
    const untilMs = performance.now() + SETTLES_WITHIN_MS;
    while (performance.now() < untilMs && !(await fetch(url, { method: 'HEAD' }).catch(() => null))?.ok) await pause(100);
    await Promise.all([...ADDED_SEATS, ...ADDED_SEATS].map(change));
  };
  const since = new Date(Date.now() - 350 * 86_400_000).toISOString().slice(0, 10);
  await Promise.all([post('', { card: 'visa', seats: 1, since }), sendCommands()]);
  return post('/commands/cancel', { type: 'cancel' });
}

function violationsOf(home: string, ended: readonly Subscription[]): string[] {
  // A repeated call has the same key and the same invoice.
  const lines = new Set(readFileSync(join(home, 'charges.jsonl'), 'utf8').trimEnd().split('\n'));
  const charges = [...lines].map((line) => JSON.parse(line) as Invoice);
  return ended.flatMap((state) => {
    const billed = charges
      .filter(({ subscription }) => subscription === state.id)
      .map(({ period }) => period)
      .join();
    const due = Array.from({ length: state.month }, (_, month) => invoiceOf({ ...state, month }).period).join();
    const isRight = state.status === 'cancelled' && state.seats === SEATS && billed === due && dueAt(state) > new Date();
    return isRight ? [] : [`expected ${SEATS} seats and all months, but found ${JSON.stringify(state)}, billed for ${billed}`];
  });
}

function count(home: string, status: string): number {
  return readSqlite(join(home, 'assent.sqlite'), 'SELECT gid FROM global_transaction WHERE status = ?', [status]).length;
}

/** Waits until this many sagas have finished, and another is handing over. */
async function untilHandOver(home: string, finished: number): Promise<void> {
  const untilMs = performance.now() + SETTLES_WITHIN_MS;
  while (count(home, 'committed') < finished || count(home, HANDING_OVER) === 0) {
    if (performance.now() > untilMs) throw new Error('The subscriptions make no progress');
    await pause(50);
  }
}

async function campaign(service: ServiceProcess, client: RepeatingClient, home: string, scale: number): Promise<Findings> {
  const random = seededRandom(7);
  const wanted = Math.ceil(KILLS_DURING_HAND_OVER * scale);
  const ended: Subscription[] = [];
  const violations: string[] = [];
  const startedAtMs = performance.now();
  let [orders, kills, hits] = [0, 0, 0];
  const isOver = () => hits >= wanted || kills >= MAX_KILLS;
  const customer = async () => {
    while (!isOver()) ended.push(await live(client, `${service.baseUrl}/subscriptions/s${orders++}`, random));
  };
  const customers = Array.from({ length: CUSTOMERS }, () => customer().catch((error: unknown) => violations.push(String(error))));
  while (!isOver()) {
    await untilHandOver(home, count(home, 'committed') + 10 + random() * 40);
    await service.killHard();
    kills += 1;
    if (count(home, HANDING_OVER) > 0) hits += 1;
    await service.start();
  }
  const calmAtMs = performance.now();
  await Promise.all(customers);
  violations.push(...violationsOf(home, ended), ...(hits === 0 ? ['no kill has interrupted a hand-over'] : []));
  const [seconds, convergedAfterMs] = [Math.round((performance.now() - startedAtMs) / 1_000), Math.round(performance.now() - calmAtMs)];
  const harms = { 'killed during a hand-over': hits, 'killed at another time': kills - hits };
  return {
    audit: { violations, committed: ended.length, aborted: 0, parked: 0, convergedAfterMs },
    figures: { ...unmeasured, orders, seconds, underFault: orders, harms, repeats: client.repeats, refusals: client.refusals },
  };
}

async function run(scale: number): Promise<Findings> {
  const home = mkdtempSync(join(tmpdir(), 'assent-subscription-'));
  process.once('exit', () => rmSync(home, { recursive: true, force: true }));
  const PORT = String(await freePort());
  const addresses = { baseUrl: `http://127.0.0.1:${PORT}`, readyPath: '/ready', entry: 'test/faults/src/subscription/main.js' };
  const service = new ServiceProcess({ app: 'billing', label: 'billing', home, env: { PORT }, ...addresses });
  const client = new RepeatingClient();
  try {
    await service.start();
    return await campaign(service, client, home, scale);
  } finally {
    await Promise.all([client.close(), service.killHard()]);
  }
}

export const subscription: Scenario = {
  name: 'subscription',
  title: 'Subscriptions are billed and changed while their service and its embedded coordinator are killed during hand-overs',
  run,
};
