/** Tracks which signals the function has read, and lets a new wait replace one that lost a race (docs/saga-rules.md#signals). */
import { misuse } from './answer.js';
import type { SagaHistory } from './history.js';
import type { Entry, Ledger } from './ledger.js';
import type { PromiseGraph } from './promise-graph.js';
import { hasSignal } from './requests.js';

export class Waits {
  /** The replaced waits, each with the number of promises that had been derived from it by then. */
  private readonly replaced = new Map<Entry, number>();

  constructor(
    private readonly history: SagaHistory,
    private readonly ledger: Ledger,
    private readonly graph: PromiseGraph,
  ) {}

  /** The ids of the waits that hold a signal which the function has not received. */
  get unread(): readonly string[] {
    const { steps } = this.history;
    const isUnread = (id: string) => {
      const wait = this.ledger.entries.find(({ request }) => request.id === id);
      return wait === undefined || !(wait.isDropped || this.wasReceived(wait));
    };
    return Object.keys(steps).filter((id) => hasSignal(steps[id]!) && isUnread(id));
  }

  /** False if the wait is open, was never awaited, or was awaited only in races that had settled. */
  wasReceived(wait: Entry): boolean {
    return !this.ledger.open.has(wait.recordedAs) && (wait.node?.derived.length ?? 0) > 0 && !this.hasLost(wait);
  }

  /** Prepares a new wait. Two live waits for one name are an error, because a signal has only one reader. */
  makeRoomFor(name: string): void {
    const { ledger, history } = this;
    if (history.rules === 2) this.graph.markLosers();
    for (const wait of ledger.entries) {
      if (wait.request.kind !== 'signal' || wait.request.subject !== name || wait.isDropped) continue;
      const isOpen = ledger.open.has(wait.recordedAs);
      if (history.rules === 2 && this.hasLost(wait) && (isOpen || hasSignal(ledger.find(wait.recordedAs) ?? {}))) {
        this.replaced.set(wait, wait.node!.derived.length);
        ledger.drop(wait);
      } else if (isOpen) {
        throw misuse(`a wait for the signal "${name}" is still open. Reuse its promise, or give it a "timeoutMs", or use saga.race`);
      }
    }
  }

  refuseSecondReaders(): void {
    for (const [{ node, request }, derived] of this.replaced) {
      if (node!.derived.length > derived)
        throw misuse(`the wait "${request.id}" lost a race and was replaced by a later wait for its signal. Await only the later one`);
    }
  }

  /** A wait whose callback has requested something has had a reader, even if it lost its race. */
  private hasLost(wait: Entry): boolean {
    return wait.node?.isOutrun === true && !(this.history.rules === 2 && this.ledger.entries.some(({ cause }) => cause === wait));
  }
}
