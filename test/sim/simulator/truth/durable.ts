/** The content of the database, flush by flush, and whether each flush was allowed to write it (L, O, S, D). */
import type { BranchCall, FlushBatch, Incarnation, RowUpdate, StoredTransaction } from '@assent/engine';
import { type Definition, isFinal, load, type Op, type Policy, planFor, type Transaction } from '@assent/protocol';
import { calledTooEarly, regressions } from '../invariants.js';
import type { Marks } from '../kernel/index.js';
import { LOST } from '../participant/batch.js';
import { type Change, judgeEvents } from './events.js';
import type { Fences } from './fences.js';
import type { Findings } from './findings.js';
import { LockTurns } from './locks.js';

const COMMITS: ReadonlySet<string> = new Set(['confirm', 'commit', 'deliver']);
const ROLLBACKS: ReadonlySet<string> = new Set(['cancel', 'compensate', 'rollback']);

export class Durable {
  private rows = new Map<string, StoredTransaction>();
  private states = new Map<string, Transaction>();
  private finals = 0;
  private readonly locks = new LockTurns((gid) => this.state(gid), this.findings, this.marks);
  /** The last owner of each transaction, and how often the owner has changed. */
  private readonly tenures = new Map<string, { readonly owner: Incarnation; readonly count: number }>();
  /** Whether the attention table lists something as parked. */
  private readonly attention = new Map<string, boolean>();
  private readonly submitted = new Set<string>();
  /** Transactions that an operator has asked to pause, and not yet to resume. */
  private readonly pausing = new Set<string>();
  /** Transactions that an operator has retried: their attempts start again, possibly before their time. */
  private readonly renewed = new Set<string>();
  /** False once the database has lost commits; most checks are then off. */
  private isTrusted = true;

  constructor(
    private readonly policies: readonly Policy[],
    private readonly fences: Fences,
    private readonly findings: Findings,
    private readonly marks: Marks,
  ) {}

  get gids(): readonly string[] {
    return [...this.rows.keys()];
  }

  get unfinished(): number {
    return this.rows.size - this.finals;
  }

  get hasLostCommits(): boolean {
    return !this.isTrusted;
  }

  /** A database is about to be restored: from now on effects repeat, and only the totals of the business data are checked. */
  distrust(): void {
    this.isTrusted = false;
  }

  row(gid: string): StoredTransaction | undefined {
    return this.rows.get(gid);
  }

  state(gid: string): Transaction | null {
    const known = this.states.get(gid);
    if (known !== undefined) return known;
    const row = this.rows.get(gid);
    if (row === undefined) return null;
    const state = this.read(row);
    this.states.set(gid, state);
    return state;
  }

  /** How often the owner of this transaction has changed. */
  tenureOf(gid: string): number {
    return this.tenures.get(gid)?.count ?? 0;
  }

  /** True if only an operator can continue it. */
  isParked(gid: string): boolean {
    const tx = this.state(gid);
    return tx !== null && !isFinal(tx.status) && planFor(tx, tx, 0).waitsFor === 'person';
  }

  hasParkedBranch(gid: string): boolean {
    return this.state(gid)?.branches.some(({ forward, end }) => forward.state.kind === 'parked' || end.state.kind === 'parked') === true;
  }

  /** True if it waits for a parent, a child or the holder of its lock, at any distance, that only an operator can continue. */
  hasParkedRelative(gid: string): boolean {
    const blocker = this.rows.has(gid) ? this.locks.blockerOf(this.state(gid)!) : undefined;
    if (blocker !== undefined && blocker !== gid && this.hasParkedRelative(blocker)) return true;
    const parent = this.state(gid)?.definition.code?.parent;
    const isParkedFrom = (one: string): boolean =>
      this.isParked(one) || (this.state(one)?.definition.branches ?? []).some(({ child }) => child !== undefined && isParkedFrom(child));
    return parent === undefined || parent.isDetached ? isParkedFrom(gid) : this.hasParkedRelative(parent.gid);
  }

  /** True if the attention table says so. */
  isListedAsParked(gid: string): boolean {
    return this.attention.get(gid) === true;
  }

  /** An operator is about to pause it. Until an operator is about to resume it, no call may leave once the pause is durable. */
  pauses(gid: string): void {
    this.pausing.add(gid);
  }

  resumes(gid: string): void {
    this.pausing.delete(gid);
  }

  /** An operator is about to retry everything; earlier counts of its calls do not apply any more. */
  renews(gid: string): void {
    this.renewed.add(gid);
    const tenure = this.tenures.get(gid);
    if (tenure !== undefined) this.tenures.set(gid, { ...tenure, count: tenure.count + 1 });
  }

  isRenewed(gid: string): boolean {
    const parent = this.state(gid)?.definition.code?.parent;
    return this.renewed.has(gid) || (parent !== undefined && this.isRenewed(parent.gid));
  }

  /** The initiator is about to submit; a decision to commit is allowed from now on. */
  submits(gid: string): void {
    this.submitted.add(gid);
  }

