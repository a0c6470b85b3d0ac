/**
 * Runs one saga and its children on the real engine for `playSaga`. It moves a virtual clock straight to the next reply, signal or timer
 * of a saga, so that the durations of a test are exact and the engine's periodic work costs nothing.
 */
import { type BranchCall, EngineError, type EngineOptions } from '@assent/engine';
import { type Definition, MAX_BRANCHES, type Transaction } from '@assent/protocol';
import { NOT_REPEATABLE } from '@assent/transport/api';
import { FATAL_ALARMS, TestNode, VirtualClock } from '../node/index.js';
import { isRollback, PlayedCalls, type Reply } from './played-calls.js';
import { PlayedSagas } from './played-sagas.js';

export interface PlayedSignal<Name extends string = string> {
  readonly name: Name;
  readonly payload?: object;
  readonly afterMs?: number;
  readonly key?: string;
}

interface Services {
  readonly answer: (call: BranchCall) => Promise<Reply>;
  readonly hasFunction: (contract: string) => boolean;
}

interface Step {
  readonly gid: string;
  readonly id: string;
}

/** Ends the test of a saga that continues forever. It allows one successor a month for over 400 years. */
const MAX_SUCCESSORS = 5_000;
/** How often the clock moves for detached children with a lock once the saga has ended. The holder of the lock may never finish. */
const MAX_MOVES_AFTER_END = 1_000;
const NEVER_MS = 1_000 * 365 * 86_400_000;

const OPTIONS: Partial<EngineOptions> = {
  leaseMs: NEVER_MS,
  restAfterMs: NEVER_MS,
  ordersEveryMs: NEVER_MS,
  commandsEveryMs: NEVER_MS,
  // The clock follows the stored state, which must therefore be current.
  lazyFlushMs: 0,
  // With less than a millisecond, the engine looks for due sagas after every move of the clock.
  claimEveryMs: 0.5,
  // All stubs count as one participant, so one that is down must not hold back the others.
  breaker: { silenceMs: Number.POSITIVE_INFINITY, probeEveryMs: NEVER_MS },
  throttledCalls: Number.POSITIVE_INFINITY,
};

export class PlayedCoordinator {
  readonly sagas = new PlayedSagas(() => this.clock.nowMs);
  /** The steps that were compensated and the tries that were cancelled, in order. */
  readonly undone: Step[] = [];
  // Nothing waits for this clock to move, because `moveClock` sets it.
  private readonly clock = new VirtualClock({ idleUntilMs: () => Promise.resolve(0), isWorkWaiting: () => false, maxWorkMs: 0 });
  private readonly begunAtMs = this.clock.nowMs;
  private readonly calls: PlayedCalls;
  private readonly node: TestNode;
  /** The future replies and signals, earliest first. */
  private readonly events: { readonly atMs: number; readonly happen: () => void }[] = [];
  private readonly undoneChildren = new Set<string>();
  private readonly successors = new Set<string>();
  /** The gid of the saga under test, or of its last successor. */
  private current = '';
  private lastCallAtMs = this.begunAtMs;
  private movesAfterEnd = 0;
  private failure: Error | undefined;

  constructor(private readonly services: Services) {
    this.calls = new PlayedCalls(services.hasFunction);
    this.node = new TestNode({
      owner: 'playSaga',
      database: this.sagas,
      clock: this.clock,
      random: () => 0.5,
      options: OPTIONS,
      limits: { branches: MAX_BRANCHES, payloadBytes: Number.POSITIVE_INFINITY },
      invokerOn: () => this.calls,
      problemOf: () => null,
      alarm: (code, detail) => FATAL_ALARMS.has(code) && this.fail(new Error(`The engine has reported ${code}: ${detail}`)),
    });
  }

  get elapsedMs(): number {
    return this.clock.nowMs - this.begunAtMs;
  }

  /** Runs until the saga has finished or can make no further progress, and returns its state or that of its last successor. */
  async play(gid: string, definition: Definition, signals: readonly PlayedSignal[]): Promise<Transaction> {
    try {
      this.current = gid;
      await this.idle();
      await this.node.engine.begin({ gid, name: gid, businessKey: null, createdBy: gid, contentHash: NOT_REPEATABLE, definition });
      for (const [index, signal] of signals.entries()) this.schedule(signal.afterMs ?? 0, () => this.signal(`signal-${index + 1}`, signal));
      do {
        while ((this.events[0]?.atMs ?? Number.POSITIVE_INFINITY) <= this.clock.nowMs) this.events.shift()!.happen();
      } while ((await this.sendRound()) || (!this.isOver() && this.moveClock()));
      return this.sagas.get(this.current);
    } finally {
      this.node.kill();
    }
  }

  /** Resolves when the engine has done everything that needs neither a reply nor time. */
  private async idle(): Promise<void> {
    await this.clock.until(() => true, 0);
    if (this.failure !== undefined) throw this.failure;
  }

  private fail(error: Error): void {
    this.failure ??= error;
  }

  private schedule(afterMs: number, happen: () => void): void {
    const atMs = this.clock.nowMs + Math.ceil(afterMs);
    this.events.splice(this.events.findLastIndex((other) => other.atMs <= atMs) + 1, 0, { atMs, happen });
  }

