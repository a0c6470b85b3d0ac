/** Plays one script: it starts the two sides of a scenario, and holds the calls of the first while the second runs (docs/guides/isolation.md#find-isolation-bugs). */
import * as timers from 'node:timers';
import { errorOf, Scope } from '@assent/context';
import type { LocalCall } from '@assent/embedded';
import type { Definition } from '@assent/protocol';
import { StuckError } from '../node/index.js';
import { type Played, type Script, SIDES, type Side } from './overlap-script.js';
import { endedTransactionsOf } from './reports.js';
import type { Stage } from './runs.js';
import type { OverlapScenario } from './scenario.js';
import type { Delivery } from './services.js';
import { snapshotOf, textOf } from './snapshot.js';

// Capture the real timers at load time, before a test can install fake ones.
const { setInterval, clearInterval } = timers;

/** How long a call is held for a side that may be waiting for it: in virtual time for a saga's lock, and in real time for a mutex. */
const MAX_GAP_MS = 1_000;
const TICK_MS = 100;

/** The side for which the current code works. */
const acting = new Scope<Side>();

export class OverlapRun {
  private readonly played: Played;
  /** The side of each transaction. Those that `before` has started have none. */
  private readonly owners = new Map<string, Side | undefined>();
  private readonly counts = new Map<string, number>();
  private readonly watches: NodeJS.Timeout[] = [];
  private readonly held: (() => void)[] = [];
  /** While the gap is `opening`, its call is held and the running handlers end. While it is `open`, the second side runs. */
  private gap: 'ahead' | 'opening' | 'open' | 'closed' = 'ahead';
  private current: Side | undefined;
  private second: Promise<void> | undefined;
  private firstCall = 0;

  constructor(
    private readonly stage: Stage,
    private readonly scenario: OverlapScenario<unknown>,
    private readonly script: Script,
  ) {
    const outcome = () => ({ calls: new Map(), transactions: [] });
    this.played = { script, run: outcome(), meanwhile: outcome(), calls: [], state: '' };
  }

  async play(): Promise<Played> {
    const { stage, scenario, played } = this;
    await stage.reset();
    await scenario.before?.();
    await stage.flushOutboxes();
    this.firstCall = stage.services.log.length;
    stage.services.gate = (call, deliver) => this.pass(call, deliver);
    try {
      await Promise.race([this.playSides(), this.hanging()]);
      await this.readOutcome();
    } catch (error) {
      played.failure = errorOf(error);
    }
    stage.services.gate = undefined;
    this.held.length = 0;
    for (const watch of this.watches) clearInterval(watch);
    stage.clock.resume();
    played.calls = this.calls;
    return played;
  }

  private get calls() {
    return this.stage.services.log.slice(this.firstCall);
  }

  private get isSecondRunning(): boolean {
    return this.second !== undefined && this.played[this.script.sides[1]!].end === undefined;
  }

  /** True if the second side has an unfinished transaction that cannot be waiting for its lock. */
  private get isSecondDelayed(): boolean {
    return this.openOf(this.script.sides[1]!).some(({ gid, definition }) => {
      const { lock } = JSON.parse(definition) as Definition;
      return lock === undefined || this.calls.some(({ call }) => call.gid === gid);
    });
  }

  private openOf(side: Side) {
    return [...this.stage.rows().values()].filter(({ gid, finishedAtMs }) => finishedAtMs === null && this.ownerOf(gid) === side);
  }

  private async playSides(): Promise<void> {
    const { sides, gap } = this.script;
    for (const side of gap === undefined ? sides : sides.slice(0, 1)) await acting.run(() => this.playToEnd(side), side);
    await this.second;
    await this.stage.settle(this.scenario.withinMs);
  }

  private async playToEnd(side: Side): Promise<void> {
    this.turnTo(side);
    await this.start(side);
    await this.stage.settle(this.scenario.withinMs).catch((error: unknown) => {
      // The second side may still send the signal for which a saga waits.
      if (error instanceof StuckError || !this.isSecondRunning) throw error;
    });
  }

  private async start(side: Side): Promise<void> {
    try {
      this.played[side].end = { hasThrown: false, result: await this.scenario[side](), error: undefined };
    } catch (error) {
      if (error instanceof StuckError) throw error;
      this.played[side].end = { hasThrown: true, result: undefined, error };
    }
  }

  private async readOutcome(): Promise<void> {
    const { stage, scenario, played } = this;
    const [first, ...others] = endedTransactionsOf(await stage.views());
    const all = first === undefined ? [] : [first, ...others];
    for (const side of SIDES) played[side].transactions = all.filter(({ gid }) => this.ownerOf(gid) === side);
    stage.mistakes.requireValidHandlers(this.calls);
    if (scenario.state !== undefined) played.state = snapshotOf(await scenario.state());
    else if (first !== undefined) {
      const [run, other] = [played.run.end, played.meanwhile.end];
      const meanwhile = other && { meanwhile: { result: other.result, error: other.error } };
      played.verdict = await scenario.check?.({ result: run?.result, error: run?.error, transactions: [first, ...others], ...meanwhile });
    }
  }

