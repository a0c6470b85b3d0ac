/** Tracks which signals the function has read, and lets a new wait replace one that lost a race (docs/saga-rules.md#signals). */

import { misuse } from '../api/answer.js';
import type { Promises } from '../promises/index.js';
import { hasSignal } from '../read/entries.js';
import type { SagaHistory } from '../read/history.js';
import type { Rules } from '../read/rules.js';
import type { Entry, Ledger } from './ledger.js';

interface WaitParts {
  readonly history: SagaHistory;
  readonly rules: Rules;
  readonly ledger: Ledger;
  readonly promises: Promises;
}

export class Waits {
  /** The replaced waits, each with the number of promises that had been derived from it by then. */
  private readonly replaced = new Map<Entry, number>();

  constructor(private readonly parts: WaitParts) {}

  /** The ids of the waits that hold a signal which the function has not received. */
  get unread(): readonly string[] {
    const { steps } = this.parts.history;
    const isUnread = (id: string) => {
      const wait = this.parts.ledger.entries.find(({ request }) => request.id === id);
      return wait === undefined || !(wait.isDropped || this.wasReceived(wait));
    };
    return Object.keys(steps).filter((id) => hasSignal(steps[id]!) && isUnread(id));
  }

  /** False if the wait is open, was never awaited, or was awaited only in races that had settled. */
  wasReceived(wait: Entry): boolean {
    return !this.parts.ledger.open.has(wait.recordedAs) && (wait.usage?.uses ?? 0) > 0 && !this.hasLost(wait);
  }

  /** Prepares a new wait. Two live waits for one name are an error, because a signal has only one reader. */
  makeRoomFor(name: string): void {
    const { ledger, rules, promises } = this.parts;
    if (rules.replacesLostWaits) promises.markLosers();
    for (const wait of ledger.entries) {
      if (wait.request.kind !== 'signal' || wait.request.subject !== name || wait.isDropped) continue;
      const isOpen = ledger.open.has(wait.recordedAs);
      if (rules.replacesLostWaits && this.hasLost(wait) && (isOpen || hasSignal(ledger.find(wait.recordedAs) ?? {}))) {
        this.replaced.set(wait, wait.usage!.uses);
        ledger.drop(wait);
      } else if (isOpen) {
        throw misuse(`a wait for the signal "${name}" is still open. Reuse its promise, or give it a "timeoutMs", or use saga.race`);
      }
    }
  }

  refuseSecondReaders(): void {
    for (const [{ usage, request }, uses] of this.replaced) {
      if (usage!.uses > uses)
        throw misuse(`the wait "${request.id}" lost a race and was replaced by a later wait for its signal. Await only the later one`);
    }
  }

  /** A wait whose callback has requested something has had a reader, even if it lost its race. */
  private hasLost(wait: Entry): boolean {
    return (
      wait.usage?.isOutrun === true &&
      !(this.parts.rules.replacesLostWaits && this.parts.ledger.entries.some(({ cause }) => cause === wait))
    );
  }
}
