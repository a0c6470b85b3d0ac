/** One run of a program under given conditions. It plays the callers and the operator, and reports what they can observe. */
import type { EngineError } from '@assent/engine';
import { type Definition, lockOf, type TransactionView } from '@assent/protocol';
import type { Books, Fault } from './books.js';
import type { Build } from './builds.js';
import { Coordinator } from './coordinator.js';
import { firstState, type State } from './interpreter.js';
import { type Program, TICK_MS } from './programs.js';
import { type Conditions, Service } from './service.js';

const GID = 'saga';
/** The clock moves this far while the engine has work to do, so its timers may fire a second late. */
const STRIDE_MS = 1_300;
/** The same while `strict` refuses the calls, which it must do for five minutes. */
const REFUSAL_STRIDE_MS = 151_000;
/** The time within which a failed call is retried, or a successor of the coordinator takes over. */
const RECOVERY_MS = 12_000;
/** A crash may lose the notice that a child has ended. Its parent then learns of it by a poll within this time. */
const CHILD_POLL_MS = 65_000;
/** Long enough to take over and to retry some calls, but not to use up their attempts. */
const STAND_IN_MS = 25_000;
/** A run that needs more strides or calls never ends. */
const MAX_TURNS = 2_000;
/** The causes of an abort that a program or its caller has asked for. */
const INTENDED: ReadonlySet<string> = new Set(['REFUSED', 'timed_out', 'cancelled', 'deadline']);
/** The errors of a request that comes too late, or while the start of a successor waits for a compensation. */
const REFUSALS: ReadonlySet<string> = new Set(['handing_over', 'signal_refused', 'already_committing', 'already_final', 'past_pivot']);

export interface Report {
  /** The status, the result and the effects, in a form that is equal for equal results. */
  readonly outcome: string;
  readonly books: Books;
  readonly warnings: readonly string[];
  readonly calls: number;
  /** The signals that the saga has accepted, and does not list as unread. */
  readonly read: readonly number[];
  /** What was already wrong when `strict` first parked the saga, or `undefined` if it never did. */
  readonly faultsWhenParked: readonly Fault[] | undefined;
  readonly endedStrict: boolean;
  readonly trace: readonly string[];
}

export class Run {
  private readonly coordinator: Coordinator;
  private readonly service: Service;
  private readonly accepted: number[] = [];
  private faultsWhenParked: readonly Fault[] | undefined;
  private turns = 0;
  private busyUntilMs = 0;
  private hasCrashed = false;
  private standInUntilMs = 0;

  constructor(
    private readonly program: Program,
    private readonly conditions: Conditions,
  ) {
    this.coordinator = new Coordinator(program);
    this.service = new Service(program, conditions, () => this.coordinator.nowMs);
  }

  async report(): Promise<Report> {
    const { coordinator, service, program, conditions } = this;
    const { lockedUntil, deadline } = program;
    const lock = lockedUntil !== undefined && { lock: lockOf('order') };
    await this.request(coordinator.start(service.current(conditions.coordinators)));
    if (lock) {
      service.books.steps.set('rival', {
        kind: 'step',
        via: 'child',
        mode: 'compensated',
        ticks: lockedUntil,
        undoTicks: 0,
        undoFailures: 0,
        ...program.rival,
      });
      await this.begin('rival', 'shop.child', { path: 'rival', seen: [] }, lock);
    }
    await this.begin(GID, 'shop.saga', firstState, { ...lock, ...(deadline && { deadlineMs: deadline * TICK_MS }) });
    for (await this.settle(); this.isGoingOn && this.jump(); await this.settle()) await this.sendRequests();
    const view = await coordinator.engine.getCurrent(GID);
    const outcome = this.outcomeOf(view);
    const read = this.accepted.filter((n) => !view.unreadSignals?.some(({ id }) => id === String(n)));
    const { books, warnings, calls, trace, isStrict } = service;
    return { outcome, books, warnings, calls, read, trace, faultsWhenParked: this.faultsWhenParked, endedStrict: isStrict };
  }

