/** The real engine of either build, on a database in memory and a virtual clock. A deployment replaces the engine without a warning. */
import type { LocalCall, LocalResponse } from '@assent/embedded';
import type { Clock, Engine, Monitor } from '@assent/engine';
import { MAX_TIMER_MS, type Policy, shippedPolicies } from '@assent/protocol';
import { MemoryDatabase } from '../../../../libs/testing/src/memory/index.js';
import { SimRandom } from '../../simulator/kernel/index.js';
import type { Build } from './builds.js';
import { EPOCH_MS, type Program } from './programs.js';

/** Longer than any run. It switches off periodic work, which would take most of the time. */
const NEVER_MS = 10 * 366 * 86_400_000;
const FATAL: ReadonlySet<string> = new Set(['protocol_bug', 'poison_row', 'unreadable_row', 'cannot_enter', 'loop_failed']);
const OPTIONS = { nodeName: 'only', restAfterMs: NEVER_MS, ordersEveryMs: NEVER_MS, commandsEveryMs: NEVER_MS };

export interface Delivery {
  readonly call: LocalCall;
  readonly answered: (response: LocalResponse) => void;
}

export class Coordinator {
  nowMs = EPOCH_MS;
  readonly database = new MemoryDatabase(() => this.nowMs);
  readonly policy: Policy;
  /** The calls that the service has not received yet. */
  readonly deliveries: Delivery[] = [];
  readonly alarms: { readonly code: string; readonly detail: string }[] = [];
  engine!: Engine;
  build: Build | undefined;
  private readonly random = new SimRandom(1);
  private timers = new Set<{ readonly atMs: number; readonly run: () => void }>();
  private disconnect: (() => void) | undefined;

  constructor(private readonly program: Program) {
    const retries = { initialIntervalMs: 1_000, multiplier: 1, jitter: 0, forwardAttempts: 40, endAttempts: 40 };
    const waits = { deadlineMs: null, maxIntervalMs: NEVER_MS, maxPendingMs: NEVER_MS };
    // A program that parks starts without a policy, and so gets this edit of `patient`.
    const named = program.onExhausted === 'park' ? { name: 'patient', version: 2 } : { name: 'generated' };
    this.policy = { ...shippedPolicies[0]!, ...retries, ...waits, ...named, onExhausted: program.onExhausted };
    this.database.policies.push(this.policy);
  }

  /** Kills the running engine, if any, and starts one of this build. */
  start(build: Build): Promise<void> {
    // Only a successor needs a short lease, after which it takes over.
    const lease = this.disconnect === undefined && { leaseMs: NEVER_MS };
    this.disconnect?.();
    this.deliveries.length = 0;
    const clock = this.newClock();
    const store = new build.MemoryTransactionStore(this.database);
    let isAlive = true;
    const link = (call: LocalCall, answered: Delivery['answered']) => {
      if (isAlive) this.deliveries.push({ call, answered });
      return () => undefined;
    };
    const invoker = new build.LocalBranchInvoker({ name: 'shop', link, clock, limits: { maxRetryAfterMs: MAX_TIMER_MS } });
    const localParticipants = this.program.isEmbedded ? ['shop'] : [];
    const ports = { store, invoker, clock, random: this.random, monitor: this.newMonitor(), localParticipants };
    this.engine = new build.Engine(ports, { ...OPTIONS, ...lease });
    this.build = build;
    this.disconnect = () => {
      isAlive = false;
      store.disconnect();
    };
    return this.engine.start();
  }

  /** Lets the engine do everything that is due now. */
  async work(): Promise<void> {
    do await new Promise((resolve) => setImmediate(resolve));
    while (this.runDueTimers());
  }

  /** Changes whenever a transaction is written. */
  get writes(): number {
    return [...this.database.transactions.values()].reduce((sum, { version }) => sum + version, 0);
  }

  open() {
    return [...this.database.transactions.values()].filter(({ finishedAtMs }) => finishedAtMs === null);
  }

  parked(): string | undefined {
    return this.open().find(({ gid }) => this.database.attention.get(gid)?.some(({ kind }) => kind === 'parked'))?.gid;
  }

  private runDueTimers(): boolean {
    const due = [...this.timers].filter(({ atMs }) => atMs <= this.nowMs).sort((one, other) => one.atMs - other.atMs);
    for (const timer of due) if (this.timers.delete(timer)) timer.run();
    return due.length > 0;
  }

  /** The timers of an earlier engine never fire. */
  private newClock(): Clock {
    const timers: typeof this.timers = new Set();
    this.timers = timers;
    const after = (delayMs: number, run: () => void) => {
      const timer = { atMs: this.nowMs + Math.ceil(delayMs), run };
      timers.add(timer);
      return { cancel: () => void timers.delete(timer) };
    };
    return { monotonicMs: () => this.nowMs, after, soon: (run) => void after(0, run) };
  }

  private newMonitor(): Monitor {
    const ignore = () => undefined;
    const alarm = (code: string, detail: string) => void (FATAL.has(code) && this.alarms.push({ code, detail }));
    return {
      alarm,
      started: ignore,
      refused: ignore,
      finished: ignore,
      called: ignore,
      ignored: ignore,
      flushed: ignore,
      takenUp: ignore,
      info: ignore,
    };
  }
}
