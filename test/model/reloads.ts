import type { Transaction } from '@assent/protocol';
import type { Machine, Scenario } from './world.js';

export class Reloads {
  readonly #known = new Map<Transaction, Transaction>();

  constructor(
    private readonly machine: Machine,
    private readonly scenario: Scenario,
  ) {}

  /** The state that another node would load after a crash if `tx` were durable. Cached, because most worlds share their images. */
  of(tx: Transaction): Transaction {
    const known = this.#known.get(tx);
    if (known !== undefined) return known;
    const { gid, name, businessKey, createdBy, createdAtMs } = tx;
    const origin = { gid, name, businessKey, createdBy, createdAtMs };
    const { imageOf, load } = this.machine;
    const loaded = load({ origin, image: imageOf(tx), policy: this.scenario.policy, version: 1, finishedAtMs: null });
    this.#known.set(tx, loaded);
    return loaded;
  }
}
