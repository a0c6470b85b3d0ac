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
import { type CodeStepOptions, SagaChangedError, type SagaContext, type SagaFunction } from './context.js';
import type { SagaCall, SagaHistory } from './history.js';
import type { Input } from './input.js';
import { Ledger, type OpenEntry } from './ledger.js';
import { PromiseWatcher } from './promise-watcher.js';
import { FAILED, hasSignal, type InlineStep, isStep, progressText, type Request, Requests } from './requests.js';
import { Values } from './values.js';

/** How long a run delays its response while the function is awaiting I/O that it started outside `saga.value`. */
const IO_WAIT_MS = 5_000;
/** The shorter delay for a promise that may or may not stand for I/O. If it is only a semaphore, for example, the delay is wasted. */
const POSSIBLE_IO_WAIT_MS = 1_000;

export type Purpose =
  | { readonly kind: 'respond' }
  /** Only checks that the function matches the history. It calls no `saga.value` callback after the end of the history. */
  | { readonly kind: 'check' }
  /** Stops at an inline step. It compares only ids, so that a changed payload of an earlier step cannot block the compensation. */
  | { readonly kind: 'find'; readonly id: string };

export type RunEnd = SagaAnswer | { readonly kind: 'found'; readonly step: InlineStep };

type Exit = { readonly result: unknown } | { readonly error: unknown };

export class Run {
  private readonly requests: Requests;
  private readonly ledger: Ledger;
  private readonly values: Values;
  private readonly watcher = new PromiseWatcher();
  private readonly requestsByPromise = new WeakMap<object, Request>();
  private readonly undone = new Set<string>();
  /** The promises of the waits whose outcomes have been delivered, by id. */
  private readonly endedWaits = new Map<string, Promise<unknown>>();
  private input: string | undefined;
  private progress: string | undefined;
  private exit: Exit | undefined;
  /** The entry whose outcome started the current turn. */
  private cause: Request | undefined;
  private idleSinceMs: number | undefined;
  private timer: NodeJS.Timeout | undefined;
  /** The functions that settle the promise from `start`. They are `undefined` once the run has ended. */
  private settlers: { readonly resolve: (end: RunEnd) => void; readonly reject: (error: Error) => void } | undefined;
  private areCallbacksRunning = false;

  /** `endsAtMs` is the time by which the run must have ended, on the clock of `performance.now`. */
  constructor(
    private readonly history: SagaHistory,
    private readonly call: SagaCall,
    private readonly purpose: Purpose,
    private readonly endsAtMs: number,
  ) {
    const comparison = purpose.kind === 'find' ? 'ids' : 'content';
    this.requests = new Requests(history);
    this.ledger = new Ledger(history, comparison, ({ id, kind }) => {
      if (kind === 'pivot') this.requests.committedBy = id;
    });
    this.values = new Values({ ledger: this.ledger, watcher: this.watcher, warn: call.warn, fail: (error) => this.fail(error) });
  }

  start(code: SagaFunction, input: Input): Promise<RunEnd> {
    this.input = input.record;
    return new Promise((resolve, reject) => {
      this.settlers = { resolve, reject };
      const exited = (exit: Exit) => {
        this.exit = exit;
        this.watcher.endTurnSoon();
      };
      const run = async () => code(input.value, this.context());
      const work = () =>
        void run().then(
          (result) => exited({ result }),
          (error: unknown) => exited({ error }),
        );
      this.watcher.start(work, () => this.turnEnded());
    });
  }

  /** Notes that an inline step's callbacks are about to run. If they use the saga context, they now get an error instead of hanging. */
  runsCallbacks(): void {
    this.areCallbacksRunning = true;
  }

  /** Creates the `SagaContext`. Its members do not use `this`, so that the saga function can destructure it. */
  private context(): SagaContext {
    const { requests } = this;
    const step = (member: 'contract' | 'child') => (name: string, payload: object, options?: CodeStepOptions) =>
      this.waitFor(() => this.enter(requests.step(member, name, payload, options)));
    const context: Record<keyof SagaContext, unknown> = {
      gid: this.call.gid,
      begunAt: new Date(this.call.begunAtMs),
      step: step('contract'),
      child: step('child'),
      run: (id: string, action: InlineStep['action'], options?: object) => this.waitFor(() => this.inline(id, { ...options, action })),
      value: (id: string, read: () => unknown) => this.waitFor(() => this.value(requests.value(id), read)),
      sleep: (time: number | Date, options?: { id?: string }) => this.waitFor(() => this.enter(requests.sleep(time, options?.id))),
      signal: (name: string, options?: { timeoutMs?: number }) =>
        this.waitFor(() => this.signal(requests.signal(name, options?.timeoutMs))),
      undo: (promise: Promise<unknown>) => this.waitFor(() => this.undo(promise)),
      patched: (id: string) => {
        const mayRecord = () => this.settlers !== undefined && this.isComplete;
        return this.settlers === undefined ? this.values.patched(id, mayRecord) : this.attempt(() => this.values.patched(id, mayRecord));
      },
      progress: (value: object) => {
        this.progress = this.attempt(() => progressText(value));
      },
    };
    return context as SagaContext;
  }

