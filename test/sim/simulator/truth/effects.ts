/** Checks the committed effects of all participants (I, E and S). */
import { type BranchDefinition, continuedAs, hasReturned, isFinal, patterns, type Transaction } from '@assent/protocol';
import { type BranchObservation, contradictoryEffects, effectsTwice, rolledBackTooEarly } from '../invariants.js';
import type { CheckoutPlan } from '../participant/checkout.js';
import type { WorkflowPlan } from '../participant/workflow.js';
import type { Durable } from './durable.js';
import type { Findings } from './findings.js';
import type { Tries } from './tries.js';

/** Ops that wait for their predecessors. */
const STARTS: ReadonlySet<string> = new Set(['action', 'try', 'deliver']);

export type EffectKind = 'forward' | 'commit' | 'rollback';

const kinds: Readonly<Record<string, EffectKind>> = {
  action: 'forward',
  try: 'forward',
  confirm: 'commit',
  deliver: 'commit',
  compensate: 'rollback',
  cancel: 'rollback',
};

/** The effect of an op; `undefined`: none, for example for a seal. */
export function effectOf(op: string): EffectKind | undefined {
  return kinds[op];
}

interface Seen {
  forward: number;
  commit: number;
  rollback: number;
  sealed: boolean;
  /** Final answers to forward calls. */
  answered: 'nothing' | 'succeeded' | 'rejected';
}

export class Effects {
  private readonly branches = new Map<string, Seen>();
  private effects = 0;

  constructor(
    private readonly durable: Durable,
    private readonly findings: Findings,
    private readonly tries: Tries,
  ) {}

  get count(): number {
    return this.effects;
  }

  took(gid: string, branch: string, kind: EffectKind): void {
    const seen = this.seen(gid, branch);
    if (kind === 'rollback') this.judgeOrder(gid, branch);
    this.tries.took(gid, branch, kind);
    seen[kind] += 1;
    this.effects += 1;
    if (kind === 'commit' && seen.forward === 0 && this.needsForward(gid, branch)) {
      this.findings.add('E', gid, `${branch}: its commit op took effect, although its forward op never did`);
    }
    if (kind === 'forward' && seen.answered === 'rejected' && !this.durable.hasLostCommits) {
      this.findings.add('I', gid, `${branch} was answered rejected, and took effect later`);
    }
    this.judge(gid, branch, seen);
  }

  /** A local transaction has committed the barrier row of a rollback op. */
  sealed(gid: string, branch: string): void {
    const seen = this.seen(gid, branch);
    seen.sealed = true;
    this.judge(gid, branch, seen);
  }

  /** A forward call was answered. A final answer must never change. */
  answered(gid: string, branch: string, answer: 'succeeded' | 'rejected', result: string | null): void {
    if (this.durable.hasLostCommits) return;
    if (answer === 'succeeded' && result !== resultOf(branch))
      this.findings.add('I', gid, `${branch} was answered with the result ${result}`);
    if (answer === 'succeeded' && this.seen(gid, branch).forward === 0)
      this.findings.add('I', gid, `${branch} was answered succeeded, and never took effect`);
    this.promised(gid, branch, answer);
  }

  /** An XA branch has voted; it takes effect later. */
  promised(gid: string, branch: string, answer: 'succeeded' | 'rejected'): void {
    if (this.durable.hasLostCommits) return;
    const seen = this.seen(gid, branch);
    if (seen.answered !== 'nothing' && seen.answered !== answer) {
      this.findings.add('I', gid, `${branch} was answered ${seen.answered}, and then ${answer}`);
    }
    seen.answered = answer;
  }

  /** The predecessors of a forward call must have taken effect before it leaves. */
  callLeaves(gid: string, branch: string, op: string): void {
    this.tries.callLeaves(gid, branch);
    const tx = this.durable.state(gid);
    const index = tx?.graph.indexOf.get(branch);
    if (tx === null || index === undefined || this.durable.hasLostCommits) return;
    if (op === 'prepare') this.judgeLockOrder(tx, index);
    if (!STARTS.has(op)) return;
    for (const before of tx.graph.predecessors[index]!) {
      const { id } = tx.definition.branches[before]!;
      const { forward, commit } = this.observe(gid, [tx.definition.branches[before]!])[0]!;
      if (forward + commit === 0 && !wasDoneByHand(tx.branches[before]!))
        this.findings.add('S', gid, `${op} of ${branch} left before ${id} had taken effect`);
    }
  }

  /** An XA branch asks for its locks only after the branches of all earlier contracts have theirs. */
  private judgeLockOrder({ gid, definition: { branches } }: Transaction, index: number): void {
    const contracts = branches.map(({ endpoint }) => ('contract' in endpoint ? endpoint.contract : ''));
    const skipped = branches.find(({ id }, other) => contracts[other]! < contracts[index]! && this.seen(gid, id).answered !== 'succeeded');
    if (skipped !== undefined) this.findings.add('S', gid, `prepare of ${branches[index]!.id} left before ${skipped.id} had prepared`);
  }

