/** Fills a store: finished transactions as copies, and some thousands that wait, which the coordinator itself has begun. */
import type { Pool } from 'undici';
import { until } from '../../../support/until.js';
import { repeat } from '../closed-loop.js';
import { mixedTransaction, oneStepSaga, refusedSaga, twoStepSaga, waitingForInitiator, withPool } from '../load/index.js';
import type { NoOpParticipant, Running } from '../processes.js';
import { type Bench, noOpNames } from '../scenarios/scenario.js';
import type { Store } from './stores.js';

const DAY_MS = 86_400_000;
/** Less than the time for which a finished transaction keeps its branches. */
const SPAN_MS = 6 * DAY_MS;
const IN_FLIGHT = 32;
const SETTLES_WITHIN_MS = 300_000;
const LOOK_EVERY_MS = 500;
/** One of so many finished transactions has aborted, and one of so many waiting ones was paused by an operator. */
const ONE_OF = 10;
/** The participant for which transactions wait. */
export const waitedFor = 'away';
/** No server listens on this port. */
const NOWHERE = 'http://127.0.0.1:1';
/** Transactions wait as long as the measurement takes. */
const POLICY = { name: 'bench-console', reason: 'the benchmark', deadlineMs: DAY_MS };

/** The coordinator that runs on the filled store. */
export async function fill(bench: Bench, store: Store): Promise<Running> {
  const participant = await bench.ground.noOpParticipant();
  const [committed, aborted] = await templates(bench, store, participant);
  const { rows, waiting } = bench.settings;
  bench.say(`${store.name}: writing ${rows} finished transactions`);
  const span = { fromMs: Date.now() - SPAN_MS, spanMs: SPAN_MS };
  await store.copy({ gid: committed, count: rows - Math.floor(rows / ONE_OF), ...span });
  await store.copy({ gid: aborted, count: Math.floor(rows / ONE_OF), ...span });
  const coordinator = await bench.ground.coordinator(store.url, { ...noOpNames(participant), [waitedFor]: NOWHERE });
  bench.say(`${store.name}: beginning ${waiting} transactions that wait`);
  await withPool(coordinator.baseUrl, IN_FLIGHT, (pool) => beginWaiting(pool, waiting));
  return coordinator;
}

/** Gids of a committed and of an aborted transaction. */
async function templates({ ground }: Bench, { url }: Store, participant: NoOpParticipant): Promise<readonly [string, string]> {
  const coordinator = await ground.coordinator(url, noOpNames(participant));
  const gids = await withPool(coordinator.baseUrl, 1, async (pool) => {
    await send(pool, '/v1/policies', JSON.stringify(POLICY));
    return [await begin(pool, twoStepSaga), await begin(pool, refusedSaga)] as const;
  });
  await coordinator.stop();
  return gids;
}

async function beginWaiting(pool: Pool, count: number): Promise<void> {
  const paused = Math.floor(count / ONE_OF);
  const policy = POLICY.name;
  const forParticipant = await repeat(IN_FLIGHT, count - paused, () => begin(pool, oneStepSaga(`${waitedFor}.book`, { policy })));
  const byOperator = await repeat(IN_FLIGHT, paused, async () => {
    const gid = await begin(pool, waitingForInitiator(policy));
    await send(pool, `/v1/transactions/${gid}/actions/pause`, '{"reason":"the benchmark"}');
  });
  if (forParticipant.failures + byOperator.failures > 0) throw new Error('some of the waiting transactions were not accepted');
  await until(
    'all of them are listed as waiting',
    async () => {
      const answer = await pool.request({ method: 'GET', path: '/v1/transactions?attention=any&limit=1' });
      const { counts } = (await answer.body.json()) as { readonly counts: { readonly attention: readonly { readonly count: number }[] } };
      return counts.attention.reduce((sum, cause) => sum + cause.count, 0) >= count;
    },
    { everyMs: LOOK_EVERY_MS, withinMs: SETTLES_WITHIN_MS },
  );
}

/** A finished transaction with this number of branches. Returns its gid. */
export function beginLarge(pool: Pool, branches: number): Promise<string> {
  return begin(pool, mixedTransaction('saga', branches, POLICY.name).replaceAll('hotel.part', 'noop.part'));
}

async function begin(pool: Pool, body: string): Promise<string> {
  return ((await send(pool, '/v1/transactions', body)) as { readonly gid: string }).gid;
}

/** Throws unless the answer is a success. */
export async function send(pool: Pool, path: string, body: string): Promise<unknown> {
  const answer = await pool.request({ method: 'POST', path, headers: { 'content-type': 'application/json' }, body });
  const text = await answer.body.text();
  if (answer.statusCode >= 300) throw new Error(`${path} answered ${answer.statusCode}: ${text.slice(0, 300)}`);
  return JSON.parse(text);
}