  private signal(id: string, signal: PlayedSignal): void {
    const { name, payload = {}, key } = signal;
    const rows = this.sagas.transactions.values();
    const gid = key === undefined ? this.current : [...rows].findLast(({ businessKey }) => businessKey === key)?.gid;
    if (gid === undefined) throw new Error(`No child saga has the key "${key}" when its signal is sent. Raise its "afterMs".`);
    this.node.engine.signal(gid, { id, name, payload: JSON.stringify(payload), by: 'playSaga' }).catch((error: Error) => {
      const code = error instanceof EngineError ? error.code : undefined;
      if (code === 'handing_over') this.signal(id, signal);
      else if (code !== 'signal_refused') this.fail(error);
    });
  }

  /** Sends the calls that are due, and schedules their replies. Returns false if there were none. */
  private async sendRound(): Promise<boolean> {
    const round = await this.calls.nextRound(() => this.idle());
    // With a single saga, there are neither successors nor children to look for.
    const changed = this.sagas.transactions.size > 1 ? this.sagas.takeChanged().map((gid) => this.sagas.get(gid)) : [];
    for (const tx of changed) this.follow(tx);
    const rollbacks = round.map(({ call }) => call).filter(({ op, attempt }) => isRollback(op) && attempt === 1);
    this.noteUndone([...rollbacks.map(({ gid, branch }) => ({ gid, id: branch })), ...changed.flatMap((tx) => this.newlyUndoneIn(tx))]);
    for (const played of round.toSorted((a, b) => this.sagas.positionOf(a.call.gid) - this.sagas.positionOf(b.call.gid))) {
      const reply = await this.services.answer(played.call);
      this.schedule(reply.afterMs, () => this.calls.reply(played, reply));
      this.lastCallAtMs = this.clock.nowMs;
    }
    return round.length > 0;
  }

  private follow({ gid, definition }: Transaction): void {
    const chain = definition.code?.chain;
    if (chain === undefined) return;
    if (chain.previous === this.current) this.current = gid;
    if (this.successors.add(gid).size > MAX_SUCCESSORS)
      throw new Error(`The saga has continued ${MAX_SUCCESSORS} times. Send a signal that ends it.`);
  }

  /** The engine compensates a child saga without a call, so only the parent's state shows it. */
  private newlyUndoneIn({ gid, definition, branches, decision }: Transaction): Step[] {
    return definition.branches.flatMap(({ id, child }, index) => {
      const { isUndone, end } = branches[index]!;
      const isCompensated = (isUndone === true || decision?.kind === 'abort') && end.calls > 0;
      if (child === undefined || !isCompensated || !this.sagas.transactions.has(child) || this.undoneChildren.has(child)) return [];
      this.undoneChildren.add(child);
      return [{ gid, id }];
    });
  }

  /** Records the compensations of one round: parents first, and within a saga in the order in which the engine plans them. */
  private noteUndone(steps: readonly Step[]): void {
    const ranked = steps.flatMap((step) => {
      const { graph, branches } = this.sagas.get(step.gid);
      const index = graph.indexOf.get(step.id)!;
      const { forward, isUndone } = branches[index]!;
      const rank = isUndone ? index : 2 * branches.length - index;
      return forward.state.kind === 'rejected' ? [] : [{ step, position: this.sagas.positionOf(step.gid), rank }];
    });
    this.undone.push(...ranked.sort((a, b) => a.position - b.position || a.rank - b.rank).map(({ step }) => step));
  }

  /** A detached child may run forever, so time stops with the saga. It goes on only for children with a lock, which must take turns. */
  private isOver(): boolean {
    if (this.sagas.open.has(this.current)) return false;
    const definitions = [...this.sagas.open].map((gid) => this.sagas.get(gid).definition);
    const hasLockedChild = definitions.some(({ lock, code }) => lock !== undefined && code?.chain === undefined);
    return !hasLockedChild || ++this.movesAfterEnd > MAX_MOVES_AFTER_END;
  }

  /** Returns false if nothing will ever happen. A reply or a signal then comes before the engine's timers of the same moment. */
  private moveClock(): boolean {
    const timesMs = [...this.sagas.open].map((gid) => this.wakeAtMsOf(gid));
    const nextMs = Math.min(this.events[0]?.atMs ?? Number.POSITIVE_INFINITY, ...timesMs);
    if (nextMs === Number.POSITIVE_INFINITY) return false;
    this.clock.nowMs = nextMs;
    return true;
  }

  private wakeAtMsOf(gid: string): number {
    const { nowMs } = this.clock;
    const { invokes, wakeAtMs } = this.sagas.planOf(gid);
    const isOverdue = (wakeAtMs !== null && wakeAtMs <= nowMs) || (invokes.length > 0 && !this.calls.isCalling(gid));
    // Overdue work waits for one of the engine's own short timers or for a call in flight, so the steps of the clock start small and double.
    return isOverdue ? nowMs + Math.max(1, nowMs - this.lastCallAtMs) : (wakeAtMs ?? Number.POSITIVE_INFINITY);
  }
}
