/**
 * Decides what happens at the end of each turn of a saga function. The function receives one recorded outcome per turn, so that every
 * replay takes the same path. After the last outcome, the entries that it has newly requested are sent as the response, and the suspended
 * function is abandoned.
 */

import { answerWith, rejectionIn, type SagaAnswer } from '../api/answer.js';
import { SagaChangedError } from '../api/errors.js';
import type { Promises } from '../promises/index.js';
import { isStep, isTimer } from '../read/entries.js';
import type { SagaCall, SagaHistory } from '../read/history.js';
import type { Rules } from '../read/rules.js';
import type { Conclusion } from '../respond/conclusion.js';
import type { Responses, Selection } from '../respond/responses.js';
import type { Entry, Ledger } from '../run/ledger.js';
import type { Methods } from '../run/methods.js';
import type { Purpose } from '../run/purpose.js';
import type { Races } from '../run/races.js';
import type { Values } from '../run/values.js';
import type { Waits } from '../run/waits.js';
import type { Delays } from './delays.js';
import { clockStepMs, extensionOf, movedDateWarning } from './extensions.js';
import type { Holds } from './holds.js';

/** How many unexpected requests an error message lists. */
const MAX_NAMED = 3;

type Exit = { readonly result: unknown } | { readonly error: unknown };

interface TurnParts {
  readonly history: SagaHistory;
  readonly rules: Rules;
  readonly call: SagaCall;
  readonly purpose: Purpose;
  readonly promises: Promises;
  readonly ledger: Ledger;
  readonly values: Values;
  readonly waits: Waits;
  readonly races: Races;
  readonly methods: Methods;
  readonly holds: Holds;
  readonly delays: Delays;
  readonly responses: Responses;
  readonly conclusion: Conclusion;
  readonly warnOnce: (topic: string, message: string) => void;
}

const hasStep = (entries: readonly Entry[]) => entries.some(({ request }) => isStep(request));

export class Turns {
  private exit: Exit | undefined;

  constructor(private readonly parts: TurnParts) {}

  /** Notes that the function has returned or thrown. */
  exited(exit: Exit): void {
    this.exit = exit;
    this.parts.promises.endTurnSoon();
  }

  ended(): void {
    const { purpose, values, waits, races, conclusion } = this.parts;
    conclusion.check(() => {
      waits.refuseSecondReaders();
      races.clearWayForPivots();
    });
    try {
      if (purpose.kind === 'markers' && values.markerError() === undefined) conclusion.end({ kind: 'succeeded', result: null });
      if (!conclusion.hasEnded) this.advance();
    } catch (error) {
      conclusion.fail(error);
    }
  }

  private advance(): void {
    const { ledger, values, delays } = this.parts;
    const { exit } = this;
    const { isComplete } = ledger;
    if (exit !== undefined && 'error' in exit && (isComplete || rejectionIn(exit.error) === undefined)) throw exit.error;
    if (exit !== undefined && 'result' in exit) this.dropTimers(exit.result);
    if (exit !== undefined && 'result' in exit && isComplete && this.isFinished()) this.finish(exit.result);
    else if (ledger.next !== undefined) this.deliver(ledger.next);
    else if (values.reading > 0) this.awaitValues();
    else if (ledger.reordered !== undefined) delays.after(delays.forIoMs, () => this.deliver(ledger.reordered!));
    else if (isComplete) this.respond([...ledger.open.values()]);
    else this.awaitMissing();
  }

  private deliver(entry: Entry): void {
    const { history, rules, promises, ledger, races, warnOnce } = this.parts;
    promises.endTurnSoon();
    if (rules.extendsSleeps) {
      if (this.postpones(entry)) return;
      const warning = movedDateWarning(entry, history);
      if (warning !== undefined) warnOnce('date', warning);
    }
    promises.delivering(entry.request, entry.usage);
    ledger.deliver(entry);
    races.delivered(entry);
  }

  /** Returns true if the entry is a sleep or a wait that must not end yet, because the function now asks for more time. */
  private postpones(entry: Entry): boolean {
    const { history, purpose, ledger, conclusion } = this.parts;
    const span = extensionOf(entry, history);
    if (span === undefined || purpose.kind !== 'respond') return false;
    const { askedMs } = purpose;
    if (!askedMs.has(entry.recordedAs)) {
      for (const [id, { request }] of ledger.open) askedMs.set(id, request.span?.forMs);
      conclusion.end({ kind: 'repeat', afterMs: clockStepMs([...ledger.open.values()], history) });
      return true;
    }
    const isStable = askedMs.get(entry.recordedAs) === span.forMs;
    if (isStable) ledger.extend(entry, span);
    return isStable;
  }

