/**
 * One run of a saga function (docs/code-sagas.md#how-it-runs). The function receives one recorded outcome per turn, so that every replay
 * takes the same path. After the last outcome, the entries that the function has newly requested are sent as the response, and the
 * suspended function is abandoned.
 */
import { performance } from 'node:perf_hooks';
// These are imported because tests of sagas may replace the global timers.
import { clearTimeout, setTimeout } from 'node:timers';
import { errorOf } from '@assent/context';
import { answerWith, misuse, rejectionIn, type SagaAnswer } from './answer.js';
import { Arm } from './arm.js';
import type { SagaFunction } from './context.js';
import { SagaChangedError } from './errors.js';
import { clockStepMs, extensionOf, movedDateWarning } from './extensions.js';
import type { SagaCall, SagaHistory } from './history.js';
import { Holds, type Selection } from './holds.js';
import type { Input } from './input.js';
import { type Entry, Ledger } from './ledger.js';
import { Methods } from './methods.js';
import type { PromiseNode } from './promise-graph.js';
import { PromiseWatcher } from './promise-watcher.js';
import { Races } from './races.js';
import { type InlineStep, isStep, isTimer, type Request, Requests } from './requests.js';
import { Responses } from './responses.js';
import { Values } from './values.js';
import { Waits } from './waits.js';
import { warnOnce } from './warnings.js';

/** How long a run delays its response while the function is awaiting I/O that it started outside `saga.value`. */
const IO_WAIT_MS = 5_000;
/** The shorter delay for a promise that may or may not stand for I/O. If it is only a semaphore, for example, the delay is wasted. */
const POSSIBLE_IO_WAIT_MS = 1_000;
/** How many unexpected requests an error message lists. */
const MAX_NAMED = 3;

export type Purpose =
  /** `askedMs` holds the durations that earlier runs of this call asked for (see `RunEnd`). */
  | { readonly kind: 'respond'; readonly askedMs: Map<string, number | undefined>; readonly isContinuation?: true }
  /** Only checks that the function matches the history. It calls no `saga.value` callback after the end of the history. */
  | { readonly kind: 'check' }
  /** Stops at an inline step. It compares only ids, so that a changed payload of an earlier step cannot block the compensation. */
  | { readonly kind: 'find'; readonly id: string }
  /** Stops once the function has asked for every marker in the history of an inline call. */
  | { readonly kind: 'markers' };

export type RunEnd =
  | SagaAnswer
  | { readonly kind: 'found'; readonly step: InlineStep; readonly knowsMarkers: boolean }
  /** A second run must show whether the function does I/O, or whether a longer sleep is new code or differs in every run. */
  | { readonly kind: 'repeat'; readonly afterMs?: number };

type Exit = { readonly result: unknown } | { readonly error: unknown };

export class Run {
  private readonly ledger: Ledger;
  private readonly values: Values;
  private readonly watcher: PromiseWatcher;
  private readonly waits: Waits;
  private readonly races: Races;
  private readonly holds: Holds;
  private readonly methods: Methods;
  private readonly responses: Responses;
  private exit: Exit | undefined;
  /** The entry whose outcome started the current turn. */
  private cause: Request | undefined;
  private idleSinceMs: number | undefined;
  private timer: NodeJS.Timeout | undefined;
  /** The functions that settle the promise from `start`. They are `undefined` once the run has ended. */
  private settlers: { readonly resolve: (end: RunEnd) => void; readonly reject: (error: Error) => void } | undefined;

