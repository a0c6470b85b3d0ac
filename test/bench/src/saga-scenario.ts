/**
 * The 2-step saga with no-op participants, its caller waiting for the outcome, against the same two calls made directly, in the same run.
 * One in flight is measured after a warm-up at 64, because a cold process needs ten times the CPU for each transaction.
 */
import { median } from '../../support/quantiles.js';
import { closedLoop, inTurn, type Measured } from './closed-loop.js';
import { directWork, transactionWork, twoStepSaga, type Work, withPool } from './load/index.js';

export interface Targets {
  readonly coordinator: string;
  readonly participant: string;
}

export interface SagaFigures {
  readonly inFlight: number;
  readonly direct: Measured;
  readonly saga: Measured;
  readonly ratio: number;
  /** Of each round. */
  readonly ratios: readonly number[];
}

const DIRECT_WARM_UP_MS = 500;

/** Medians of `rounds` rounds, each direct first, then through the coordinator. */
export async function measureSaga(
  targets: Targets,
  inFlight: number,
  rounds: number,
  durationMs: number,
  warmUpMs = 2_000,
): Promise<SagaFigures> {
  return withPool(targets.participant, inFlight, (direct) =>
    withPool(targets.coordinator, inFlight, async (coordinator) => {
      const works = { direct: directWork(direct), through: transactionWork(coordinator, twoStepSaga) };
      return { inFlight, ...(await measureAgainstDirect(works, inFlight, rounds, durationMs, warmUpMs)) };
    }),
  );
}

/** Direct calls and the same through a server, round by round, so that a machine that drifts slows both. */
export async function measureAgainstDirect(
  works: { readonly direct: Work; readonly through: Work },
  inFlight: number,
  rounds: number,
  durationMs: number,
  warmUpMs: number,
): Promise<Omit<SagaFigures, 'inFlight'>> {
  await closedLoop(inFlight, Math.min(warmUpMs, DIRECT_WARM_UP_MS), works.direct);
  await closedLoop(inFlight, warmUpMs, works.through);
  const pairs = await inTurn(inFlight, { rounds, roundMs: durationMs }, [works.direct, works.through]);
  const ratios = pairs.map(([direct, through]) => through.perSecond / direct.perSecond);
  return {
    direct: middle(pairs.map(([direct]) => direct)),
    saga: middle(pairs.map(([, through]) => through)),
    ratio: median(ratios),
    ratios,
  };
}

/** The round with the median throughput. */
export function middle<Round extends Measured>(rounds: readonly Round[]): Round {
  const wanted = median(rounds.map((round) => round.perSecond));
  return rounds.find((round) => round.perSecond === wanted) as Round;
}
