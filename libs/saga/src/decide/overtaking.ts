/** Warns where a function goes on after a step has gone wrong, although something that belongs to that step can still arrive. */
import { isStep } from '../read/entries.js';
import type { Entry, Ledger } from '../run/ledger.js';
import type { Warnings } from '../run/warnings.js';

interface OvertakingParts {
  readonly ledger: Ledger;
  readonly warnings: Warnings;
}

export class Overtaking {
  /** The delivered steps that the coordinator has given up. */
  private readonly failed: Entry[] = [];

  constructor(private readonly parts: OvertakingParts) {}

  delivering(entry: Entry): void {
    if (!isStep(entry.request)) return;
    const { refused, failed } = this.parts.ledger.find(entry.recordedAs) ?? {};
    if (refused !== undefined && failed) this.failed.push(entry);
  }

  /** The compensation of a failed step can arrive after a new step with the same content, and undo that one. Inline steps have own keys. */
  doubtRetries(fresh: readonly Entry[]): void {
    for (const { request: first } of this.failed) {
      if (first.kind !== 'step' || first.isInline) continue;
      const retry = fresh.find(({ request }) => request.check === first.check);
      if (retry === undefined || this.isCompensated(first.id)) continue;
      this.parts.warnings.doubt(
        'retry',
        `"${retry.request.id}" repeats the failed step "${first.id}", whose compensation may arrive later and undo it. Await saga.undo of the failed step first, or let one step retry with the option "attempts"`,
      );
    }
  }

  private isCompensated(step: string): boolean {
    const { entries, open } = this.parts.ledger;
    return entries.some(({ request, recordedAs }) => request.kind === 'undo' && request.subject === step && !open.has(recordedAs));
  }
}