  private get isGoingOn(): boolean {
    return this.turns < MAX_TURNS && this.coordinator.open().length > 0;
  }

  private async begin(gid: string, contract: string, payload: object, options: Partial<Definition>): Promise<void> {
    const { engine, policy } = this.coordinator;
    const code = { endpoint: { contract }, payload: JSON.stringify(payload), notes: [] };
    const saga = { pattern: 'saga', driver: 'coordinator', stepwise: false, branches: [] } as const;
    const unnamed = policy.name === 'patient' && ({ isPolicyUnnamed: true } as const);
    const definition = { ...saga, policy: { name: policy.name, version: policy.version }, ...unnamed, code, ...options };
    await this.request(engine.begin({ gid, name: gid, businessKey: null, createdBy: 'shop', contentHash: '0'.repeat(64), definition }));
  }

  private async sendRequests(): Promise<void> {
    const { coordinator, program } = this;
    const { tick } = this.service;
    await coordinator.work();
    for (const [n, { name, at }] of program.signals.entries()) {
      if (at !== tick) continue;
      const signal = { id: String(n), name, payload: JSON.stringify({ n }), by: 'shop' };
      const isAccepted = await this.request(coordinator.engine.signal(GID, signal));
      if (isAccepted) this.accepted.push(n);
      this.service.trace.push(`${tick} signal ${n} "${name}" ${isAccepted ? 'accepted' : 'refused'}`);
      coordinator.nowMs += 1;
    }
    if (program.abortAt === tick) await this.request(coordinator.engine.abort(GID, { code: 'cancelled', message: '', by: 'shop' }));
  }

  /** Waits for a request to the engine, during which the service gets no calls. Resolves with false if the request was refused. */
  private async request(request: Promise<unknown>): Promise<boolean> {
    let settled: PromiseSettledResult<unknown> | undefined;
    void Promise.allSettled([request]).then(([result]) => (settled = result));
    await this.coordinator.work();
    while (settled === undefined) {
      if (this.turns++ > MAX_TURNS) throw new Error('The engine does not answer a request');
      this.coordinator.nowMs += STRIDE_MS;
      await this.coordinator.work();
    }
    if (settled.status === 'fulfilled') return true;
    const { code, message } = settled.reason as EngineError;
    if (!REFUSALS.has(code)) this.service.books.report('end', `a request has failed: ${message}`);
    return false;
  }

  /** Moves the clock to the next tick at which something happens. It keeps the seconds that have passed, so no timer is early. */
  private jump(): boolean {
    const { coordinator, service } = this;
    const tick = Math.min(service.books.nextTick, service.isDown ? this.conditions.outage!.to : Number.POSITIVE_INFINITY);
    if (!Number.isFinite(tick)) return false;
    coordinator.nowMs += (tick - service.tick) * TICK_MS;
    // The jump ends a short lease. The engine renews it at once, but sends the calls that have waited for it only 100 ms later.
    if (this.hasCrashed) this.stayBusy(STRIDE_MS);
    return true;
  }

  /** Serves calls and lets seconds pass, until nothing more happens in this tick. */
  private async settle(): Promise<void> {
    const { coordinator, service } = this;
    for (let { writes } = coordinator; this.isGoingOn; this.turns += 1) {
      await coordinator.work();
      if (await this.serveCall()) continue;
      if (coordinator.build !== this.build && (await this.replaceCoordinator())) continue;
      if (service.isRefusing && (await this.repair())) continue;
      const isQuiet = writes === coordinator.writes && coordinator.nowMs >= this.busyUntilMs;
      if (isQuiet || service.isDown) return;
      writes = coordinator.writes;
      coordinator.nowMs += service.isRefusing ? REFUSAL_STRIDE_MS : STRIDE_MS;
    }
  }

