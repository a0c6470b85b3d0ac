/**
 * Analyzes the promises that one run of a saga function has created, to find out which rejections are unhandled, whether the function is
 * awaiting a promise that did not come from the saga context, and which steps have lost a race. The tests of `playSaga` list the
 * coding patterns that must be recognized correctly.
 */

import { isStep, isTimer, type Request } from '../read/entries.js';
import type { Rules } from '../read/rules.js';
import type { Owner, Usage } from './promises.js';

let settlements = 0;

export class PromiseNode implements Usage {
  /** The promise at the start of the `then` chain that this one belongs to. */
  root: PromiseNode;
  /** For a root, all promises that were derived from it. */
  readonly derived: PromiseNode[] = [];
  handlers = 0;
  isSettled = false;
  /** Orders the settled promises. */
  settledAt = 0;
  /** True for the promise in which `await` wraps a plain value. V8 reports the enclosing `async` function as its parent. */
  isWrapper = false;
  /** False once this promise is known to depend on other promises, as the result of an `async` function or `Promise.all` does. */
  isLeaf: boolean;
  /** True if this promise is an arm of a race (see `arms`) that settled while this arm was still pending. */
  hasLost = false;
  rejection: { readonly error: unknown } | undefined;
  /** Set for the promises that the methods of `SagaContext` return. */
  request: Request | undefined;
  /** The promises that a combinator such as `Promise.race` creates, right after this promise, by calling `then` on each of its inputs. */
  readonly arms: PromiseNode[] = [];

  constructor(
    /** The promise whose `then` or `await` has created this one. */
    readonly parent: PromiseNode | undefined,
    readonly position: number,
    /** The arm of `saga.race` whose code has created this promise. Nothing in a closed arm matters any more. */
    readonly owner: Owner,
    /** The promise of the last entry that had been delivered when this one was created. */
    readonly cause: PromiseNode | undefined,
  ) {
    this.root = parent?.root ?? this;
    this.isLeaf = parent === undefined;
    if (parent === undefined) return;
    parent.handlers += 1;
    this.root.derived.push(this);
  }

  get isAwaited(): boolean {
    return this.handlers > 0;
  }

  get uses(): number {
    return this.derived.length;
  }

  get isOutrun(): boolean {
    return this.derived.length > 0 && this.derived.every(({ handlers, hasLost }) => handlers > 0 || hasLost);
  }

  get hasCallback(): boolean {
    return this.derived.some(({ handlers }) => handlers > 0);
  }

  settle(): void {
    if (this.isSettled) return;
    this.isSettled = true;
    this.settledAt = ++settlements;
    // A promise from `then` never settles before its parent, so one that does is a wrapper (see `isWrapper`).
    if (this.parent?.isSettled !== false) return;
    this.parent.handlers -= 1;
    this.isWrapper = true;
    this.root = this;
  }
}

/** An arm of a race that lost to a sleep or a signal. `step` is the id of the step that the arm was awaiting, once that is known. */
interface Loser {
  readonly arm: PromiseNode;
  readonly race: PromiseNode;
  /** The entry whose outcome decided the race, and the position of the first promise after that. */
  readonly winner: PromiseNode | undefined;
  readonly lostAt: number;
  isRunning: boolean;
  step: string | undefined;
  /** The id of the wait whose signal has let the arm finish. */
  wait: string | undefined;
}

const isPending = ({ isSettled }: PromiseNode) => !isSettled;
/** True for a pending promise that comes from an `async` function, a combinator, or a `new Promise` in the saga function. */
const isPendingSource = (node: PromiseNode) => node.parent === undefined && node.request === undefined && isLive(node);
const isLive = ({ isSettled, owner }: PromiseNode) => !isSettled && !owner.isClosed;
const isForgotten = (arm: PromiseNode) =>
  !arm.owner.isClosed && !arm.root.derived.some((node) => node.position > arm.position && !node.isWrapper);

/**
 * Returns the real arms of a settled combinator. If an `async` function returns the combinator, the `await` of each caller looks like one
 * more arm. The first of these awaits a promise that is older than the inputs, and settles only after the combinator.
 */
function withoutCallers({ arms, settledAt }: PromiseNode): readonly PromiseNode[] {
  const caller = arms.findIndex(({ root }) => root.settledAt > settledAt && root.position < arms[0]!.root.position);
  return caller < 0 ? arms : arms.slice(0, caller);
}

export class PromiseGraph {
  readonly nodes: PromiseNode[] = [];
  /** The promise of the entry that was delivered last. */
  cause: PromiseNode | undefined;
  private turnStart = 0;
  /** Promises that probably await external I/O: the turn that created them made no saga request and awaited no earlier promise. */
  private foreign: PromiseNode[] = [];
  /** The promises without a parent that were created since the last one with a parent. */
  private sources: PromiseNode[] = [];
  /** The latest promise without a parent. It may be a combinator's, and is cleared once a new promise cannot be one of its arms. */
  private opening: PromiseNode | undefined;
  /** Maps the promise of each saga request in this turn to the promise of the `async` function that may have returned it. */
  private readonly returnedBy = new Map<PromiseNode, PromiseNode>();
  private races: PromiseNode[] = [];
  private readonly losers: Loser[] = [];
  private hasLosingHelper = false;

  constructor(private readonly rules: Rules) {}

  add(parent: PromiseNode | undefined, owner: Owner): PromiseNode {
    const node = new PromiseNode(parent, this.nodes.length, owner, this.cause);
    this.nodes.push(node);
    if (parent === undefined) {
      this.sources.push(node);
      this.opening = node;
      return node;
    }
    this.noteReturned(parent);
    for (const source of this.sources) if (source !== parent) source.isLeaf = false;
    this.sources = [];
    const { opening } = this;
    if (opening === undefined || opening.request !== undefined || parent.position >= opening.position) this.opening = undefined;
    else if (opening.arms.push(node) === 2) this.races.push(opening);
    return node;
  }

