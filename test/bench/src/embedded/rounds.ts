/** The load of the embedded scenario. Each contender runs it in its own process, as an application that starts sagas would. */
import type { Transfer } from '../../../support/bank.js';
import { closedLoop } from '../closed-loop.js';

/** So many that transfers seldom wait for each other's rows. */
export const ACCOUNTS = 10_000;

export interface Round {
  readonly inFlight: number;
  readonly durationMs: number;
  readonly count: number | undefined;
}

/** Tells the parent process that this one is ready, and answers each `Round` with what was measured. */
export function serveRounds(transfer: (transfer: Transfer) => Promise<void>): void {
  let count = 0;
  const next = () => {
    count += 1;
    return transfer({ from: 1 + (count % ACCOUNTS), to: 1 + ((count + ACCOUNTS / 2) % ACCOUNTS), amount: 1 });
  };
  process.on('message', ({ inFlight, durationMs, count: times }: Round) => {
    void closedLoop(inFlight, durationMs, next, times).then((measured) => process.send?.(measured));
  });
  process.send?.('ready');
}
