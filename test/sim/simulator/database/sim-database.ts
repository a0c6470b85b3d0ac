/** The database server of a run. It runs each operation at once, can be unavailable, lose commits, and its wall clock can jump. */
import type { CommitStatus, FlushBatch, FlushResult, Incarnation } from '@assent/engine';
import type { Policy } from '@assent/protocol';
import type { Journal, Marks, Timeline } from '../kernel/index.js';
import { MemoryParticipantControlStore } from '../stores/index.js';
import type { ByHand, CallLedger, Durable, Fences } from '../truth/index.js';
import type { Backend } from './backend.js';

/** Database time at the start of a run, milliseconds since the epoch. */
const EPOCH_MS = 1_790_000_000_000;

export class SimDatabase {
  isUnavailable = false;
  /** Operators' orders about participants. */
  readonly controls = new MemoryParticipantControlStore({ controls: new Map() });
  private jumpedMs = 0;
  private readonly backend: Backend;

  constructor(
    private readonly timeline: Timeline,
    open: (nowMs: () => number) => Backend,
    private readonly fences: Fences,
    private readonly durable: Durable,
    private readonly journal: Journal,
    private readonly marks: Marks,
    private readonly policies: readonly Policy[],
    private readonly ledger: CallLedger,
    private readonly byHand: ByHand,
  ) {
    this.backend = open(() => this.nowMs());
  }

  get store(): Backend['store'] {
    return this.backend.store;
  }

  /** Whole milliseconds since the epoch, as databases report them. */
  nowMs(): number {
    return Math.round(EPOCH_MS + this.timeline.nowMs + this.jumpedMs);
  }

  jump(byMs: number): void {
    this.jumpedMs += byMs;
  }

  async readPolicies(): Promise<readonly Policy[]> {
    return this.policies;
  }

  async flush(batch: FlushBatch): Promise<FlushResult> {
    const result = await this.backend.store.flush(batch);
    this.journal.note(
      'database',
      `flush ${batch.fence.flushes} of ${batch.begins.length} begins, ${batch.updates.length} updates: ${result.kind}`,
    );
    this.fences.flushed(batch, result);
    if (result.kind === 'duplicate') this.marks.reach('duplicate gid');
    if (result.kind !== 'committed') return result;
    if (batch.commands.length > 0) this.marks.reach('command recorded');
    if (batch.attention.some(({ rows }) => rows.some(({ kind }) => kind === 'waiting'))) this.marks.reach('held at rest');
    this.ledger.committed(batch, new Set(result.conflicts));
    const gids = [...batch.begins, ...batch.updates].map(({ gid }) => gid);
    if (gids.length > 0) this.durable.flushed(batch, result.conflicts, await this.backend.store.readMany(gids));
    this.byHand.flushed(batch, result.conflicts);
    return result;
  }

  async resolveCommit(incarnation: Incarnation, flushes: number): Promise<CommitStatus> {
    const commitStatus = await this.backend.store.resolveCommit(incarnation, flushes);
    this.journal.note('database', `verdict on flush ${flushes}: ${commitStatus.kind}`);
    this.marks.reach(`witness ${commitStatus.kind}`);
    this.fences.settled(incarnation, flushes, commitStatus);
    return commitStatus;
  }

  async enter(node: { readonly incarnation: Incarnation; readonly name: string }): Promise<{ readonly nowMs: number }> {
    const entered = await this.backend.store.enter(node);
    this.fences.entered(node.incarnation, node.name);
    return entered;
  }

  async leave(incarnation: Incarnation): Promise<void> {
    await this.backend.store.leave(incarnation);
    this.fences.left(incarnation);
  }

  /** Saves the data. The returned function restores it, and names the nodes that lost commits. */
  snapshot(): () => readonly Incarnation[] {
    const restore = this.backend.snapshot();
    const restoreRows = this.durable.snapshot();
    const restoreNodes = this.fences.snapshot();
    return () => {
      restore();
      restoreRows();
      this.journal.note('database', 'lost its last commits');
      return restoreNodes();
    };
  }

  /** Deletes transactions while no node runs. */
  delete(gids: readonly string[]): void {
    this.backend.delete(gids);
    this.durable.deleted(gids);
  }

  close(): void {
    this.backend.close();
  }
}