  private waitFor(work: () => Promise<unknown> | undefined): Promise<unknown> {
    if (this.areCallbacksRunning) throw new SagaChangedError('the callbacks of saga.run cannot use the saga. Move that call out of them');
    return this.attempt(work) ?? new Promise(() => undefined);
  }

  /** Calls `work`, and ends the run if it throws. It does not rethrow, because the function could mistake that for a step's rejection. */
  private attempt<T>(work: () => T): T | undefined {
    if (this.settlers === undefined) return undefined;
    try {
      if (this.watcher.isInCallback) throw misuse('the callback of saga.value cannot use the saga. Move that call out of it');
      return work();
    } catch (error) {
      // If an earlier run got further, a deployment caused the error. Retry instead of aborting, so that it can be rolled back.
      const isNewMistake = this.ledger.isOrdered && this.ledger.firstMissing !== undefined;
      this.fail(isNewMistake ? new SagaChangedError(errorOf(error).message) : error);
      return undefined;
    }
  }

  private enter(request: Request): Promise<unknown> {
    const promise = this.ledger.enter(request);
    const node = this.watcher.nodeOf(promise);
    if (node !== undefined) node.request = request;
    this.requestsByPromise.set(promise, request);
    this.idleSinceMs = undefined;
    this.watcher.endTurnSoon();
    return promise;
  }

  private inline(id: string, step: InlineStep): Promise<unknown> | undefined {
    const request = this.requests.inline(id, step);
    if (this.purpose.kind !== 'find' || this.purpose.id !== request.id) return this.enter(request);
    this.end({ kind: 'found', step });
    return undefined;
  }

  private value(request: Request, read: () => unknown): Promise<unknown> {
    const recordedAs = this.ledger.idOf(request);
    const isToRead = this.ledger.find(recordedAs) === undefined && !(this.purpose.kind === 'check' && this.isComplete);
    if (isToRead && !this.ledger.isOrdered) return this.values.readInLockstep(request.id, read);
    const promise = this.enter(request);
    if (recordedAs.startsWith(FAILED)) this.values.reproduceFailure(recordedAs, read);
    else if (isToRead) this.values.read(request.id, read, promise);
    return promise;
  }

  /** Starts a wait. A concurrent second wait for the same name is an error, because the abandoned first one would consume the signal. */
  private signal(wait: Request): Promise<unknown> {
    const isOpen = [...this.ledger.open.values()].some(({ request }) => request.kind === 'signal' && request.subject === wait.subject);
    if (isOpen) throw misuse(`a wait for the signal "${wait.subject}" is still open. Reuse its promise, or give it a "timeoutMs"`);
    return this.enter(wait);
  }

  private undo(step: Promise<unknown>): Promise<unknown> {
    const request = this.requests.undo(this.requestsByPromise.get(step));
    this.undone.add(request.subject!);
    // Compensating a step that is in flight rejects its promise, which must not count as an unhandled rejection.
    void step.catch(() => undefined);
    return this.enter(request);
  }

  /** True if the function has requested everything that is recorded. Only then do its result, rejection and new steps count. */
  private get isComplete(): boolean {
    return this.purpose.kind !== 'find' && this.ledger.firstMissing === undefined;
  }

  private turnEnded(): void {
    this.watcher.graph.endTurn(this.cause);
    this.cause = undefined;
    try {
      this.advance();
    } catch (error) {
      this.fail(error);
    }
  }

