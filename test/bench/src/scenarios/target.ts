/**
 * A server of somebody else, by the same driver in the same run: the same two calls, the caller waits for the outcome. That it really makes the calls is
 * counted at the participant. It is compared with direct calls, and with our own coordinator on its own API.
 */
import { freePort } from '../../../support/ports.js';
import { closedLoop, inTurn } from '../closed-loop.js';
import { startDtm } from '../dtm-server.js';
import { directWork, dtmPaths, dtmWork, transactionWork, twoStepSaga, type Work, withPool } from '../load/index.js';
import type { NoOpParticipant } from '../processes.js';
import { measureAgainstDirect } from '../saga-scenario.js';
import { shortRounds } from '../settings.js';
import { type Bench, FULL_LOAD, plainGround, type Scenario } from './scenario.js';

export const target: Scenario = {
  name: 'target',
  title: '2-step saga through the server of --target, against direct calls and against Assent',
  async run(bench) {
    if (bench.target === null) throw new Error('the scenario target needs --target URL --wire dtm');
    const { participant, coordinator } = await plainGround(bench);
    const url = bench.target.url === 'dtm' ? await startDtm(bench.ground) : (bench.target.url ?? (await startOwn(bench, participant)));
    for (const inFlight of bench.settings.levels) {
      bench.say(`${inFlight} in flight`);
      await measureTarget(bench, url, participant, inFlight);
      await withPool(url, FULL_LOAD * 2, (theirs) =>
        withPool(coordinator.baseUrl, FULL_LOAD * 2, (ours) =>
          compare(bench, inFlight, [transactionWork(ours, twoStepSaga), dtmWork(theirs, participant.baseUrl)]),
        ),
      );
    }
  },
};

/** A coordinator of this build that serves the wire of others. Returns where. */
async function startOwn({ ground }: Bench, participant: NoOpParticipant): Promise<string> {
  const port = await freePort();
  const { url } = await ground.database();
  await ground.coordinator(url, {}, { env: { ASSENT_DTM_PORT: String(port), ASSENT_DTM_ORIGINS: participant.baseUrl } });
  return `http://127.0.0.1:${port}`;
}

/** `works`: a saga through our coordinator, and one through the target. */
async function compare({ settings, figures }: Bench, inFlight: number, works: readonly [Work, Work]): Promise<void> {
  for (const load of [FULL_LOAD, inFlight]) for (const work of works) await closedLoop(load, settings.warmUpMs, work);
  const pairs = await inTurn(inFlight, shortRounds(settings), works);
  const ratios = pairs.map(([ours, theirs]) => ours.perSecond / theirs.perSecond);
  figures.add(`target.${inFlight}.assent_against_it`, 'ratio', ratios);
}

async function measureTarget({ settings, figures }: Bench, url: string, participant: NoOpParticipant, inFlight: number): Promise<void> {
  const before = await participant.calls();
  await withPool(participant.baseUrl, inFlight, (direct) =>
    withPool(url, inFlight, async (pool) => {
      let asked = 0;
      let directly = 0;
      const through = dtmWork(pool, participant.baseUrl);
      const calls = directWork(direct, dtmPaths);
      const works = {
        direct: async () => {
          await calls();
          directly += dtmPaths.length;
        },
        through: async () => {
          await through();
          asked += dtmPaths.length;
        },
      };
      const measured = await measureAgainstDirect(works, inFlight, settings.rounds, settings.roundMs, settings.warmUpMs / 2);
      const made = (await participant.calls()) - before - directly;
      if (made < asked) throw new Error(`${url} said that ${asked} calls had succeeded, but made ${made}`);
      figures.add(`target.${inFlight}.ratio`, 'ratio', measured.ratios);
      figures.add(`target.${inFlight}.tx_per_s`, 'per second', measured.saga.perSecond);
      figures.add(`target.${inFlight}.direct_per_s`, 'per second', measured.direct.perSecond);
      figures.add(`target.${inFlight}.p50_ms`, 'ms', measured.saga.p50Ms);
      figures.add(`target.${inFlight}.p99_ms`, 'ms', measured.saga.p99Ms);
      figures.add(`target.${inFlight}.failures`, 'count', measured.saga.failures + measured.direct.failures);
    }),
  );
}