  /** `endsAtMs` is the time by which the run must have ended, on the clock of `performance.now`. */
  constructor(
    private readonly code: SagaFunction,
    readonly history: SagaHistory,
    readonly call: SagaCall & { readonly endsAtMs: number },
    private readonly purpose: Purpose,
  ) {
    const watcher = new PromiseWatcher(code, history.rules);
    this.watcher = watcher;
    const { graph } = watcher;
    const requests = new Requests(history);
    const ledger = new Ledger(history, purpose.kind === 'find' || purpose.kind === 'markers' ? 'ids' : 'content', {
      entered: (request, promise) => this.entered(request, promise),
      succeeded: ({ id, kind }) => {
        if (kind === 'pivot') requests.committedBy = id;
      },
    });
    this.ledger = ledger;
    this.values = new Values({ history, ledger, watcher, warn: call.warn, fail: (error) => this.fail(error) });
    this.waits = new Waits(history, ledger, graph);
    const attempt = <T>(work: () => T) => this.attempt(work);
    const parts = { history, call, requests, ledger, watcher, attempt, values: this.values, waits: this.waits };
    this.races = new Races(parts);
    this.holds = new Holds({ history, ledger, graph, races: this.races, warnOnce: (topic, text) => warnOnce(code, call, topic, text) });
    this.methods = new Methods({
      // On Node 20, an object that begins with a spread and then adds fields gets a new hidden class each time.
      races: this.races,
      ...parts,
      hasEnded: () => this.settlers === undefined,
      mayRecord: () => this.settlers !== undefined && this.isComplete,
      mayRead: () => this.mayRead(),
      stopsAt: (id, step) => {
        const isWanted = purpose.kind === 'find' && purpose.id === id;
        if (isWanted) this.end({ kind: 'found', step, knowsMarkers: this.values.markerError() === undefined });
        return isWanted;
      },
    });
    this.responses = new Responses({ methods: this.methods, ...parts });
  }

  start(input: Input): Promise<RunEnd> {
    const { code } = this;
    const root = new Arm();
    this.responses.input = input.record;
    return new Promise((resolve, reject) => {
      this.settlers = { resolve, reject };
      const exited = (exit: Exit) => {
        this.exit = exit;
        this.watcher.endTurnSoon();
      };
      const run = async () => code(input.value, this.methods.contextOf(root));
      const work = () =>
        void run().then(
          (result) => exited({ result }),
          (error: unknown) => exited({ error }),
        );
      this.watcher.start(root, work, () => this.turnEnded());
    });
  }

  /** Notes that an inline step's callbacks are about to run. If they use the saga context, they now get an error instead of hanging. */
  runsCallbacks(): void {
    this.methods.areCallbacksRunning = true;
  }

  /** A continuation may be dropped, so it leaves the callback of a new value, which may be slow or costly, to the `next` call. */
  private mayRead(): boolean {
    const { purpose } = this;
    if (purpose.kind !== 'respond' || !purpose.isContinuation) return !(purpose.kind === 'check' && this.isComplete);
    this.end({ kind: 'repeat' });
    return false;
  }

  /** Calls `work`, and ends the run if it throws. It does not rethrow, because the function could mistake that for a step's rejection. */
  private attempt<T>(work: () => T): T | undefined {
    return this.check(() => {
      if (this.watcher.isInCallback) throw misuse('the callback of saga.value cannot use the saga. Move that call out of it');
      return work();
    });
  }

  private check<T>(work: () => T): T | undefined {
    if (this.settlers === undefined) return undefined;
    try {
      return work();
    } catch (error) {
      // If an earlier run got further, a deployment caused the error. Retry instead of aborting, so that it can be rolled back.
      const isNewMistake = this.ledger.isOrdered && this.ledger.firstMissing !== undefined;
      this.fail(isNewMistake ? new SagaChangedError(errorOf(error).message) : error);
      return undefined;
    }
  }

  private entered(request: Request, promise: Promise<unknown>): PromiseNode | undefined {
    const node = this.watcher.nodeOf(promise);
    if (node !== undefined) node.request = request;
    this.idleSinceMs = undefined;
    this.watcher.endTurnSoon();
    return node;
  }

  /** True if the function has requested everything that is recorded. Only then do its result, rejection and new steps count. */
  private get isComplete(): boolean {
    return this.ledger.comparison === 'content' && this.ledger.firstMissing === undefined;
  }

  private turnEnded(): void {
    this.watcher.graph.endTurn(this.cause);
    this.cause = undefined;
    this.check(() => {
      this.waits.refuseSecondReaders();
      this.races.clearWayForPivots();
    });
    try {
      if (this.purpose.kind === 'markers' && this.values.markerError() === undefined) this.end({ kind: 'succeeded', result: null });
      if (this.settlers !== undefined) this.advance();
    } catch (error) {
      this.fail(error);
    }
  }

