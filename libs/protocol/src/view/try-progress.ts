/** Remembers when a try of each contract has last ended. That tells a try that waits in a moving queue from one whose service is down. */
import type { BranchView } from './branch.js';

/** Beyond this number of contracts, the oldest is forgotten. */
const MAX_CONTRACTS = 1_000;

export class TryProgress {
  readonly #endedAtMs = new Map<string, number>();

  /** Records a try that has ended. For any other, it returns how long ago the last try of its contract ended, if one has. */
  observe({ contract, forward }: BranchView, nowMs: number): number | undefined {
    if (contract === undefined) return undefined;
    const known = this.#endedAtMs;
    if (forward?.outcome === 'succeeded' || forward?.outcome === 'rejected') {
      known.set(contract, nowMs);
      if (known.size > MAX_CONTRACTS) known.delete(known.keys().next().value ?? '');
      return undefined;
    }
    const endedAtMs = known.get(contract);
    return endedAtMs === undefined ? undefined : Math.round(nowMs - endedAtMs);
  }
}
