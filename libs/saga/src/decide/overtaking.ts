/** Warns where a function goes on after a step has gone wrong, although something that belongs to that step can still arrive. */
import type { Promises } from '../promises/index.js';
import { isStep } from '../read/entries.js';
import type { Rules } from '../read/rules.js';
import type { Entry, Ledger } from '../run/ledger.js';
import type { Warnings } from '../run/warnings.js';

interface OvertakingParts {
  readonly rules: Rules;
  readonly ledger: Ledger;
  readonly promises: Promises;
  readonly warnings: Warnings;
}

export class Overtaking {
  /** The delivered steps that their participants have rejected, and those that the coordinator has given up. */
  private readonly rejected: Entry[] = [];
  private readonly failed: Entry[] = [];
  /** The entry whose outcome led the function to return. */
  private returnedAfter: Entry | undefined;

  constructor(private readonly parts: OvertakingParts) {}

  returned(): void {
    this.returnedAfter = this.parts.ledger.cause;
  }

  delivering(entry: Entry): void {
    if (!isStep(entry.request)) return;
    const { refused, failed } = this.parts.ledger.find(entry.recordedAs) ?? {};
    if (refused !== undefined) (failed ? this.failed : this.rejected).push(entry);
    else if (this.parts.rules.holdsCleanups) this.hintAtLateSibling(entry);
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

  /** The function has computed its reaction to the rejection without this step. */
  private hintAtLateSibling(sibling: Entry): void {
    const { ledger, promises, warnings } = this.parts;
    const responseOf = ({ recordedAs }: Entry) => ledger.find(recordedAs)?.namedAfter;
    const isSibling = (one: Entry) => responseOf(one) === responseOf(sibling) && !one.arm.isClosed && !sibling.arm.isClosed;
    const first = this.rejected.find((one) => isSibling(one) && !one.arm.competesWith(sibling.arm) && this.hasReactedTo(one));
    if (first === undefined) return;
    // In a pool of workers, each handles its own rejections, and the function still waits for all of them.
    const isStillAwaited = this.returnedAfter === undefined && sibling.usage?.isAwaited === true && promises.awaitsAllInputs;
    if (isStillAwaited) return;
    warnings.hint(
      'sibling',
      `"${sibling.request.id}" has succeeded after the function had already reacted to the rejection of "${first.request.id}". To see all outcomes first, use Promise.allSettled`,
    );
  }

  private hasReactedTo(rejected: Entry): boolean {
    const leadsBack = (cause: Entry | undefined): boolean => cause !== undefined && (cause === rejected || leadsBack(cause.cause));
    return leadsBack(this.returnedAfter) || this.parts.ledger.entries.some(({ request, cause }) => isStep(request) && leadsBack(cause));
  }
}