  private advance(): void {
    const { exit, ledger, isComplete } = this;
    if (exit !== undefined && 'error' in exit && (isComplete || rejectionIn(exit.error) === undefined)) throw exit.error;
    if (exit !== undefined && 'result' in exit && isComplete && this.isFinished()) this.finish(exit.result);
    else if (ledger.next !== undefined) this.deliver(ledger.next);
    else if (this.values.reading > 0) this.awaitValues();
    else if (ledger.reordered !== undefined) this.after(this.ioWaitMs(), () => this.deliver(ledger.reordered!));
    else if (isComplete) this.respond([...ledger.open.values()]);
    else this.awaitMissing();
  }

  private deliver(entry: OpenEntry): void {
    this.cause = entry.request;
    if (entry.request.kind === 'signal') this.endedWaits.set(entry.request.id, entry.promise);
    this.ledger.deliver(entry);
    this.watcher.endTurnSoon();
  }

  /**
   * True if the saga can finish now that its function has returned. Open steps must finish first, whereas waits for signals are dropped,
   * and so are sleeps that nothing depends on. A wait that has already received its signal is still delivered, because a callback may act
   * on it.
   */
  private isFinished(): boolean {
    this.refuseAbandonedSteps();
    const { ledger, watcher } = this;
    const isDropped = ({ request: { id, kind }, promise }: OpenEntry) =>
      (kind === 'signal' && ledger.find(id)?.result === undefined) ||
      (kind === 'sleep' && ledger.isOrdered && (watcher.nodeOf(promise)?.isOutrun === true || !watcher.graph.hasBackgroundWork));
    return [...ledger.open.values()].every(isDropped);
  }

  private finish(result: unknown): void {
    const { graph } = this.watcher;
    this.after(graph.hasBackgroundWork ? this.ioWaitMs() : 0, () => {
      if (graph.unhandled !== undefined) throw graph.unhandled.error;
      this.conclude(answerWith(result, this.call.warn));
    });
  }

  /** Waits for the running `saga.value` callbacks. If the call is about to time out, responds with the values that are ready so far. */
  private awaitValues(): void {
    this.after(Number.POSITIVE_INFINITY, () => {
      if (!this.isComplete || !this.ledger.isOrdered || this.values.members.length === 0)
        throw new SagaChangedError('a function of saga.value has not returned in time');
      this.endWith([], 'none');
    });
  }

  private awaitMissing(): void {
    const { ledger, purpose } = this;
    this.after(this.missingWaitMs(), () => {
      const id = ledger.firstMissing ?? (purpose.kind === 'find' ? purpose.id : '');
      throw new SagaChangedError(`the step "${id}" has run, but the function does not come to it any more`);
    });
  }

  /** How long to wait for the function to request the remaining recorded entries. It can still do so only if it is awaiting I/O. */
  private missingWaitMs(): number {
    const { exit, ledger } = this;
    if (exit !== undefined) return this.watcher.graph.hasBackgroundWork ? IO_WAIT_MS : this.ioWaitMs();
    if (ledger.isOrdered && ledger.open.size > 0 && this.ioWaitMs() === 0) return POSSIBLE_IO_WAIT_MS;
    return [...ledger.open.values()].some(({ isNew }) => isNew) ? IO_WAIT_MS : Number.POSITIVE_INFINITY;
  }

  private respond(open: readonly OpenEntry[]): void {
    if (open.length === 0) {
      this.after(Number.POSITIVE_INFINITY, () => {
        throw new SagaChangedError('the function has neither named a step nor returned in time');
      });
      return;
    }
    const ready = this.readyAmong(open);
    // A step triggers another call when it finishes. Without a step, code that awaits I/O would be delayed until a sleep or wait ends.
    const hasStep = (entries: readonly OpenEntry[]) => entries.some(({ request }) => isStep(request));
    const needsNoWait = hasStep(ready) || !this.ledger.isOrdered || (hasStep(open) && !this.watcher.graph.waitsOutside);
    this.after(needsNoWait ? 0 : this.ioWaitMs(), () => this.endWith(ready, 'any'));
  }