  private pass(call: LocalCall, deliver: Delivery): void {
    const { sides, gap, aborts, rejections } = this.script;
    const side = this.ownerOf(call.gid);
    const key = this.keyOf(call, side);
    const send = () => {
      const response = rejections?.find((one) => one.side === side && one.key === key)?.response;
      const logged = deliver({ aborts: side !== undefined && aborts?.[side] === key, response });
      if (side !== undefined) this.played[side].calls.set(logged, key);
    };
    const opensGap = key === gap?.before;
    const isInGap = this.gap === 'open' || (this.gap === 'opening' && gap?.isOvertaken !== true);
    if (side !== sides[0] || !(opensGap || isInGap)) {
      send();
      return;
    }
    this.held.push(send);
    this.stage.clock.after(Math.min(MAX_GAP_MS, call.timeoutMs / 2), () => this.closeGap());
    if (!opensGap) return;
    this.second = acting.run(() => this.fillGap(sides[1]!), sides[1]);
    // `playSides` awaits it later.
    this.second.catch(() => undefined);
  }

  private keyOf({ contract, op }: LocalCall, side: Side | undefined): string {
    const name = `${contract} ${op}`;
    const count = (this.counts.get(`${side} ${name}`) ?? 0) + 1;
    this.counts.set(`${side} ${name}`, count);
    return count === 1 ? name : `${name} #${count}`;
  }

  private async fillGap(side: Side): Promise<void> {
    const { stage, played } = this;
    this.gap = 'opening';
    // A request that arrives over HTTP has lost its context, so only the waits that are known to be the first side's do not count.
    stage.clock.pauseExceptFor(() => acting.value !== this.script.sides[0]);
    const giveWay = () => {
      stage.clock.resume();
      this.closeGap();
    };
    try {
      await stage.flushOutboxes();
      await stage.clock.until(() => !stage.clock.isHeld, Number.POSITIVE_INFINITY);
      if (this.held.length > 0) this.gap = 'open';
      this.whenQuietFor(MAX_GAP_MS, () => {
        played.isCutShort = this.gap === 'open';
        giveWay();
      });
      const before = await this.glimpse();
      this.turnTo(side);
      played.gap = { from: this.calls.length };
      await this.start(side);
      played.isUnchangedByGap = before !== undefined && before === (await this.glimpse());
      await stage.flushOutboxes();
      await stage.clock.until(() => this.gap === 'closed' || this.openOf(side).length === 0, MAX_GAP_MS);
    } finally {
      giveWay();
    }
  }

  private closeGap(): void {
    if (this.gap === 'open' && this.isSecondDelayed) this.played.isDelayed = true;
    this.gap = 'closed';
    if (this.played.gap !== undefined) this.played.gap.to ??= this.calls.length;
    // A side that has waited for a mutex starts its transaction only now.
    if (!this.isSecondRunning) this.turnTo(this.script.sides[0]);
    for (const send of this.held.splice(0)) send();
  }

  /** Reads the state in the middle of a transaction, for which `state` need not be prepared. */
  private async glimpse(): Promise<string | undefined> {
    try {
      return textOf(snapshotOf(await this.scenario.state?.()));
    } catch {
      return undefined;
    }
  }

  /** Assigns the transactions that start from now on to `side`. Their async context would not tell, because outboxes serve both sides. */
  private turnTo(side: Side | undefined): void {
    for (const gid of this.stage.rows().keys()) this.ownerOf(gid);
    this.current = side;
  }

  private ownerOf(gid: string): Side | undefined {
    if (!this.owners.has(gid)) {
      const { code } = JSON.parse(this.stage.rows().get(gid)?.definition ?? '{}') as Partial<Definition>;
      const origin = code?.parent?.gid ?? code?.chain?.first;
      this.owners.set(gid, origin === undefined ? this.current : this.ownerOf(origin));
    }
    return this.owners.get(gid);
  }

  /** Waits longer than a handler may take, because the error about a handler is more precise. */
  private hanging(): Promise<never> {
    return new Promise((_resolve, reject) => {
      this.whenQuietFor(this.stage.clock.maxWorkMs + 2 * MAX_GAP_MS, () => {
        const side = this.script.sides.find((one) => this.played[one].end === undefined) ?? 'state';
        reject(new StuckError(`"${side}" has not returned. If it is only slow, raise the option "handlerTimeoutMs".`));
      });
    });
  }

  /** Reacts when neither a call nor virtual time has moved for `ms` of real time. It counts ticks, so that a stalled process is not quiet. */
  private whenQuietFor(ms: number, react: () => void): void {
    const progress = () => `${this.stage.services.log.length} ${this.stage.clock.nowMs}`;
    let [seen, quietMs] = [progress(), 0];
    const watch = setInterval(() => {
      quietMs = seen === progress() ? quietMs + TICK_MS : 0;
      seen = progress();
      if (quietMs < ms) return;
      clearInterval(watch);
      react();
    }, TICK_MS);
    this.watches.push(watch);
  }
}
