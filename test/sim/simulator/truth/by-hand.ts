/**
 * Checks operator actions against their answers (L) and their effects (A, I): a sealed op never takes effect, nor does a resolved one. A
 * forced resolution is not checked, because its operator has taken the responsibility.
 */
import { type ActionSpec, type AuditRow, type FlushBatch, type OperatorAction, type SealOutcome, unappliedAuditId } from '@assent/engine';
import { attentionOf, type Transaction } from '@assent/protocol';
import type { Durable } from './durable.js';
import { type EffectKind, type Effects, effectOf } from './effects.js';
import type { Findings } from './findings.js';

interface ActionDetail {
  readonly outcome: string;
  readonly code?: string;
  readonly version: number;
}

/** By sealed kind of op, the effects that are impossible from then on. */
const closedBySealOf: Readonly<Record<EffectKind, readonly EffectKind[]>> = {
  forward: ['forward'],
  commit: ['commit', 'rollback'],
  rollback: ['forward', 'commit', 'rollback'],
};

/** Refusals by the participant's answer to a seal. */
const ABOUT_SEALS: ReadonlySet<string> = new Set(['not_sealed', 'had_run']);

export class ByHand {
  /** By branch, the effects that are impossible from now on. */
  private readonly closed = new Map<string, Set<EffectKind>>();
  private readonly settled = new Set<string>();
  private readonly forced = new Set<string>();
  private readonly asked = new Map<string, OperatorAction>();
  private readonly done = new Set<string>();
  /** Refusal audit ids of the applied actions. */
  private readonly doneNotes = new Set<string>();
  /** By gid: what an operator decides by, and the version at which that last changed. */
  private readonly lastChanges = new Map<string, { readonly facts: string; readonly version: number }>();

  constructor(
    private readonly durable: Durable,
    private readonly findings: Findings,
  ) {}

  asks(action: OperatorAction): void {
    this.asked.set(action.id, action);
  }

  /** The coordinator permits a resolution without `force`. If the participant has not responded, a late call could still take effect. */
  mayResolve(gid: string, branch: string, { kind }: SealOutcome): void {
    if (kind === 'unreachable') this.findings.add('I', gid, `${branch} may be resolved, although its participant has confirmed no seal`);
  }

  /** An operator is about to resolve an op of this branch; by `force` if it could not be sealed. */
  settles(gid: string, branch: string, how: 'sealed' | 'force'): void {
    this.settled.add(`${gid}/${branch}`);
    if (how === 'force') this.forced.add(`${gid}/${branch}`);
  }

  /** True if an operator has forced a resolution at this branch. */
  isForced(gid: string, branch: string): boolean {
    return this.forced.has(`${gid}/${branch}`);
  }

  /** Pools that may keep held quantities, because an operator has resolved their branches. */
  untidyPools(): ReadonlySet<string> {
    return new Set([...this.settled].map((place) => this.poolOf(place)));
  }

  /** The barrier of a participant has stored a seal. */
  sealed(gid: string, branch: string, op: string): void {
    const kind = effectOf(op);
    if (kind === undefined) return;
    const place = `${gid}/${branch}`;
    const closed = this.closed.get(place) ?? new Set();
    this.closed.set(place, closed);
    for (const one of closedBySealOf[kind]) closed.add(one);
  }

  took(gid: string, branch: string, kind: EffectKind): void {
    if (this.durable.hasLostCommits) return;
    if (this.closed.get(`${gid}/${branch}`)?.has(kind) === true)
      this.findings.add('I', gid, `the ${kind} op of ${branch} took effect after a seal that forbids it`);
    const tx = this.durable.state(gid);
    if (tx !== null && !this.isForced(gid, branch) && isSettledByHand(tx, branch, kind))
      this.findings.add('I', gid, `the ${kind} op of ${branch} took effect after an operator had resolved it`);
  }

  /** A, at the end: an op that was resolved as failed never took effect, unless the resolution was forced. */
  judge(effects: Effects): void {
    for (const place of this.settled) {
      const [gid = '', id = ''] = place.split('/');
      const tx = this.durable.state(gid);
      const [seen] = effects.observe(gid, [{ id }]);
      if (tx === null || seen === undefined || this.isForced(gid, id)) continue;
      for (const kind of ['forward', 'commit', 'rollback'] as const)
        if (seen[kind] > 0 && endedByHand(tx, id, kind) === 'failed')
          this.findings.add('A', gid, `the ${kind} op of ${id} took effect, although it was resolved as failed`);
    }
  }

