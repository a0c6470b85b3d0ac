/** How long and how much is measured. */

export interface Settings {
  readonly isQuick: boolean;
  readonly rounds: number;
  readonly roundMs: number;
  readonly warmUpMs: number;
  /** Transactions with which each side of a comparison with another product warms up. */
  readonly warmUpCount: number;
  readonly levels: readonly number[];
  /** Rows at rest, and finished rows. */
  readonly rows: number;
  /** Sagas as code that sleep, and then wake together; at most `rows`. */
  readonly asleep: number;
  /** Due transactions of one batch, for the speed of claiming. */
  readonly dueBatch: number;
  /** Transactions after which the memory of the coordinator is looked at. */
  readonly memoryTransactions: number;
  /** Transactions that a node drives when it is killed. */
  readonly orphans: number;
}

/** The same time in more rounds, for comparisons of two servers: the speed of a machine changes within seconds. */
export function shortRounds({ rounds, roundMs }: Settings): Pick<Settings, 'rounds' | 'roundMs'> {
  return { rounds: rounds * 5, roundMs: roundMs / 5 };
}

/** Like `shortRounds`, but a round under load must be many times as long as a saga, which can then take a third of a second. */
export function roundsAt(inFlight: number, settings: Settings): Pick<Settings, 'rounds' | 'roundMs'> {
  return inFlight < 64 ? shortRounds(settings) : { rounds: settings.rounds * 2, roundMs: settings.roundMs / 2 };
}

const levels = [1, 16, 64, 128];

export const fullSettings: Settings = {
  isQuick: false,
  rounds: 3,
  roundMs: 4_000,
  warmUpMs: 4_000,
  warmUpCount: 8_000,
  levels,
  rows: 1_000_000,
  asleep: 100_000,
  dueBatch: 5_000,
  // The first full garbage collection under load comes only after about 200,000 transactions.
  memoryTransactions: 600_000,
  orphans: 2_000,
};

/** Everything once and shortly: it shows that everything works, and hardly how fast. */
export const quickSettings: Settings = {
  isQuick: true,
  rounds: 1,
  roundMs: 1_000,
  warmUpMs: 1_000,
  warmUpCount: 1_000,
  levels,
  rows: 100_000,
  asleep: 5_000,
  dueBatch: 2_000,
  memoryTransactions: 15_000,
  orphans: 500,
};