  observe(gid: string, branches: readonly (Pick<BranchDefinition, 'id'> & Partial<BranchDefinition>)[]): readonly BranchObservation[] {
    return branches.map(({ id, child, isDetached, successor, compensate }) => {
      const started = isDetached ? child : successor;
      // The commit of a child without a compensation is its own, and no op of its parent.
      if (child !== undefined && !isDetached && compensate === 'none') return { ...this.observeChild(id, child), commit: 0 };
      if (started === undefined) return child === undefined ? observation(id, this.seen(gid, id)) : this.observeChild(id, child);
      const count = this.durable.state(started) === null ? 0 : 1;
      return { branch: id, forward: count, commit: isDetached ? 0 : count, rollback: 0, isRolledBack: false };
    });
  }

  /** The effects of a child are judged as its own. For its parent it stands from the return of its function until it is aborted. */
  private observeChild(branch: string, gid: string): BranchObservation {
    const child = this.durable.state(gid);
    const isRunning = child !== null && !isFinal(child.status);
    const forward = isRunning || (child !== null && hasReturned(child)) ? 1 : 0;
    const isRolledBack = child?.status === 'aborted';
    return { branch, forward, commit: child?.status === 'committed' ? 1 : 0, rollback: isRolledBack ? forward : 0, isRolledBack };
  }

  /** A message and the steps after a pivot have no forward op. */
  private needsForward(gid: string, branch: string): boolean {
    const tx = this.durable.state(gid);
    if (tx === null || this.durable.hasLostCommits) return false;
    return patterns[tx.definition.pattern].forwardOp !== null && !tx.graph.isAfterPivot[tx.graph.indexOf.get(branch) ?? -1];
  }

  private judge(gid: string, branch: string, seen: Seen): void {
    // A transaction that the database has lost may be begun again with other content.
    if (this.durable.hasLostCommits) return;
    const observed = [observation(branch, seen)];
    for (const { invariant, detail } of [...effectsTwice(observed), ...contradictoryEffects(observed)]) {
      this.findings.add(invariant, gid, `${branch}: ${detail}`);
    }
  }

  private judgeOrder(gid: string, branch: string): void {
    const tx = this.durable.state(gid);
    if (tx === null || this.durable.hasLostCommits) return;
    const index = tx.graph.indexOf.get(branch);
    if (index === undefined) return;
    const observed = this.observe(gid, tx.definition.branches);
    for (const { invariant, detail } of rolledBackTooEarly(tx, index, observed)) this.findings.add(invariant, gid, `${branch}: ${detail}`);
    const second = observed[tx.graph.indexOf.get('second') ?? -1];
    if (branch === 'first' && second !== undefined && second.forward > second.rollback)
      this.findings.add('S', gid, 'the first loser of a race was rolled back while the second stands');
    if (this.durable.state(continuedAs(tx) ?? '') !== null) this.findings.add('S', gid, `${branch} was rolled back after the hand-over`);
    // By the order in which a function has named its steps one by one, and not by the graph.
    const later = isNamedOneByOne(tx) ? observed.slice(index + 1).filter(({ forward, rollback }) => forward > rollback) : [];
    for (const { branch: other } of later) this.findings.add('S', gid, `${branch} was rolled back while the later ${other} stands`);
  }

  private seen(gid: string, branch: string): Seen {
    const key = `${gid}/${branch}`;
    let seen = this.branches.get(key);
    if (seen === undefined) {
      seen = { forward: 0, commit: 0, rollback: 0, sealed: false, answered: 'nothing' };
      this.branches.set(key, seen);
    }
    return seen;
  }
}

function isNamedOneByOne({ definition: { code } }: Transaction): boolean {
  if (code === undefined) return false;
  const plan = JSON.parse(code.payload) as CheckoutPlan | WorkflowPlan;
  return 'answers' in plan && plan.answers.every((steps) => Object.keys(steps).length === 1);
}

/** An operator has resolved the op as succeeded or, after a pivot, as failed. */
function wasDoneByHand({ forward, end }: Transaction['branches'][number]): boolean {
  return [forward, end].some(({ state }) => state.kind === 'failed' || (state.kind === 'succeeded' && state.by === 'hand'));
}

/** The result of a forward op, the same for all repetitions. */
export function resultOf(branch: string): string {
  return JSON.stringify({ of: branch });
}

function observation(branch: string, { forward, commit, rollback, sealed }: Seen): BranchObservation {
  return { branch, forward, commit, rollback, isRolledBack: sealed };
}
