/**
 * Reconciliation of many finished branches of which one has lost its record, while customers check out; then of which many have, as after a
 * restored backup. The finished ones are copies of a checkout that coordinator and participants have written.
 */

import { request } from 'undici';
import { isPostgres } from '../../../support/chosen-server.js';
import { until } from '../../../support/until.js';
import { closedLoop, median } from '../closed-loop.js';
import { copyRow, untilWritten } from '../copied-rows.js';
import { growth, scrape } from '../gauges.js';
import type { Database } from '../ground.js';
import { withPool } from '../load/index.js';
import type { Shop } from '../shop.js';
import { openShop } from '../shop.js';
import { ordering } from './checkout.js';
import type { Bench, Scenario } from './scenario.js';

const IN_FLIGHT = 16;
/** Less than the time for which a finished transaction keeps its branches. */
const SPAN_MS = 6 * 86_400_000;
const ENDS_WITHIN_MS = 600_000;

export const reconciliation: Scenario = {
  name: 'reconciliation',
  title: 'reconciliation of finished branches (--rows) of which one has lost its record, during checkouts',
  async run(bench) {
    const { ground, settings, say } = bench;
    if (isPostgres) return say('skipped: it requires the coordinator and the services on one server');
    const shop = await openShop(ground);
    await withPool(shop.orderUrl, IN_FLIGHT, async (pool) => {
      const work = ordering(pool, 'saga');
      await closedLoop(IN_FLIGHT, settings.warmUpMs, work);
      say(`writing ${settings.rows} finished branches`);
      const lost = await fill(shop, settings.rows);
      await measure(bench, shop, lost, async () => (await closedLoop(IN_FLIGHT, settings.roundMs, work)).perSecond);
      say('two records of a thousand are deleted');
      await loseMany(bench, shop);
    });
  },
};

/** Writes transactions with a branch at the inventory and one at the payment service, and returns the gid of the one that has lost its record. */
async function fill({ databases: { coordinator, inventory, payment } }: Shop, branches: number): Promise<string> {
  const { connection } = coordinator;
  const [[template]] = await connection.query("SELECT gid FROM global_transaction WHERE status='committed' LIMIT 1");
  const gid = String(template!.gid);
  const fromMs = Date.now() - SPAN_MS;
  const spanMs = SPAN_MS - 3_600_000;
  await copyRow(connection, { gid, count: branches / 2, fromMs, spanMs });
  const history = `${nameOf(coordinator)}.global_transaction`;
  for (const participant of [inventory, payment]) {
    // The participant says since when its table is complete, which is the default of this column.
    await participant.connection.query(`ALTER TABLE branch_barrier ALTER COLUMN kept_at SET DEFAULT ${fromMs}`);
    await participant.connection.query(
      `INSERT INTO branch_barrier (gid, branch, phase, op, outcome, result, begun_at, kept_at)
       SELECT t.gid, b.branch, b.phase, b.op, b.outcome, b.result, t.created_at, b.kept_at
       FROM branch_barrier b JOIN ${history} t WHERE b.gid = ? AND t.created_at <= ?`,
      [gid, fromMs + spanMs],
    );
  }
  const [[middle]] = await connection.query('SELECT gid FROM global_transaction WHERE created_at >= ? ORDER BY created_at LIMIT 1', [
    fromMs + spanMs / 2,
  ]);
  await inventory.connection.query('DELETE FROM branch_barrier WHERE gid = ?', [middle!.gid]);
  await untilWritten(connection);
  return String(middle!.gid);
}

function nameOf({ url }: Database): string {
  return new URL(url).pathname.slice(1);
}

async function measure(
  { settings, figures, say }: Bench,
  { coordinatorUrl }: Shop,
  lost: string,
  speed: () => Promise<number>,
): Promise<void> {
  const alone: number[] = [];
  for (let round = 0; round < settings.rounds; round += 1) alone.push(await speed());
  const before = await scrape(coordinatorUrl);
  const startedAtMs = performance.now();
  const isOver = await reconcile(coordinatorUrl, say);
  const during: number[] = [];
  await until(
    'the reconciliation has finished',
    async () => {
      during.push(await speed());
      return isOver();
    },
    { everyMs: 0, withinMs: ENDS_WITHIN_MS },
  );
  const seconds = (performance.now() - startedAtMs) / 1_000;
  for (let round = 0; round < settings.rounds; round += 1) alone.push(await speed());
  const { items } = (await ask(`${coordinatorUrl}/v1/findings?state=open`)) as { readonly items: readonly { readonly gid: string }[] };
  const after = await scrape(coordinatorUrl);
  const compared = growth(before, after, 'assent_reconciliation_compared_total');
  figures.add('reconciliation.rows', 'count', compared);
  figures.add('reconciliation.listed_share', 'ratio', growth(before, after, 'assent_reconciliation_listed_total') / compared);
  figures.add('reconciliation.seconds', 's', seconds);
  figures.add('reconciliation.found', 'count', items.filter(({ gid }) => gid === lost).length);
  figures.add('reconciliation.invented', 'count', items.filter(({ gid }) => gid !== lost).length);
  figures.add('reconciliation.checkouts_per_s', 'per second', during);
  figures.add('reconciliation.speed_ratio', 'ratio', median(during) / median(alone));
}

/** Deletes 0.2 % of the records of one participant, and keeps the share that the coordinator reports, by which `AssentManyDifferences` fires. */
async function loseMany({ figures, say }: Bench, { coordinatorUrl, databases }: Shop): Promise<void> {
  await databases.inventory.connection.query('DELETE FROM branch_barrier WHERE CRC32(gid) % 500 = 0');
  const isOver = await reconcile(coordinatorUrl, say);
  await until('the reconciliation has finished', isOver, { everyMs: 1_000, withinMs: ENDS_WITHIN_MS });
  const reported = async () => (await scrape(coordinatorUrl)).get('assent_reconciliation_differing_ratio{participant="inventory"}') ?? 0;
  await until('the differences are reported', async () => (await reported()) > 0, { everyMs: 1_000, withinMs: ENDS_WITHIN_MS });
  figures.add('reconciliation.reported_share', 'ratio', await reported());
}

/** Starts a reconciliation, and returns a function that says whether it is over. */
async function reconcile(coordinatorUrl: string, say: Bench['say']): Promise<() => Promise<boolean>> {
  const { id } = (await ask(`${coordinatorUrl}/v1/reconciliations`, {})) as { readonly id: string };
  say(`reconciliation ${id}`);
  return async () => ((await ask(`${coordinatorUrl}/v1/reconciliations/${id}`)) as { readonly state: string }).state !== 'running';
}

/** GET, or POST if there is a `body`. */
async function ask(url: string, body?: object): Promise<unknown> {
  const headers = { 'content-type': 'application/json' };
  const answer = await request(url, body === undefined ? {} : { method: 'POST', headers, body: JSON.stringify(body) });
  if (answer.statusCode >= 300) throw new Error(`${url} answered ${answer.statusCode}: ${await answer.body.text()}`);
  return answer.body.json();
}
