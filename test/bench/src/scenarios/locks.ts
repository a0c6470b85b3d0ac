/** A thousand sagas wait for one lock: what they cost the database while they wait, and how soon each starts after the one before it. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { quantile } from '../../../support/quantiles.js';
import { until } from '../../../support/until.js';
import { repeat } from '../closed-loop.js';
import { serverStatus } from '../gauges.js';
import { oneStepSaga, unwatched, withPool } from '../load/index.js';
import { FULL_LOAD, type Scenario } from './scenario.js';

const WAITERS = 1_000;

export const locks: Scenario = {
  name: 'locks',
  title: 'the statements of 1,000 waiters for one lock, and the time from the last response of a holder to the first call of the next',
  async run({ ground, settings, figures }) {
    const answeredAtMs: number[] = [];
    let isPending = true;
    const participant = createServer((request, response) => {
      if (!isPending) answeredAtMs.push(performance.now());
      request.resume();
      response.writeHead(isPending ? 202 : 204, { 'retry-after': '1' }).end();
    }).listen(0, '127.0.0.1');
    ground.started({ stop: async () => void participant.close() });
    await once(participant, 'listening');
    const { url, connection } = await ground.database();
    const { baseUrl } = await ground.coordinator(url, { account: `http://127.0.0.1:${(participant.address() as AddressInfo).port}` });
    const start = unwatched(oneStepSaga('account.change', { lock: 'account/1', policy: 'patient' }));
    await withPool(baseUrl, FULL_LOAD, (pool) => repeat(FULL_LOAD, WAITERS + 1, async () => (await pool.request(start)).body.dump()));
    const [before, waitMs] = [await serverStatus(connection, 'Questions'), settings.rounds * settings.roundMs];
    await pause(waitMs);
    figures.add(
      'locks.waiting_statements_per_s',
      'per second',
      (((await serverStatus(connection, 'Questions')) - before) * 1_000) / waitMs,
    );
    isPending = false;
    await until('all waiters have had their turn', async () => answeredAtMs.length > WAITERS, { everyMs: 100, withinMs: 300_000 });
    const gapsMs = answeredAtMs
      .slice(1)
      .map((atMs, index) => atMs - answeredAtMs[index]!)
      .sort((a, b) => a - b);
    figures.add('locks.next_p50_ms', 'ms', quantile(gapsMs, 0.5));
    figures.add('locks.next_p99_ms', 'ms', quantile(gapsMs, 0.99));
  },
};