  /** A flush has committed; `after` contains the present rows of its gids. */
  flushed(batch: FlushBatch, conflicts: readonly string[], after: readonly StoredTransaction[]): void {
    const unmatched = new Set(conflicts);
    for (const { gid, rows } of batch.attention)
      if (!unmatched.has(gid))
        this.attention.set(
          gid,
          rows.some(({ kind }) => kind === 'parked'),
        );
    const byGid = new Map(after.map((row) => [row.gid, row]));
    const written = [...batch.begins, ...batch.updates].filter(({ gid }) => !unmatched.has(gid));
    const before = new Map(written.map(({ gid }) => [gid, this.state(gid)]));
    for (const { gid } of batch.begins) this.begun(gid, byGid.get(gid));
    for (const update of batch.updates) this.updated(batch, update, unmatched.has(update.gid), byGid.get(update.gid));
    if (this.isTrusted) judgeEvents(this.findings, batch, this.changesOf(before));
  }

  /** D, O, S: whether the durable state permits this call of this node. Not for seals. */
  callLeaves(call: BranchCall, by: Incarnation): void {
    if (!this.isTrusted) return;
    const { gid, branch } = call;
    const op = call.op as Op;
    const durable = this.state(gid);
    const isOwner = this.rows.get(gid)?.owner === by;
    if (isOwner && durable?.paused && this.pausing.has(gid)) this.findings.add('D', gid, `${op} of ${branch} left while it was paused`);
    if (!isOwner && this.fences.isAlive(by)) this.findings.add('O', gid, `${op} of ${branch} left a live node that does not own it`);
    if (durable === null) {
      this.findings.add('D', gid, `${op} of ${branch} left before its transaction was durable`);
      return;
    }
    if (isOwner) this.locks.calls(durable);
    for (const { invariant, detail } of calledTooEarly({ branch, op, needs: needsOf(op) }, presentBy(op, durable, isOwner), durable)) {
      this.findings.add(invariant, gid, detail);
    }
    const index = durable.graph.indexOf.get(branch);
    if (!ROLLBACKS.has(op)) return;
    if (index === undefined || !durable.branches[index]!.inHorizon) {
      this.findings.add('S', gid, `${op} of ${branch} was sent, although it is outside the durable horizon`);
    } else if (durable.graph.predecessors[index]!.some((before) => durable.branches[before]!.id === refusedIn(durable))) {
      // A refusal that came after the decision changes no rollback any more.
      this.findings.add('S', gid, `${op} of ${branch} was sent, although an earlier step was refused, so it should not run`);
    }
  }

  /** These unfinished transactions were deleted. */
  deleted(gids: readonly string[]): void {
    for (const gid of gids) {
      this.rows.delete(gid);
      this.states.delete(gid);
    }
  }

  /** Saves the state; the returned function restores it. */
  snapshot(): () => void {
    const rows = new Map(this.rows);
    const states = new Map(this.states);
    const finals = this.finals;
    return () => {
      this.rows = new Map(rows);
      this.states = new Map(states);
      this.finals = finals;
      this.isTrusted = false;
    };
  }

  private changesOf(before: ReadonlyMap<string, Transaction | null>): readonly Change[] {
    return [...before].flatMap(([gid, earlier]) => {
      const [row, after] = [this.rows.get(gid), this.state(gid)];
      return row === undefined || after === null ? [] : [{ gid, version: row.version, before: earlier, after }];
    });
  }

  private begun(gid: string, row: StoredTransaction | undefined): void {
    if (row === undefined) {
      this.findings.add('L', gid, 'its begin was committed, but its row is missing');
      return;
    }
    const before = this.rows.get(gid);
    if (before !== undefined) this.findings.add('L', gid, 'a begin replaced an existing transaction');
    this.keep(before, row);
    if (row.status !== 'active' && this.state(gid)?.definition.code !== undefined)
      this.findings.add('L', gid, `its saga was ${row.status} when it was first stored`);
    if (this.state(gid)?.definition.code?.notes.some(({ value }) => value !== undefined))
      this.findings.add('L', gid, 'its function has read a value before the saga was stored');
  }

  private updated(batch: FlushBatch, update: RowUpdate, isConflict: boolean, row: StoredTransaction | undefined): void {
    const { gid } = update;
    const before = this.rows.get(gid);
    if (before === undefined || row === undefined) {
      if (!isConflict) this.findings.add('L', gid, 'it was updated, but its row is missing');
      return;
    }
    if (isConflict) {
      this.marks.reach('write conflict');
      if (row.version !== before.version) this.findings.add('O', gid, `it was reported as unchanged, but its version is ${row.version}`);
      return;
    }
    const self = batch.fence.incarnation;
    if (row.version !== before.version + 1 || before.version !== update.fromVersion) {
      this.findings.add('O', gid, `version ${before.version} was updated from ${update.fromVersion} to ${row.version}`);
    }
    if (before.owner !== update.knownOwner)
      this.findings.add('O', gid, `${self} updated it as if ${update.knownOwner} owned it; it was ${before.owner}`);
    if (before.owner !== null && before.owner !== self && this.fences.hasNeverEnded(before.owner)) {
      this.findings.add('O', gid, `${self} took it from ${before.owner}, which is alive`);
    }
    if (update.image === null) this.marks.reach(markOf(before.owner, update.owner));
    this.keep(before, row);
  }