  /** Returns false if no call was waiting. A change of the coordinator loses the response to the call. */
  private async serveCall(): Promise<boolean> {
    const { coordinator, service } = this;
    const delivery = coordinator.deliveries.shift();
    if (delivery === undefined) return false;
    const response = await service.answer(delivery.call);
    const isStandInDue = service.calls === this.conditions.standIn?.afterCalls;
    if (isStandInDue) {
      this.standInUntilMs = coordinator.nowMs + STAND_IN_MS;
      this.stayBusy(STAND_IN_MS);
    }
    const isRetried = response === undefined || response.status === 500;
    this.stayBusy(isRetried ? RECOVERY_MS : 1);
    if (isStandInDue || this.build !== coordinator.build) return this.replaceCoordinator();
    if (response !== undefined) delivery.answered(response);
    return true;
  }

  /** The build that the coordinator should have now. */
  private get build(): Build {
    const { standIn, coordinators } = this.conditions;
    return this.coordinator.nowMs < this.standInUntilMs ? standIn!.build : this.service.current(coordinators);
  }

  private replaceCoordinator(): Promise<boolean> {
    const { coordinator, service, build } = this;
    service.trace.push(`${service.tick} the coordinator is replaced`);
    this.hasCrashed = true;
    this.stayBusy(coordinator.open().length > 1 ? CHILD_POLL_MS : RECOVERY_MS);
    return this.request(coordinator.start(build));
  }

  private stayBusy(forMs: number): void {
    this.busyUntilMs = Math.max(this.busyUntilMs, this.coordinator.nowMs + forMs);
  }

  /** Deploys other code and retries the saga if `strict` has parked it. */
  private async repair(): Promise<boolean> {
    const { coordinator, service } = this;
    const gid = coordinator.parked();
    if (gid === undefined) return false;
    this.faultsWhenParked ??= [...service.books.faults];
    const isRepaired = this.conditions.strict === 'repair';
    Object.assign(service, { isRepaired, isStrict: isRepaired && !service.isRepaired, isRefusing: false, slip: undefined });
    service.trace.push(`${service.tick} ${gid} is parked, and gets ${service.isStrict ? 'a repair' : 'strict: false'}`);
    const action = { id: `retry-${service.calls}`, by: 'operator', reason: 'deployed', ifVersion: null, metadata: {} };
    return this.request(coordinator.engine.runAction(gid, { ...action, spec: { kind: 'retry', branch: null } }));
  }

  private outcomeOf({ status, decision, code, chain, unreadSignals = [] }: TransactionView): string {
    const { books } = this.service;
    const { coordinator } = this;
    const { effects } = books;
    books.reservations.ended();
    for (const { code: alarm, detail } of coordinator.alarms) books.report('end', `the engine has reported ${alarm}: ${detail}`);
    if (coordinator.open().length > 0) books.report('end', coordinator.parked() === undefined ? 'the saga hangs' : 'the saga is parked');
    const cause = decision?.reason?.code;
    if (cause !== undefined && !INTENDED.has(cause)) books.report('end', `the saga has aborted with ${cause}`);
    if (status === 'aborted')
      for (const { work, step } of effects)
        if (step.mode === 'compensated' && work.path.startsWith(`r${chain?.number ?? 1}.`))
          books.report('end', `${work.path} was not compensated`);
    const result = status === 'committed' ? (code?.call?.result as State) : undefined;
    for (const n of result === undefined ? [] : this.accepted) {
      const count = result!.seen.filter((one) => one === n).length;
      if (count > 1) books.report('signals', `signal ${n} has counted ${count} times`);
      if (count === 0 && !unreadSignals.some(({ id }) => id === String(n))) books.report('signals', `signal ${n} is lost`);
    }
    const standing = effects.map(({ work: { path, seen, price } }) => `${path} ${seen.join('+')} ${price}`).sort();
    const returned = result && { ...result, seen: result.seen.toSorted(), log: result.log.toSorted() };
    return JSON.stringify({ status, cause, returned, standing });
  }
}