  private advance(): void {
    const { exit, ledger, isComplete } = this;
    if (exit !== undefined && 'error' in exit && (isComplete || rejectionIn(exit.error) === undefined)) throw exit.error;
    if (exit !== undefined && 'result' in exit) this.dropTimers(exit.result);
    if (exit !== undefined && 'result' in exit && isComplete && this.isFinished()) this.finish(exit.result);
    else if (ledger.next !== undefined) this.deliver(ledger.next);
    else if (this.values.reading > 0) this.awaitValues();
    else if (ledger.reordered !== undefined) this.after(this.ioWaitMs(), () => this.deliver(ledger.reordered!));
    else if (isComplete) this.respond([...ledger.open.values()]);
    else this.awaitMissing();
  }

  private deliver(entry: Entry): void {
    this.watcher.endTurnSoon();
    if (this.postpones(entry)) return;
    const warning = movedDateWarning(entry, this.history);
    if (warning !== undefined) warnOnce(this.code, this.call, 'date', warning);
    this.cause = entry.request;
    this.watcher.graph.cause = entry.node;
    this.ledger.deliver(entry);
    this.races.delivered(entry);
  }

  /** Returns true if the entry is a sleep or a wait that must not end yet, because the function now asks for more time. */
  private postpones(entry: Entry): boolean {
    const { purpose, ledger } = this;
    const span = extensionOf(entry, this.history);
    if (span === undefined || purpose.kind !== 'respond') return false;
    const { askedMs } = purpose;
    if (!askedMs.has(entry.recordedAs)) {
      for (const [id, { request }] of ledger.open) askedMs.set(id, request.span?.forMs);
      this.end({ kind: 'repeat', afterMs: clockStepMs([...ledger.open.values()], this.history) });
      return true;
    }
    const isStable = askedMs.get(entry.recordedAs) === span.forMs;
    if (isStable) ledger.extend(entry, span);
    return isStable;
  }

  /** Drops the sleeps of a function that has returned. If it continues, so are its waits, whose signals now belong to the successor. */
  private dropTimers(result: unknown): void {
    const continues = this.methods.successorIn(result) !== undefined;
    for (const entry of this.ledger.open.values()) {
      const { request, node } = entry;
      if (!(continues ? isTimer(request) : request.kind === 'sleep' && this.history.rules === 2)) continue;
      this.ledger.drop(entry);
      if (request.kind === 'sleep' && node !== undefined && node.handlers > 0 && !node.isOutrun)
        warnOnce(this.code, this.call, 'sleep', `the sleep "${request.id}" was dropped at the return, so the code after it never runs`);
    }
  }

  /**
   * True if the saga can finish now that its function has returned. Open steps must finish first. A wait that has already received its
   * signal is still delivered, because a callback may act on it. Under the earlier rules, the sleeps of background helpers are kept.
   */
  private isFinished(): boolean {
    const { ledger, watcher, holds } = this;
    holds.refuseAbandonedSteps();
    const isDropped = ({ request: { id, kind }, node }: Entry) =>
      (kind === 'signal' && ledger.find(id)?.result === undefined) ||
      (kind === 'sleep' && ledger.isOrdered && (node?.isOutrun === true || !watcher.graph.hasBackgroundWork));
    return [...ledger.open.values()].every(isDropped);
  }

  private finish(result: unknown): void {
    const { graph } = this.watcher;
    this.afterOwnIo(graph.hasBackgroundWork ? this.ioWaitMs() : 0, () => {
      if (graph.unhandled !== undefined) throw graph.unhandled.error;
      this.ledger.requireSameDrops();
      const successor = this.methods.successorIn(result);
      this.conclude(successor === undefined ? answerWith(result, this.call.warn) : this.responses.continueWith(successor));
    });
  }

  /** Waits for the running `saga.value` callbacks. If the call is about to time out, responds with the values that are ready so far. */
  private awaitValues(): void {
    this.after(Number.POSITIVE_INFINITY, () => {
      if (!this.isComplete || !this.ledger.isOrdered || this.values.members.length === 0)
        throw new SagaChangedError('a function of saga.value has not returned in time');
      this.conclude(this.responses.next({ ready: [], held: [] }, 'none'));
    });
  }

  private awaitMissing(): void {
    const { ledger, purpose } = this;
    this.after(this.missingWaitMs(), () => {
      const id = ledger.firstMissing ?? (purpose.kind === 'find' ? purpose.id : '');
      const others = [...ledger.open.values()].filter(({ isNew }) => isNew).map(({ request }) => `"${request.id}"`);
      const instead = others.length === 0 ? '' : `. It requests ${others.slice(-MAX_NAMED).join(', ')} instead`;
      throw new SagaChangedError(`the step "${id}" has run, but the function does not come to it any more${instead}`);
    });
  }