  /** Selects the new entries that may start now. The others are requested again by a later run. */
  private readyAmong(open: readonly OpenEntry[]): readonly OpenEntry[] {
    const { isOrdered } = this.ledger;
    const pivots = open.filter(({ request }) => request.kind === 'pivot');
    if (pivots.length > 0 && (isOrdered ? pivots : open).length > 1)
      throw misuse(`the pivot "${pivots[0]!.request.id}" cannot run beside other steps. Wait for them first`);
    const work = open.filter(({ request }) => isStep(request) || request.kind === 'undo');
    // Hold back new steps while a step that nothing awaits yet is in flight, so that its rejection can still prevent them.
    const holdsSteps = work.some(
      ({ request, isNew, promise }) => !isNew && isStep(request) && this.watcher.nodeOf(promise)?.handlers === 0,
    );
    const isHeld = ({ kind, subject = '' }: Request) =>
      kind === 'pivot'
        ? work.length > 1
        : holdsSteps && (kind === 'undo' ? this.ledger.find(subject) === undefined : kind !== 'sleep' && kind !== 'signal');
    const ready = open.filter(({ request, isNew }) => isNew && request.text !== undefined && !isHeld(request));
    if (pivots.some(({ isNew }) => isNew)) this.refuseAbandonedSteps();
    const isFinal = ready.some(({ request: { kind } }) => kind === 'pivot' || (kind === 'irreversible' && isOrdered));
    const unhandled = isFinal ? this.watcher.graph.unhandled : undefined;
    if (unhandled !== undefined) throw unhandled.error;
    return ready;
  }

  private refuseAbandonedSteps(): void {
    const id = this.ledger.isOrdered ? this.watcher.graph.abandonedSteps.find((step) => !this.undone.has(step)) : undefined;
    if (id === undefined) return;
    throw misuse(
      `"${id}" lost a race against a sleep or a signal, but a race does not stop a step. Use its option "timeoutMs", saga.undo, or await it.`,
    );
  }

  private ioWaitMs(): number {
    const { graph } = this.watcher;
    return graph.waitsOutside ? IO_WAIT_MS : graph.mayWaitOutside ? POSSIBLE_IO_WAIT_MS : 0;
  }

  /** Calls `work` once the function has requested nothing for `waitMs`, or the deadline is reached. Replaces any earlier timer. */
  private after(waitMs: number, work: () => void): void {
    const nowMs = performance.now();
    this.idleSinceMs ??= nowMs;
    const leftMs = Math.min(this.idleSinceMs + waitMs, this.endsAtMs) - nowMs;
    clearTimeout(this.timer);
    if (leftMs <= 0) work();
    else this.timer = setTimeout(() => this.watcher.endTurnSoon(), Math.ceil(leftMs));
  }

  private endWith(entries: readonly OpenEntry[], wait: 'any' | 'none'): void {
    this.continueWith([...this.values.members, ...entries.map(({ request }) => `"${request.id}":${request.text}`)], wait);
  }

  private continueWith(steps: readonly string[], wait: 'any' | 'none'): void {
    const members = [`"steps":{${steps.join()}}`];
    if (this.ledger.isOrdered) members.push(`"wait":"${wait}"`);
    if (this.input !== undefined) members.push(`"input":${this.input}`);
    if (this.progress !== undefined && this.history.journal !== undefined) members.push(`"progress":${this.progress}`);
    const unread = this.ledger.isOrdered ? this.unreadWaits() : [];
    if (unread.length > 0) members.push(`"unread":${JSON.stringify(unread)}`);
    this.end({ kind: 'next', members: members.join() });
  }

  /** Returns the ids of the waits that received a signal that the function never awaited, or awaited only in races that had settled. */
  private unreadWaits(): readonly string[] {
    const isUnread = (id: string) => {
      const promise = this.endedWaits.get(id);
      const node = promise && this.watcher.nodeOf(promise);
      return node === undefined || node.derived.length === 0 || node.isOutrun;
    };
    return Object.keys(this.history.steps).filter((id) => hasSignal(this.history.steps[id]!) && isUnread(id));
  }

  /** Ends the run with a result or rejection. These cannot list unread signals, so if that list has changed, it is reported first. */
  private conclude(answer: SagaAnswer): void {
    const { steps } = this.history;
    const isReported =
      this.unreadWaits().join() ===
      Object.keys(steps)
        .filter((id) => steps[id]!.unread)
        .join();
    if (isReported || this.purpose.kind !== 'respond' || !this.ledger.isOrdered) this.end(answer);
    else this.continueWith([], 'none');
  }

  private end(end: RunEnd): void {
    this.close()?.resolve(end);
  }

  private fail(error: unknown): void {
    const rejection = rejectionIn(error);
    if (rejection === undefined) this.close()?.reject(errorOf(error));
    else this.conclude(rejection);
  }

  private close(): Run['settlers'] {
    const { settlers } = this;
    if (settlers === undefined) return undefined;
    this.settlers = undefined;
    clearTimeout(this.timer);
    this.watcher.close();
    return settlers;
  }
}