  /** A flush has committed. An action must be audited once, in the state of the requested version, and have its effect. */
  flushed({ begins, updates, audit, standaloneAudit = [] }: FlushBatch, conflicts: readonly string[]): void {
    if (this.durable.hasLostCommits) return;
    for (const row of standaloneAudit) this.judgeNote(row);
    const applied = audit.filter(({ gid, detail }) => !conflicts.includes(gid) && (JSON.parse(detail) as ActionDetail).outcome === 'done');
    for (const { id, gid, detail } of applied) {
      if (this.done.has(id)) this.findings.add('I', gid, `action ${id} was applied twice`);
      this.done.add(id);
      this.doneNotes.add(unappliedAuditId(id));
      const action = this.asked.get(id);
      if (action === undefined) continue;
      const { version } = JSON.parse(detail) as ActionDetail;
      // An action that requires no version may be applied while another change is being written.
      const required = action.ifVersion;
      if (required !== null && (required > version || required < (this.lastChanges.get(gid)?.version ?? version)))
        this.findings.add('L', gid, `an action for version ${action.ifVersion} was applied to version ${version}`);
      // A later action in the same image may have undone an earlier one.
      const isAlone = applied.filter((other) => other.gid === gid).length === 1;
      if (isAlone && !this.isDurable(gid, action.spec)) this.findings.add('L', gid, `${action.spec.kind} was audited, but is not durable`);
    }
    for (const { gid } of [...begins, ...updates]) this.noteChange(gid, applied);
  }

  /** Polls and retries are no changes; every applied action is one. */
  private noteChange(gid: string, applied: readonly AuditRow[]): void {
    const [tx, row] = [this.durable.state(gid), this.durable.row(gid)];
    if (tx === null || row === undefined) return;
    const kinds = tx.branches.flatMap(({ forward, end }) => [forward.state.kind, end.state.kind]);
    const facts = JSON.stringify([
      tx.status,
      tx.definitionText,
      kinds.map((kind) => (kind === 'pending' || kind === 'retrying' ? 'open' : kind)),
    ]);
    if (facts !== this.lastChanges.get(gid)?.facts || applied.some((action) => action.gid === gid))
      this.lastChanges.set(gid, { facts, version: row.version });
  }

  /** A concurrent repeat may be refused by its seal; that does not contradict the applied action. */
  private judgeNote({ id, gid, action, detail }: AuditRow): void {
    const { outcome, code = '' } = JSON.parse(detail) as ActionDetail;
    if (this.doneNotes.has(id) && !ABOUT_SEALS.has(code))
      this.findings.add('I', gid, `${action} was applied, and audited again as ${outcome}`);
  }

  /** An operator was answered that the action is done. */
  acknowledged(gid: string, { id, spec }: OperatorAction): void {
    if (this.durable.hasLostCommits || this.done.has(id)) return;
    this.findings.add('L', gid, `${spec.kind} was acknowledged before it was durable`);
  }

  /**
   * An operator was answered that it had been done before. Others may have changed it since, except for effects that are never taken back.
   */
  acknowledgedBefore(gid: string, { id, spec }: OperatorAction): void {
    if (this.durable.hasLostCommits || this.done.has(id) || !['resolve', 'abort', 'settle'].includes(spec.kind)) return;
    if (!this.isDurable(gid, spec)) this.findings.add('L', gid, `${spec.kind} was reported as done, and is not durable`);
  }

  private isDurable(gid: string, spec: ActionSpec): boolean {
    const tx = this.durable.state(gid);
    return tx !== null && isDone(tx, spec);
  }

  private poolOf(place: string): string {
    const [gid = '', id] = place.split('/');
    const branch = this.durable.state(gid)?.definition.branches.find((known) => known.id === id);
    return branch === undefined ? '' : (JSON.parse(branch.payload) as { readonly pool: string }).pool;
  }
}

function isDone(tx: Transaction, spec: ActionSpec): boolean {
  switch (spec.kind) {
    case 'edit-payload':
      return tx.definition.branches.find(({ id }) => id === spec.branch)?.payload === spec.payload;
    case 'change-policy': {
      const { name, version } = spec.policy;
      return tx.policy.name === name && tx.policy.version === version;
    }
    case 'resolve':
      return spec.op === 'next' ? tx.next?.state.kind !== 'parked' : isSettledByHand(tx, spec.branch, effectOf(spec.op));
    case 'abort':
      return tx.decision?.kind === 'abort';
    case 'settle':
      return attentionOf(tx, 'at rest', () => '').every(({ kind }) => kind !== 'mixed');
    default:
      return true;
  }
}

function isSettledByHand(tx: Transaction, id: string, kind: EffectKind | undefined): boolean {
  return kind !== undefined && endedByHand(tx, id, kind) !== 'no';
}

/** The outcome that an operator has set for the op of this kind; a branch has one end op, which depends on the decision. */
function endedByHand(tx: Transaction, id: string, kind: EffectKind): 'no' | 'succeeded' | 'failed' {
  const branch = tx.branches[tx.graph.indexOf.get(id) ?? -1];
  if (branch === undefined) return 'no';
  if (kind !== 'forward' && (tx.decision?.kind === 'commit' && !branch.isUndone) !== (kind === 'commit')) return 'no';
  const { state } = kind === 'forward' ? branch.forward : branch.end;
  if (state.kind === 'rejected') return state.refusal.code === 'resolved_by_hand' ? 'failed' : 'no';
  if (state.kind === 'failed') return 'failed';
  return state.kind === 'succeeded' && state.by === 'hand' ? 'succeeded' : 'no';
}
