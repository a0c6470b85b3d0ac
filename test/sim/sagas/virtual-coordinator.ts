/**
 * Drives a saga and its children through the coordinator's real state machine on a virtual clock. Every change counts as stored at once,
 * and the clock jumps to the next reply, signal or timer.
 */
import {
  type AnswerRules,
  begin,
  checkedAnswer,
  childBeginOf,
  childOutcomeOf,
  continuedAs,
  type Definition,
  type Invoke,
  initiatorBranch,
  isFinal,
  MAX_BRANCHES,
  type Outcome,
  type ProtocolEvent,
  parentDecisionOf,
  planFor,
  step,
  successorBeginOf,
  type Transaction,
} from '@assent/protocol';
import { columnLimits } from '@assent/store/rules';

/** A call's outcome and its duration in milliseconds, or `child` if the call goes to a child saga whose real function is run. */
export type Reply = { readonly outcome: Outcome; readonly afterMs: number } | 'child';

/** The gid of a transaction, or the key of a child saga. */
type Address = string | { readonly key: string };

type TimedEvent = ProtocolEvent & { readonly atMs: number };

/** The limits of a coordinator with the default configuration. */
const rules: AnswerRules = {
  rowBytes: columnLimits.documentBytes,
  maxBranches: MAX_BRANCHES,
  maxPayloadBytes: Number.POSITIVE_INFINITY,
  problemOf: () => null,
};

/** Ends the test of a saga that continues forever. It allows one successor a month for over 400 years. */
const MAX_SUCCESSORS = 5_000;

export class VirtualCoordinator {
  private readonly transactions = new Map<string, Transaction>();
  /** The gids of the unfinished transactions. */
  private readonly open = new Set<string>();
  private successors = 0;
  private readonly scheduled: { readonly to: Address; readonly event: TimedEvent }[] = [];
  /** Calls to child sagas. They stay in flight until the child has something to report, so that polling cannot reorder events. */
  private readonly childCalls = new Map<Invoke, string>();

  constructor(
    public nowMs: number,
    private readonly answer: (tx: Transaction, call: Invoke) => Promise<Reply>,
  ) {}

  get all(): readonly Transaction[] {
    return [...this.transactions.values()];
  }

  begin(origin: Omit<Parameters<typeof begin>[0], 'createdAtMs'>, definition: Definition, policy: Transaction['policy']): void {
    this.transactions.set(origin.gid, begin({ ...origin, createdAtMs: this.nowMs }, definition, policy));
    this.open.add(origin.gid);
  }

  schedule(to: Address, event: TimedEvent): void {
    this.scheduled.splice(this.scheduled.findLastIndex((other) => other.event.atMs <= event.atMs) + 1, 0, { to, event });
  }

  /** Runs until all sagas have finished or can make no further progress, and returns the state of this one or of its last successor. */
  async run(gid: string): Promise<Transaction> {
    while (this.open.size > 0) {
      this.answerChildCalls();
      const [next] = this.scheduled;
      if (next !== undefined && next.event.atMs <= this.nowMs) {
        this.scheduled.shift();
        this.apply(this.gidOf(next.to, next.event), next.event);
      } else if (!(await this.sendDueCalls()) && (this.isOver(gid) || !this.advanceClock())) {
        break;
      }
    }
    return this.latest(gid);
  }

  /** A detached child may run forever, so time stops when only such children and their descendants are left. */
  private isOver(gid: string): boolean {
    return !this.open.has(gid) && !this.unfinished.some(({ definition }) => definition.code?.chain?.first === gid);
  }

  private get unfinished(): readonly Transaction[] {
    return [...this.open].map((gid) => this.get(gid));
  }

  private gidOf(to: Address, { kind }: TimedEvent): string {
    if (typeof to === 'string') return kind === 'signalled' ? this.latest(to).gid : to;
    const child = this.all.findLast(({ businessKey }) => businessKey === to.key);
    if (child === undefined) throw new Error(`No child saga has the key "${to.key}" when its signal is sent. Raise its "afterMs".`);
    return child.gid;
  }

  private latest(gid: string): Transaction {
    return this.all.findLast(({ definition }) => definition.code?.chain?.first === gid) ?? this.get(gid);
  }

