/** The requests that open consoles send: how long they take, and what they cost the coordinator. */
import type { Pool } from 'undici';
import { median, quantile } from '../../../support/quantiles.js';
import { cpuUs } from '../gauges.js';
import type { Running } from '../processes.js';
import { send } from './seed.js';

const today = () => new Date().toISOString().slice(0, 10);

/** The views of the screen Transactions, as parameters of the list (`apps/console/src/screens/transactions`). */
export const views: Readonly<Record<string, () => string>> = {
  manual: () => 'recovery=manual&order=oldest',
  automatic: () => 'recovery=automatic&order=oldest',
  waiting: () => 'attention=any&order=oldest',
  participant: () => 'attention=any&participant=away&order=oldest',
  running: () => 'status=active,committing,aborting&order=newest',
  ended: () => `status=committed,aborted&from=${today()}&order=newest`,
  aborted: () => 'status=aborted&order=newest',
  all: () => 'order=newest',
};

/** What the screen Now reads, and how often, in milliseconds. */
const POLLED: readonly (readonly [string, number])[] = [
  ['/v1/now', 2_000],
  ['/v1/participants', 10_000],
  ['/v1/approvals?state=pending', 10_000],
  ['/v1/audit?limit=30', 10_000],
];

const COMPARISONS = 3;

/** `GET /v1/now` is computed once a second. */
const NOW_EVERY_MS = 1_100;

/** 95 of 100 answers take at most this time, in milliseconds. */
export async function nowP95Ms(pool: Pool, times: number): Promise<number> {
  return p95(times, async () => {
    await pause(NOW_EVERY_MS);
    return took(pool, '/v1/now');
  });
}

/** The same for the screen Flows, of which every second request is for the whole day. */
export async function flowsP95Ms(pool: Pool, times: number): Promise<number> {
  return p95(times, async (index) => {
    await pause(NOW_EVERY_MS);
    return took(pool, `/v1/flows?period=${index % 2 === 0 ? 'recent' : 'day'}`);
  });
}

/** The first two pages of a view, in milliseconds at p95. */
export async function listP95Ms(pool: Pool, view: string, times: number): Promise<number> {
  const path = `/v1/transactions?${views[view]!()}&limit=100&counts=no`;
  const { next } = JSON.parse((await get(pool, path)).text) as { readonly next: string | null };
  const paths = next === null ? [path] : [path, `${path}&cursor=${encodeURIComponent(next)}`];
  return p95(times, (index) => took(pool, paths[index % paths.length]!));
}

/**
 * The part of a core that the coordinator uses for `consoles` open consoles, beyond what it uses without them: the median of several
 * comparisons. Calls of `participant` are paused, because thousands of retries use more, and at uneven times.
 */
export async function shareOfCore(
  pool: Pool,
  { process }: Running,
  participant: string,
  consoles: number,
  durationMs: number,
): Promise<number> {
  await send(pool, `/v1/participants/${participant}/pause`, '{"reason":"the benchmark"}');
  const used = async () => {
    const [fromUs, fromMs] = [cpuUs(process.pid), performance.now()];
    await pause(durationMs);
    return (cpuUs(process.pid) - fromUs) / 1_000 / (performance.now() - fromMs);
  };
  const shares: number[] = [];
  for (let comparison = 0; comparison < COMPARISONS; comparison += 1) {
    const idle = await used();
    const stop = new AbortController();
    const polling = Array.from({ length: consoles }, (_, index) =>
      POLLED.map(([path, everyMs]) => poll(pool, path, everyMs, index / consoles, stop.signal)),
    );
    shares.push((await used()) - idle);
    stop.abort();
    await Promise.all(polling.flat());
  }
  await send(pool, `/v1/participants/${participant}/resume`, '{"reason":"the benchmark"}');
  return median(shares);
}

/** Polls as a browser does, which accepts shared answers (`apps/console/src/data/live.ts`) and asks whether the last one is still valid. `phase`: 0 to 1, so that consoles do not ask at one time. */
async function poll(pool: Pool, path: string, everyMs: number, phase: number, stop: AbortSignal): Promise<void> {
  await pause(everyMs * phase);
  const shared = { 'cache-control': `max-age=${Math.floor(everyMs / 2_000)}` };
  let etag: string | undefined;
  while (!stop.aborted) {
    ({ etag } = await get(pool, path, etag === undefined ? shared : { ...shared, 'if-none-match': etag }));
    await pause(everyMs);
  }
}

async function took(pool: Pool, path: string): Promise<number> {
  const fromMs = performance.now();
  await get(pool, path);
  return performance.now() - fromMs;
}

async function get(
  pool: Pool,
  path: string,
  headers: Readonly<Record<string, string>> = {},
): Promise<{ readonly text: string; readonly etag: string | undefined }> {
  const answer = await pool.request({ method: 'GET', path, headers });
  const text = await answer.body.text();
  if (answer.statusCode !== 200 && answer.statusCode !== 304)
    throw new Error(`${path} answered ${answer.statusCode}: ${text.slice(0, 300)}`);
  const { etag } = answer.headers;
  return { text, etag: typeof etag === 'string' ? etag : undefined };
}

async function p95(times: number, measure: (index: number) => Promise<number>): Promise<number> {
  const all: number[] = [];
  for (let index = 0; index < times; index += 1) all.push(await measure(index));
  return quantile(
    all.sort((a, b) => a - b),
    0.95,
  );
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