  /** A combinator creates its arms synchronously, so the promises of a later microtask are not among them. */
  endMicrotask(): void {
    if (this.rules.separatesCallersFromArms) this.opening = undefined;
  }

  /** Analyzes the turn that has just ended. `cause` is the request whose outcome started it, or `undefined` for an external event. */
  endTurn(cause: Request | undefined): void {
    this.judgeRaces(cause);
    const created = this.nodes.slice(this.turnStart);
    const followsEarlier = ({ parent, isSettled }: PromiseNode) =>
      !isSettled && parent?.isSettled === false && parent.position < this.turnStart;
    const isInSaga = created.some(({ request }) => request !== undefined) || created.some(followsEarlier);
    if (!isInSaga) this.foreign = this.foreign.concat(created.filter(isPending));
    else if (cause === undefined) this.foreign = [];
    this.turnStart = this.nodes.length;
    this.opening = undefined;
    this.sources = [];
    // Clearing allocates a new table, even if the map is empty.
    if (this.returnedBy.size > 0) this.returnedBy.clear();
  }

  /** True if the function appears to await external I/O, such as a database query: a turn only created promises that are still pending. */
  get waitsOutside(): boolean {
    return this.foreign.some(isLive);
  }

  /** True if the function awaits a promise that depends on no other promise. It may stand for I/O, or for something like a semaphore. */
  get mayWaitOutside(): boolean {
    return this.nodes.some((node) => node.isLeaf && node.handlers > 0 && isPendingSource(node));
  }

  /**
   * True if an `async` helper is still running after the saga function has returned. If a helper has lost a race, the other helpers may
   * only be working for that loser, so in that case only helpers that nothing awaits are counted.
   */
  get hasBackgroundWork(): boolean {
    return this.nodes.some((node) => isPendingSource(node) && !node.isLeaf && (node.handlers === 0 || !this.hasLosingHelper));
  }

  get unhandled(): { readonly error: unknown } | undefined {
    return this.nodes.find(({ rejection, handlers, owner }) => rejection !== undefined && handlers === 0 && !owner.isClosed)?.rejection;
  }

  get abandonedSteps(): string[] {
    return this.losers.flatMap(({ arm, step }) => (step !== undefined && isForgotten(arm) ? [step] : []));
  }

  get abandonedWaits(): string[] {
    return this.losers.flatMap(({ arm, wait }) => (wait !== undefined && isForgotten(arm) ? [wait] : []));
  }

  /** The losers of races against a sleep or a signal that have not finished, and that nothing has awaited since. */
  get runningLosers(): readonly Loser[] {
    return this.losers.filter(({ arm, isRunning }) => isRunning && isForgotten(arm));
  }

  /** Notes the promise through which `saga.race` awaits an arm, so that it is not taken for the arm of a plain race. */
  addArm(handler: PromiseNode | undefined): void {
    if (this.opening?.arms.at(-1) === handler) this.opening?.arms.pop();
    this.opening = undefined;
  }

  /** Notes that an arm of `saga.race` has lost. If it only returned a promise from outside, the race cannot stop the work behind it. */
  loseArm(arm: PromiseNode | undefined): void {
    if (arm === undefined || arm.root.owner.isClosed) return;
    arm.hasLost = true;
    if (!arm.root.isSettled) this.addLoser(arm, arm);
  }

  /** Marks the losers of the races that have settled so far in this turn. */
  markLosers(): void {
    for (const { arms, isSettled } of this.races) if (isSettled) for (const arm of arms.filter(isPending)) arm.hasLost = true;
  }

  private addLoser(arm: PromiseNode, race: PromiseNode): void {
    const { request, isSettled } = arm.root;
    const step = request !== undefined && isStep(request) && !isSettled ? request.id : undefined;
    this.losers.push({ arm, race, winner: this.cause, lostAt: this.turnStart, isRunning: true, step, wait: undefined });
  }

  /**
   * Detects an `async` function that ends with `return saga.sleep(ms)`. It has no `await`, so its promise would be mistaken for I/O. The
   * pattern is recognized by three events in one turn: the request's promise is created last, the function's promise gets a handler, and
   * then the request's promise gets a handler.
   */
  private noteReturned(handled: PromiseNode): void {
    const caller = this.returnedBy.get(handled);
    if (caller !== undefined) caller.isLeaf = false;
    const last = this.sources.at(-1);
    if (last?.request !== undefined && last !== handled && this.sources.includes(handled)) this.returnedBy.set(last, handled);
  }

  private judgeRaces(cause: Request | undefined): void {
    for (const loser of this.losers) {
      if (!loser.isRunning || !loser.arm.isSettled) continue;
      loser.isRunning = false;
      if (cause !== undefined && isStep(cause)) loser.step ??= cause.id;
      if (cause?.kind === 'signal') loser.wait = cause.id;
    }
    if (this.races.length === 0) return;
    this.markLosers();
    for (const race of this.races.filter(({ isSettled }) => isSettled)) {
      const arms = this.rules.separatesCallersFromArms ? withoutCallers(race) : race.arms;
      const lost = arms.filter(isPending);
      this.hasLosingHelper ||= lost.some(({ root }) => isPendingSource(root));
      if (!arms.some((arm) => arm.isSettled && !arm.isWrapper && (isTimer(cause) || isTimer(arm.root.request)))) continue;
      for (const arm of lost) this.addLoser(arm, race);
    }
    this.races = this.races.filter(isPending);
  }
}
