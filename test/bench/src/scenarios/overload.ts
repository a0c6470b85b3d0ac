/**
 * Three times as many transactions as can be finished, for two minutes, as on the first day of a sale: first because the participants need time, then because
 * of the coordinator itself, which has a processor core of its own then. The database tells what has become of the transactions that were accepted.
 * Afterwards the node is compared with a second one that was spared the load. Each of `--rounds` runs has a fresh node, and one of `--baseline`.
 */

import { setTimeout as pause } from 'node:timers/promises';
import { Pool, request } from 'undici';
import { openLoop } from '../../../support/open-loop.js';
import { quantile } from '../../../support/quantiles.js';
import type { Row, SqlConnection } from '../../../support/sql-connection.js';
import { closedLoop, inTurn, median, repeat } from '../closed-loop.js';
import { withOwnCore } from '../cores.js';
import { transactionWork, twoStepSaga, unwatched } from '../load/index.js';
import type { Running, ScriptedParticipant } from '../processes.js';
import { credentialsOf, productionFor } from '../production.js';
import { shortRounds } from '../settings.js';
import { addRuns, buildsOf } from './baseline.js';
import { type Bench, FULL_LOAD, type Scenario } from './scenario.js';

const FACTOR = 3;
const credentials = credentialsOf('bench');
const env = { ...productionFor(['bench']), ASSENT_METRICS_PUBLIC: 'yes' };
const anOrder = unwatched(twoStepSaga, credentials);
/** What a call costs the slow participants. With the places of the shipped configuration they can serve 120 sagas a second. */
const SERVICE_MS = 200;
/** Rounds that the load lasts. */
const ROUNDS = { full: 30, quick: 4 };
/** Rounds in which the capacity is measured, before and after it. */
const CAPACITY_ROUNDS = { full: 6, quick: 1 };
/** Transactions until a coordinator is as fast as it gets. */
const WARM_UP = { full: 10_000, quick: 100 };
const CONNECTIONS = 512;
const MAX_OUTSTANDING = 4_000;
/** The deadline of the policy `standard`. */
const DEADLINE_MS = 30_000;
const RECOVERY_MS = 10_000;
const PROBE_EVERY_MS = 500;

const units = {
  capacity_per_s: 'per second',
  offered_per_s: 'per second',
  committed_ratio: 'ratio',
  p99_of_deadline: 'ratio',
  aborted_share: 'ratio',
  answer_p50_ms: 'ms',
  answer_p99_ms: 'ms',
  unanswered: 'count',
  answered_share: 'ratio',
  metrics_max_ms: 'ms',
  p50_after_ratio: 'ratio',
} as const;
type Run = Readonly<Record<keyof typeof units, number>>;

export const overload: Scenario = {
  name: 'overload',
  title: 'begins at three times the capacity, of which some are refused, and the same for --baseline',
  async run(bench) {
    const { ground, settings, figures } = bench;
    const sides = await Promise.all(
      buildsOf(bench).map(async (build) => {
        const participant = await ground.scriptedParticipant();
        return { build, participant, spared: await startNode(bench, build, participant) };
      }),
    );
    const runs = { participants: [] as Run[][], coordinator: [] as Run[][] };
    for (let run = 0; run < settings.rounds; run += 1) {
      const pairs = await Promise.all(
        sides.map(async (side) => ({ ...side, loaded: await startNode(bench, side.build, side.participant) })),
      );
      // Slow participants leave the machine mostly idle, so the builds can share it.
      runs.participants.push(await Promise.all(pairs.map((pair) => overloadParticipants(bench, pair))));
      const results: Run[] = [];
      for (const pair of run % 2 === 0 ? pairs : pairs.toReversed())
        results[pairs.indexOf(pair)] = await withOwnCore([pair.loaded.process, pair.spared.process], () => measure(bench, pair));
      runs.coordinator.push(results);
      await Promise.all(pairs.map(({ loaded }) => loaded.stop()));
    }
    for (const [limit, all] of Object.entries(runs)) addRuns(figures, `overload.${limit}`, units, all);
  },
};

interface WarmNode extends Running {
  readonly connection: SqlConnection;
  /** One transaction from its begin to its end. */
  readonly work: () => Promise<void>;
  /** One begin, which may be refused. */
  readonly begin: () => Promise<void>;
}

interface Pair {
  readonly participant: ScriptedParticipant;
  readonly loaded: WarmNode;
  readonly spared: WarmNode;
}

async function startNode({ ground, settings }: Bench, build: string, participant: Running): Promise<WarmNode> {
  const { url, connection } = await ground.database();
  const node = await ground.coordinator(url, { noop: participant.baseUrl }, { build, env });
  const pool = new Pool(node.baseUrl, { connections: CONNECTIONS });
  ground.started({ stop: () => pool.destroy() });
  const work = transactionWork(pool, twoStepSaga, 'committed', credentials);
  await repeat(FULL_LOAD, settings.isQuick ? WARM_UP.quick : WARM_UP.full, work);
  const begin = async () => {
    const { statusCode, body } = await pool.request(anOrder);
    await body.dump();
    if (statusCode !== 202 && statusCode !== 429) throw new Error(`answered ${statusCode}`);
  };
  return { ...node, connection, work, begin };
}