  /** Starts a successor in the moment of the commit, so that no signal has to be retried. */
  private handOver(tx: Transaction): void {
    const gid = continuedAs(tx);
    if (typeof gid !== 'string' || this.transactions.has(gid)) return;
    this.successors += 1;
    if (this.successors > MAX_SUCCESSORS) throw new Error(`The saga has continued ${MAX_SUCCESSORS} times. Send a signal that ends it.`);
    const { definition, ...origin } = successorBeginOf(tx);
    this.begin(origin, definition, tx.policy);
  }

  private get(gid: string): Transaction {
    return this.transactions.get(gid)!;
  }

  private apply(gid: string, event: TimedEvent): void {
    const tx = this.get(gid);
    const isFromFunction = event.kind === 'replied' && event.branch === initiatorBranch;
    const checked = isFromFunction ? { ...event, outcome: checkedAnswer(tx, event.outcome, rules, event.atMs) } : event;
    const next = step(tx, checked).tx;
    this.transactions.set(gid, next);
    if (isFinal(next.status)) this.open.delete(gid);
    this.handOver(next);
  }

  private async sendDueCalls(): Promise<boolean> {
    const statuses = new Map(this.unfinished.map(({ gid, status }) => [gid, status]));
    const due = this.unfinished.flatMap((tx) => planFor(tx, tx, this.nowMs).invokes.map((call) => ({ gid: tx.gid, call })));
    for (const { gid, call } of due) {
      // Skip a stale call: a parent's call may just have aborted this child, whose calls are then planned again.
      if (this.get(gid).status !== statuses.get(gid)) continue;
      const { branch, op, attempt } = call;
      this.apply(gid, { kind: 'sent', branch, op, attempt, atMs: this.nowMs });
      const reply: Reply =
        call.successor === undefined ? await this.answer(this.get(gid), call) : { outcome: { kind: 'succeeded' }, afterMs: 0 };
      if (reply === 'child') this.callChild(gid, call);
      else this.reply(gid, call, reply.outcome, reply.afterMs);
    }
    return due.length > 0;
  }

  private reply(gid: string, { branch, op, attempt }: Invoke, outcome: Outcome, afterMs: number): void {
    this.schedule(gid, { kind: 'replied', branch, op, attempt, outcome, atMs: this.nowMs + afterMs, random: 0.5 });
  }

  private callChild(gid: string, call: Invoke): void {
    const parent = this.get(gid);
    const { definition, ...origin } = childBeginOf(parent, call.branch);
    if (!this.transactions.has(origin.gid)) this.begin(origin, definition, parent.policy);
    const decision = parentDecisionOf(call.op);
    if (decision !== null) this.apply(origin.gid, { kind: 'parentDecided', decision, atMs: this.nowMs });
    this.childCalls.set(call, gid);
  }

  private answerChildCalls(): void {
    for (const [call, gid] of this.childCalls) {
      const parent = this.get(gid);
      const outcome = childOutcomeOf(this.get(call.child!), call.op);
      const isGivenUp = parent.status === 'aborting' || parent.branches[parent.graph.indexOf.get(call.branch)!]!.isUndone === true;
      if (outcome.kind === 'pending' && !(isGivenUp && call.op === 'action')) continue;
      this.childCalls.delete(call);
      this.reply(gid, call, outcome, 0);
    }
  }

  /** Returns false if there is no future event. A reply or signal comes before a timer with the same time. */
  private advanceClock(): boolean {
    const timers = this.unfinished.map((tx) => ({ gid: tx.gid, atMs: planFor(tx, tx, this.nowMs).wakeAtMs ?? Number.POSITIVE_INFINITY }));
    const timer = timers.reduce((earliest, other) => (other.atMs < earliest.atMs ? other : earliest));
    const eventAtMs = this.scheduled[0]?.event.atMs ?? Number.POSITIVE_INFINITY;
    if (Math.min(timer.atMs, eventAtMs) === Number.POSITIVE_INFINITY) return false;
    this.nowMs = Math.max(this.nowMs, Math.min(timer.atMs, eventAtMs));
    if (timer.atMs < eventAtMs) this.apply(timer.gid, { kind: 'woke', atMs: this.nowMs });
    return true;
  }
}