  private keep(before: StoredTransaction | undefined, row: StoredTransaction): void {
    this.finals += (isFinal(row.status) ? 1 : 0) - (before !== undefined && isFinal(before.status) ? 1 : 0);
    const earlier = before === undefined ? null : this.state(row.gid);
    const tenure = this.tenures.get(row.gid);
    if (row.owner !== null && row.owner !== tenure?.owner) this.tenures.set(row.gid, { owner: row.owner, count: (tenure?.count ?? 0) + 1 });
    this.rows.set(row.gid, row);
    // A claim or a takeover changes no image, and reading images is the most expensive part of these checks.
    const later = earlier !== null && before !== undefined && hasSameImage(before, row) ? earlier : this.read(row);
    this.states.set(row.gid, later);
    if (earlier === null || !this.isTrusted) return;
    if (later.journal !== null) this.judgeJournal(later);
    if (earlier.decision === null && later.decision !== null) this.locks.decided(later);
    for (const id of unseenEntriesOf(later)) this.findings.add('A', row.gid, `a response was applied that had not seen the end of ${id}`);
    if (later.decision?.kind === 'commit' && later.definition.driver === 'initiator' && !this.submitted.has(row.gid))
      this.findings.add('A', row.gid, 'it was committed without a submit');
    for (const { invariant, detail } of regressions(earlier, later)) this.findings.add(invariant, row.gid, detail);
    if (isFinal(row.status) && row.owner !== null) this.findings.add('L', row.gid, 'it is final and still owned');
  }

  /** A held child commits only after its parent has decided to. */
  private judgeJournal({ gid, definition, decision, journal, branches }: Transaction): void {
    const parent = definition.code?.parent;
    if (parent !== undefined && decision !== null) this.marks.reach(`child ${decision.kind}`);
    if (parent?.isHeld && decision?.kind === 'commit' && this.state(parent.gid)?.decision?.kind !== 'commit')
      this.findings.add('A', gid, 'it was committed before its parent');
    if (journal?.ended.some(({ isFreed }) => isFreed)) this.marks.reach('signal freed');
    if (definition.code?.chain !== undefined) this.marks.reach('continued');
    if (journal?.ended.some(({ signal }) => signal !== undefined)) this.marks.reach('signal taken');
    if (journal?.ended.some(({ id }) => id.startsWith(LOST))) this.marks.reach('step abandoned');
    if (decision?.kind === 'commit' && branches.some(({ isUndone }) => isUndone)) this.marks.reach('committed with an undone step');
  }

  private read(row: StoredTransaction): Transaction {
    const { gid, name, businessKey, createdBy, createdAtMs, status, mixed, paused, definition, progress, version, finishedAtMs } = row;
    const { policy: ref } = JSON.parse(definition) as Definition;
    const policy = this.policies.find((known) => known.name === ref.name && known.version === ref.version);
    if (policy === undefined) throw new Error(`${gid} names a policy that this world does not have`);
    const image = { status, mixed, paused, definition, progress };
    return load({ origin: { gid, name, businessKey, createdBy, createdAtMs }, image, policy, version, finishedAtMs });
  }
}

/** The entries that count as seen although they were not in the history whose length the function has last reported as its progress. */
function unseenEntriesOf({ journal, next, definition }: Transaction): readonly string[] {
  const { ended } = JSON.parse(journal?.progress ?? '{}') as { readonly ended?: number };
  if (journal === null || ended === undefined || next?.state.kind !== 'open') return [];
  const isValue = (id: string) => definition.code!.notes.some((note) => note.id === id && note.value !== undefined);
  return journal.ended.slice(ended, journal.seen).flatMap(({ id }) => (isValue(id) ? [] : [id]));
}

/** The mark of a change of ownership alone. */
function markOf(from: Incarnation | null, to: Incarnation | null): string {
  if (to === null) return 'put off at rest';
  return from === null ? 'claimed at rest' : 'claimed from the dead';
}

function hasSameImage(one: StoredTransaction, other: StoredTransaction): boolean {
  return (
    one.status === other.status && one.progress === other.progress && one.definition === other.definition && one.paused === other.paused
  );
}

/** The branch whose refusal decided. One whose attempts were used up may have succeeded, and later ones may have been sent. */
function refusedIn({ decision }: Transaction): string | undefined {
  return decision?.reason?.code === 'attempts_exhausted' ? undefined : decision?.reason?.branch;
}

function needsOf(op: string): 'decision' | 'horizon' {
  return COMMITS.has(op) || ROLLBACKS.has(op) ? 'decision' : 'horizon';
}

/**
 * The state in the node's memory, as far as the call reveals it. Only the owner can know more than the durable state; the barrier absorbs
 * the calls of a replaced node.
 */
function presentBy(op: string, durable: Transaction, isOwner: boolean): Transaction {
  if (needsOf(op) === 'decision') return { ...durable, decision: { kind: COMMITS.has(op) ? 'commit' : 'abort', atMs: 0 } };
  return isOwner ? durable : { ...durable, decision: null };
}
