/** What the checks for lost commits cost, and how the time and the memory of `assent recover` grow with the stored transactions. */
import { isPostgres } from '../../../support/chosen-server.js';
import { until } from '../../../support/until.js';
import { repeat } from '../closed-loop.js';
import { contest, looping, ratiosOf, warmUp } from '../contest.js';
import { copyRow, untilWritten } from '../copied-rows.js';
import { residentMb } from '../gauges.js';
import type { Database, Ground } from '../ground.js';
import { sagaOf, transactionWork } from '../load/index.js';
import type { Running } from '../processes.js';
import { SAGA_SERVICE_ENV, startSagaServiceOn } from '../saga-forms.js';
import { type Bench, FULL_LOAD, type Scenario } from './scenario.js';

const DAY_MS = 86_400_000;
const ENDS_WITHIN_MS = 1_800_000;
/** The transactions of the last hour, of which the service loses the newest. They are the same for each size of the history. */
const RECENT = 10_000;
const LOST = 100;

const twoSteps = sagaOf(['deduct', 'charge'].map((id) => ({ id, contract: `sagas.${id}`, payload: {} })));

/** A coordinator, and a service with the library whose steps write only their records. */
async function startSystem(ground: Ground, checks: 'on' | 'off') {
  const [transactions, records] = [await ground.database(), await ground.mariadbDatabase()];
  const service = await startSagaServiceOn(ground, records, 'single');
  const inHalfADay = new Date(Date.now() + DAY_MS / 2).toISOString().slice(11, 16);
  const env = { ...SAGA_SERVICE_ENV, ASSENT_RECONCILE_AT: checks === 'on' ? inHalfADay : 'off' };
  const coordinator = await ground.coordinator(transactions.url, { sagas: service.baseUrl }, { env });
  return { transactions, records, coordinator, work: transactionWork(ground.pool(coordinator.baseUrl), twoSteps) };
}

export const lossChecks: Scenario = {
  name: 'loss-checks',
  title: 'two-step sagas at 64 in flight with the checks for lost commits, against without',
  async run({ ground, settings, figures, say }) {
    const ratios: number[] = [];
    // Two equal processes can differ by more than the checks cost, so each pair is replaced after a few rounds.
    for (let pair = 1; pair <= settings.rounds; pair += 1) {
      say(`pair ${pair} of ${settings.rounds}`);
      // The process that starts first and has to wait can stay slower, so the sides take turns.
      const early = pair % 2 === 0 ? await startSystem(ground, 'off') : undefined;
      const checked = await startSystem(ground, 'on');
      const unchecked = early ?? (await startSystem(ground, 'off'));
      const contenders = { checked: looping(checked.work), unchecked: looping(unchecked.work) };
      await warmUp(contenders, FULL_LOAD, 3 * settings.warmUpMs);
      const results = await contest(contenders, FULL_LOAD, { rounds: 10, roundMs: settings.roundMs / 2 });
      ratios.push(...ratiosOf(results.checked, results.unchecked));
      const [marks] = await checked.transactions.connection.query("SELECT 1 FROM housekeeping WHERE name LIKE 'checked:%'");
      if (marks.length === 0) throw new Error('The service has answered no check');
      await ground.clear();
    }
    figures.add('loss-checks.ratio', 'ratio', ratios);
  },
};

export const recovery: Scenario = {
  name: 'recovery',
  title: 'time and memory of a recovery of the last hour, with a tenth of --rows and with --rows stored transactions',
  async run(bench) {
    const { settings, figures, say } = bench;
    if (isPostgres) return say('skipped: it requires the coordinator and the service on one server');
    const small = await measure(bench, settings.rows / 10);
    const large = await measure(bench, settings.rows);
    figures.add('recovery.rows', 'count', settings.rows);
    for (const [size, { seconds, mostMb }] of Object.entries({ small, large })) {
      figures.add(`recovery.${size}.seconds`, 's', seconds);
      figures.add(`recovery.${size}.most_mb`, 'MB', mostMb);
    }
    figures.add('recovery.time_ratio', 'ratio', large.seconds / small.seconds);
    figures.add('recovery.memory_ratio', 'ratio', large.mostMb / small.mostMb);
  },
};

async function measure({ ground, say }: Bench, rows: number): Promise<{ readonly seconds: number; readonly mostMb: number }> {
  const { transactions, records, coordinator, work } = await startSystem(ground, 'on');
  await repeat(1, 1, work);
  say(`writing ${rows} transactions`);
  await fill(transactions, records, rows);
  const startedAtMs = performance.now();
  const mostMb = await recover(coordinator);
  const seconds = (performance.now() - startedAtMs) / 1_000;
  await ground.clear();
  return { seconds, mostMb };
}

/** The service gets the records of the last hour only, because a recovery asks for no others. */
async function fill({ connection, url }: Database, records: Database, rows: number): Promise<void> {
  const [[template]] = await connection.query('SELECT gid FROM global_transaction');
  const gid = String(template!.gid);
  const recent = Math.min(RECENT, rows);
  const recentMs = Date.now() - DAY_MS / 48;
  await copyRow(connection, { gid, count: rows - recent, fromMs: Date.now() - 6 * DAY_MS, spanMs: 5 * DAY_MS });
  await copyRow(connection, { gid, count: recent, fromMs: recentMs, spanMs: recent * 100 });
  // The service says since when its table is complete, which is the default of this column.
  await records.connection.query(`ALTER TABLE branch_barrier ALTER COLUMN kept_at SET DEFAULT ${recentMs}`);
  await records.connection.query(
    `INSERT INTO branch_barrier (gid, branch, phase, op, outcome, result, begun_at, kept_at)
     SELECT t.gid, b.branch, b.phase, b.op, b.outcome, b.result, t.created_at, b.kept_at
     FROM branch_barrier b JOIN ${new URL(url).pathname.slice(1)}.global_transaction t WHERE b.gid = ? AND t.created_at BETWEEN ? AND ?`,
    [gid, recentMs, recentMs + (recent - LOST) * 100],
  );
  await untilWritten(connection);
}

/** Returns the most memory that the coordinator has held meanwhile. Throws unless exactly the lost calls were repeated. */
async function recover({ baseUrl, process: { pid } }: Running): Promise<number> {
  type Recovery = Readonly<{ id: string; state: string; repeated: number; listed: number }>;
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"reason":"benchmark"}' };
  let report = (await (await fetch(`${baseUrl}/v1/recovery`, request)).json()) as Recovery;
  let mostMb = 0;
  await until(
    'the recovery has ended',
    async () => {
      mostMb = Math.max(mostMb, residentMb(pid));
      report = (await (await fetch(`${baseUrl}/v1/recovery/${report.id}`)).json()) as Recovery;
      return report.state !== 'running';
    },
    { everyMs: 100, withinMs: ENDS_WITHIN_MS },
  );
  const { state, repeated, listed } = report;
  if (state === 'finished' && repeated === 2 * LOST && listed === 0) return mostMb;
  throw new Error(`The recovery is ${state}, with ${repeated} of ${2 * LOST} calls repeated and ${listed} listed`);
}