  /** How long to wait for the function to request the remaining recorded entries. It can still do so only if it is awaiting I/O. */
  private missingWaitMs(): number {
    const { exit, ledger } = this;
    if (exit !== undefined) return this.watcher.graph.hasBackgroundWork ? IO_WAIT_MS : this.ioWaitMs();
    if (ledger.isOrdered && ledger.open.size > 0 && this.ioWaitMs() === 0) return POSSIBLE_IO_WAIT_MS;
    return [...ledger.open.values()].some(({ isNew }) => isNew) ? IO_WAIT_MS : Number.POSITIVE_INFINITY;
  }

  private respond(open: readonly Entry[]): void {
    if (open.length === 0) {
      this.after(Number.POSITIVE_INFINITY, () => {
        throw new SagaChangedError('the function has neither named a step nor returned in time');
      });
      return;
    }
    this.ledger.requireSameDrops();
    if (this.exit !== undefined) this.holds.refuseStrays();
    const selection = this.holds.select();
    // A step triggers another call when it finishes. Without a step, code that awaits I/O would be delayed until a sleep or wait ends.
    const hasStep = (entries: readonly Entry[]) => entries.some(({ request }) => isStep(request));
    const needsNoWait = hasStep(selection.ready) || !this.ledger.isOrdered || (hasStep(open) && !this.watcher.graph.waitsOutside);
    this.afterOwnIo(needsNoWait ? 0 : this.ioWaitMs(), () => this.conclude(this.responseTo(selection)));
  }

  /** No wait ends while a pivot runs. So the waits of a race go first, which lets a cancellation that has already arrived win. */
  private responseTo({ ready, held }: Selection): SagaAnswer {
    const pivot = ready.find(({ request }) => request.kind === 'pivot');
    const rival = pivot && ready.find(({ arm }) => arm.competesWith(pivot.arm));
    if (rival === undefined) return this.responses.next({ ready, held }, 'any');
    // The coordinator calls again at once only if the response records something.
    this.values.mark(rival.request.id);
    return this.responses.next({ ready: ready.filter((entry) => entry !== pivot), held }, 'none');
  }

  private ioWaitMs(): number {
    const { graph } = this.watcher;
    return graph.waitsOutside ? IO_WAIT_MS : graph.mayWaitOutside ? POSSIBLE_IO_WAIT_MS : 0;
  }

  /** Like `after`, but does not wait for a function that has never started any I/O. */
  private afterOwnIo(waitMs: number, work: () => void): void {
    const isSuspect = waitMs > 0 && this.history.rules === 2;
    const io = isSuspect ? this.watcher.outside.suspect() : 'some';
    if (io === 'unknown') this.end({ kind: 'repeat' });
    else this.after(io === 'some' ? waitMs : 0, work);
  }

  /** Calls `work` once the function has requested nothing for `waitMs`, or the deadline is reached. Replaces any earlier timer. */
  private after(waitMs: number, work: () => void): void {
    const nowMs = performance.now();
    this.idleSinceMs ??= nowMs;
    const leftMs = Math.min(this.idleSinceMs + waitMs, this.call.endsAtMs) - nowMs;
    clearTimeout(this.timer);
    if (leftMs <= 0) work();
    else this.timer = this.watcher.callback(() => setTimeout(() => this.watcher.endTurnSoon(), Math.ceil(leftMs)));
  }

  /** Ends the run with a response, unless the code is older than one of the saga's markers. */
  private conclude(answer: SagaAnswer): void {
    const error = this.values.markerError();
    if (error !== undefined) this.close()?.reject(error);
    else this.end(this.purpose.kind === 'respond' ? this.responses.final(answer) : answer);
  }

  private end(end: RunEnd): void {
    this.close()?.resolve(end);
  }

  private fail(error: unknown): void {
    const rejection = rejectionIn(error);
    if (rejection === undefined) this.close()?.reject(this.values.explained(errorOf(error)));
    else this.conclude(rejection);
  }

  private close(): Run['settlers'] {
    const { settlers } = this;
    if (settlers === undefined) return undefined;
    this.settlers = undefined;
    clearTimeout(this.timer);
    this.watcher.close();
    this.values.close();
    return settlers;
  }
}