  /** Drops the sleeps of a function that has returned. If it continues, so are its waits, whose signals now belong to the successor. */
  private dropTimers(result: unknown): void {
    const { rules, ledger, methods, warnOnce } = this.parts;
    const continues = methods.successorIn(result) !== undefined;
    for (const entry of ledger.open.values()) {
      const { request, usage } = entry;
      if (!(continues ? isTimer(request) : request.kind === 'sleep' && rules.dropsSleepsAtReturn)) continue;
      ledger.drop(entry);
      if (request.kind === 'sleep' && usage?.isAwaited === true && !usage.isOutrun)
        warnOnce('sleep', `the sleep "${request.id}" was dropped at the return, so the code after it never runs`);
    }
  }

  /**
   * True if the saga can finish now that its function has returned. Open steps must finish first. A wait that has already received its
   * signal is still delivered, because a callback may act on it. Under the earlier rules, the sleeps of background helpers are kept.
   */
  private isFinished(): boolean {
    const { rules, ledger, promises, holds } = this.parts;
    holds.refuseAbandonedSteps();
    const isDropped = ({ request: { id, kind }, usage }: Entry) =>
      (kind === 'signal' && ledger.find(id)?.result === undefined) ||
      (kind === 'sleep' && rules.ignoresIdleSleeps && (usage?.isOutrun === true || !promises.hasBackgroundWork));
    return [...ledger.open.values()].every(isDropped);
  }

  private finish(result: unknown): void {
    const { call, promises, ledger, methods, delays, responses, conclusion } = this.parts;
    this.afterOwnIo(promises.hasBackgroundWork ? delays.forIoMs : 0, () => {
      if (promises.unhandled !== undefined) throw promises.unhandled.error;
      ledger.requireSameDrops();
      const successor = methods.successorIn(result);
      conclusion.respond(successor === undefined ? answerWith(result, call.warn) : responses.continueWith(successor));
    });
  }

  /** Waits for the running `saga.value` callbacks. If the call is about to time out, responds with the values that are ready so far. */
  private awaitValues(): void {
    const { rules, ledger, values, delays, responses, conclusion } = this.parts;
    delays.after(Number.POSITIVE_INFINITY, () => {
      if (!ledger.isComplete || !rules.sendsReadyValues || values.members.length === 0)
        throw new SagaChangedError('a function of saga.value has not returned in time');
      conclusion.respond(responses.next({ ready: [], held: [] }, 'none'));
    });
  }

  private awaitMissing(): void {
    const { purpose, ledger, delays } = this.parts;
    delays.after(this.exit === undefined ? delays.forMissingMs : delays.afterExitMs, () => {
      const id = ledger.firstMissing ?? (purpose.kind === 'find' ? purpose.id : '');
      const others = [...ledger.open.values()].filter(({ isNew }) => isNew).map(({ request }) => `"${request.id}"`);
      const instead = others.length === 0 ? '' : `. It requests ${others.slice(-MAX_NAMED).join(', ')} instead`;
      throw new SagaChangedError(`the step "${id}" has run, but the function does not come to it any more${instead}`);
    });
  }

  private respond(open: readonly Entry[]): void {
    const { rules, promises, ledger, holds, delays, conclusion } = this.parts;
    if (open.length === 0) {
      delays.after(Number.POSITIVE_INFINITY, () => {
        throw new SagaChangedError('the function has neither named a step nor returned in time');
      });
      return;
    }
    ledger.requireSameDrops();
    if (this.exit !== undefined) holds.refuseStrays();
    const selection = holds.select();
    // A step triggers another call when it finishes. Without a step, code that awaits I/O would be delayed until a sleep or wait ends.
    const needsNoWait = hasStep(selection.ready) || !rules.waitsForOwnIo || (hasStep(open) && promises.pendingIo !== 'likely');
    this.afterOwnIo(needsNoWait ? 0 : delays.forIoMs, () => conclusion.respond(this.responseTo(selection)));
  }

  /** No wait ends while a pivot runs. So the waits of a race go first, which lets a cancellation that has already arrived win. */
  private responseTo({ ready, held }: Selection): SagaAnswer {
    const { values, responses } = this.parts;
    const pivot = ready.find(({ request }) => request.kind === 'pivot');
    const rival = pivot && ready.find(({ arm }) => arm.competesWith(pivot.arm));
    if (rival === undefined) return responses.next({ ready, held }, 'any');
    // The coordinator calls again at once only if the response records something.
    values.mark(rival.request.id);
    return responses.next({ ready: ready.filter((entry) => entry !== pivot), held }, 'none');
  }

  /** Like `Delays.after`, but does not wait for a function that has never started any I/O. */
  private afterOwnIo(waitMs: number, work: () => void): void {
    const { rules, promises, delays, conclusion } = this.parts;
    const io = waitMs > 0 && rules.requiresProofOfIo ? promises.startedIo() : 'some';
    if (io === 'unknown') conclusion.end({ kind: 'repeat' });
    else delays.after(io === 'some' ? waitMs : 0, work);
  }
}
