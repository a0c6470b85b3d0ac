/** Collects the rows of the next flush (group commit), with their number and size. Each `WriteItem` adds its own. */
import type {
  AppliedCommand,
  AttemptRow,
  AttentionChange,
  AuditRow,
  BeginRow,
  CommandRow,
  Declaration,
  EventRow,
  FlushBatch,
  Incarnation,
  RowUpdate,
  StandaloneAttention,
  TextRow,
} from '../transaction-store.js';

/** An empty object, which is spread in place of an absent optional field. */
const NOTHING = {};

/** The estimated size of one row's ids, numbers and SQL, in characters. It counts towards the size limit of a flush. */
const ROW_OVERHEAD = 300;

export class Batch {
  readonly items: WriteItem[] = [];
  readonly begins: BeginRow[] = [];
  readonly updates: RowUpdate[] = [];
  readonly attempts: AttemptRow[] = [];
  readonly attention: AttentionChange[] = [];
  readonly audit: AuditRow[] = [];
  readonly events: EventRow[] = [];
  readonly commands: CommandRow[] = [];
  readonly applied: AppliedCommand[] = [];
  readonly dismissed: string[] = [];
  standaloneAudit: AuditRow[] | undefined;
  standaloneAttention: StandaloneAttention[] | undefined;
  texts: TextRow[] | undefined;
  /** Nodes that this flush declares dead. */
  declarations: readonly Declaration[] = [];
  /** The database time that all commit decisions in this flush share, or `null` if the flush has none yet. */
  commitAtMs: number | null = null;
  /** Monotonic time at which the flush was sent. If it is confirmed, the lease begins then. */
  sentAtMs = 0;
  /** After the flush: gids whose row another node had changed, so that nothing was written for them. */
  conflicts: ReadonlySet<string> = new Set();
  private chars = 0;

  constructor(
    /** 63 random bits that identify the rows of this flush. */
    readonly flush: string,
  ) {}

  /** Lets an item add its rows. */
  take(item: WriteItem): void {
    if (item.write(this)) this.items.push(item);
  }

  begin(row: BeginRow): void {
    this.begins.push(row);
    this.chars += ROW_OVERHEAD * (1 + (row.tags?.length ?? 0)) + row.definition.length + row.progress.length;
  }

  update(row: RowUpdate): void {
    this.updates.push(row);
    this.chars += ROW_OVERHEAD + (row.image === null ? 0 : row.image.progress.length + (row.image.definition?.length ?? 0));
  }

  /** Adds a payload or result that the row of its transaction refers to. It is written only if that row is. */
  text(row: TextRow): void {
    this.texts ??= [];
    this.texts.push(row);
    this.chars += ROW_OVERHEAD + row.body.length;
  }

  attempt(row: AttemptRow): void {
    this.attempts.push(row);
    this.chars += ROW_OVERHEAD + row.message.length + (row.error === undefined ? 0 : JSON.stringify(row.error).length);
  }

  /** Replaces the attention rows of a transaction. */
  changeAttention(change: AttentionChange): void {
    this.attention.push(change);
    this.chars += ROW_OVERHEAD * (change.rows.length + 1);
  }

  /** Adds an event, which is written only if the row of its transaction is. */
  event(row: EventRow): void {
    this.events.push(row);
    this.chars += ROW_OVERHEAD + row.body.length;
  }

  /** Records a command for the node that drives its transaction. */
  command(row: CommandRow): void {
    this.commands.push(row);
    this.chars += ROW_OVERHEAD + row.body.length + row.reason.length;
  }

  /** Deletes a command whose effect is in this batch, if the row of its transaction is written. */
  apply(command: AppliedCommand): void {
    this.applied.push(command);
    this.chars += ROW_OVERHEAD;
  }

  /** Deletes a command that has no effect. */
  dismiss(commandId: string): void {
    this.dismissed.push(commandId);
    this.chars += ROW_OVERHEAD;
  }

  /** Adds an audit row that is written unconditionally. */
  addStandaloneAudit(row: AuditRow): void {
    this.standaloneAudit ??= [];
    this.standaloneAudit.push(row);
    this.chars += ROW_OVERHEAD + row.reason.length + row.detail.length;
  }

  /** Adds an attention row that is written unconditionally. */
  addStandaloneAttention(flag: StandaloneAttention): void {
    this.standaloneAttention ??= [];
    this.standaloneAttention.push(flag);
    this.chars += ROW_OVERHEAD;
  }

  /** Adds the audit row of an operator action, which is written only if the row of its transaction is. */
  action(row: AuditRow): void {
    this.audit.push(row);
    this.chars += ROW_OVERHEAD + row.reason.length + row.detail.length;
  }

  get rows(): number {
    const { begins, updates, attempts, attention, audit, events, commands, applied, dismissed } = this;
    const alone = (this.standaloneAudit?.length ?? 0) + (this.standaloneAttention?.length ?? 0);
    const sideRows = attempts.length + attention.length + audit.length + events.length + (this.texts?.length ?? 0) + alone;
    return begins.length + updates.length + sideRows + commands.length + applied.length + dismissed.length;
  }

  /** True if no further item should be added. The last one may have exceeded the limit, because items are never split. */
  isFull(maxRows: number, maxChars: number): boolean {
    return this.rows >= maxRows || this.chars >= maxChars;
  }

  /** Builds the batch for the store, which rejects it if this node's stored flush counter is not `flushes` or the node is declared dead. */
  withFence(incarnation: Incarnation, flushes: number): FlushBatch {
    return {
      fence: { incarnation, flushes },
      flush: this.flush,
      begins: this.begins,
      updates: this.updates,
      attempts: this.attempts,
      attention: this.attention,
      audit: this.audit,
      events: this.events,
      declarations: this.declarations,
      commands: this.commands,
      applied: this.applied,
      dismissed: this.dismissed,
      ...(this.standaloneAudit === undefined ? NOTHING : { standaloneAudit: this.standaloneAudit }),
      ...(this.standaloneAttention === undefined ? NOTHING : { standaloneAttention: this.standaloneAttention }),
      ...(this.texts === undefined ? NOTHING : { texts: this.texts }),
    };
  }
}

/**
 * An entry of the writer's queue, normally a transaction. It creates its rows only when the writer builds a batch, so they contain the
 * newest state. The writer then reports the result through the optional methods.
 */
export interface WriteItem {
  /** The key of the entry: an entry replaces an earlier one with the same key. Entries for other rows use keys that cannot be gids. */
  readonly gid: string;
  /** Adds its rows to the batch. False if there is nothing left to write. Never throws. */
  write(batch: Batch): boolean;
  /** The rows are durable. Called before the writer builds the next batch, and may only record this fact. `nowMs`: database time. */
  confirm?(nowMs: number): void;
  /** Called after `confirm`, when the writer has sent the next batch. Slower work, such as sending calls, belongs here. */
  flushed?(): void;
  /** Nothing was written, because another node has changed the row. */
  conflicted?(): void;
  /** The batch has failed and nothing was written. The writer tries again, or calls `duplicate` or `unstorable`. */
  notWritten?(): void;
  /** Nothing was written, because a transaction with this gid exists. Only for items that begin a transaction. */
  duplicate?(): void;
  /** Nothing was written, because the store rejects the row. */
  unstorable?(message: string): void;
}