async function overloadParticipants(bench: Bench, pair: Pair): Promise<Run> {
  await pair.participant.behave({ delayMs: SERVICE_MS });
  const run = await measure(bench, pair);
  await pair.participant.behave({ delayMs: 0 });
  return run;
}

async function measure({ settings, say }: Bench, { loaded, spared }: Pair): Promise<Run> {
  const { baseUrl, connection, work, begin } = loaded;
  const capacity = () => closedLoop(FULL_LOAD, settings.roundMs * (settings.isQuick ? CAPACITY_ROUNDS.quick : CAPACITY_ROUNDS.full), work);
  await closedLoop(FULL_LOAD, settings.warmUpMs, work);
  const before = await capacity();
  const durationMs = settings.roundMs * (settings.isQuick ? ROUNDS.quick : ROUNDS.full);
  const ratePerSecond = Math.ceil(before.perSecond * FACTOR);
  say(`${ratePerSecond} begins a second for ${Math.round(durationMs / 1_000)} s`);
  const fromMs = await databaseTime(connection);
  const endProbe = slowestAnswer(`${baseUrl}/metrics`);
  const answers = await openLoop({ ratePerSecond, durationMs, maxOutstanding: MAX_OUTSTANDING, patienceMs: DEADLINE_MS }, begin);
  const untilMs = await databaseTime(connection);
  const metricsMs = await endProbe();
  await Promise.all([pause(RECOVERY_MS), closedLoop(FULL_LOAD, RECOVERY_MS / 2, spared.work)]);
  const recovered = await inTurn(FULL_LOAD, shortRounds({ ...settings, rounds: 1 }), [work, spared.work]);
  const after = await capacity();
  const ended = await outcomes(connection, fromMs, untilMs);
  const capacityPerSecond = (before.perSecond + after.perSecond) / 2;
  return {
    capacity_per_s: capacityPerSecond,
    offered_per_s: ratePerSecond,
    committed_ratio: (ended.inTime * 1_000) / (untilMs - fromMs) / capacityPerSecond,
    p99_of_deadline: ended.p99Ms / DEADLINE_MS,
    aborted_share: ended.aborted / ended.count,
    answer_p50_ms: answers.p50Ms,
    answer_p99_ms: answers.p99Ms,
    unanswered: answers.shed + answers.failures,
    answered_share: answers.completed / answers.offered,
    metrics_max_ms: metricsMs,
    p50_after_ratio: median(recovered.map(([own, other]) => own.p50Ms / other.p50Ms)),
  };
}

interface Outcomes {
  readonly count: number;
  /** Committed before the load ended. */
  readonly inTime: number;
  readonly aborted: number;
  /** From the acceptance to the end. */
  readonly p99Ms: number;
}

async function outcomes(connection: SqlConnection, fromMs: number, untilMs: number): Promise<Outcomes> {
  const [rows] = await connection.query(
    'SELECT status, created_at AS begun, finished_at AS ended FROM global_transaction WHERE created_at BETWEEN ? AND ?',
    [fromMs, untilMs],
  );
  const isInTime = ({ status, ended }: Row) => status === 'committed' && Number(ended) <= untilMs;
  const times = rows.map(({ begun, ended }) => (ended === null ? DEADLINE_MS * 2 : Number(ended) - Number(begun)));
  return {
    count: rows.length,
    inTime: rows.filter(isInTime).length,
    aborted: rows.filter(({ status }) => status !== 'committed').length,
    p99Ms: quantile(
      times.sort((a, b) => a - b),
      0.99,
    ),
  };
}

async function databaseTime(connection: SqlConnection): Promise<number> {
  const seconds = connection.dialect === 'postgres' ? 'EXTRACT(EPOCH FROM now())' : 'UNIX_TIMESTAMP(NOW(3))';
  const [[row]] = await connection.query(`SELECT ROUND(${seconds} * 1000) AS ms`);
  return Number(row?.ms);
}

/** Reads this URL all the time. The returned function ends this, and tells the longest time that an answer took; NaN if there was none. */
function slowestAnswer(url: string): () => Promise<number> {
  let isOver = false;
  let slowestMs = Number.NaN;
  const reading = (async () => {
    while (!isOver) {
      const from = performance.now();
      const { body } = await request(url);
      await body.dump();
      slowestMs = Math.max(performance.now() - from, Number.isNaN(slowestMs) ? 0 : slowestMs);
      await pause(PROBE_EVERY_MS);
    }
  })();
  return async () => {
    isOver = true;
    await reading;
    return slowestMs;
  };
}
