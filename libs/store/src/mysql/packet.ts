/**
 * Builds a flush as a single packet of SQL text, and interprets the server's replies. A flush is the database transaction in which a node
 * writes the changes of many global transactions at once. Its first statement, the fence, fails if the node may no longer write, and its
 * last is COMMIT. The statements in between have a fixed order, so that all nodes lock rows in the same order.
 */
import type { Declaration, FlushBatch, Incarnation, RowUpdate } from '@assent/engine';
import { inChunks, UnstorableError } from '../rows.js';
import { events } from './mysql-outbox.js';
import { DECLARE_DEAD, fence, findStalled } from './sql/nodes.js';
import {
  attempts,
  attention,
  audit,
  clearAttention,
  deleteApplied,
  deleteDismissed,
  recordCommands,
  standaloneAttention,
  standaloneAudit,
  transactionText,
} from './sql/side-rows.js';
import { begin, groupKey, shapeOf, tags, type UpdateShape, updateEach, updateGroup } from './sql/transactions.js';

export interface FlushPacket {
  readonly sql: string;
  readonly statements: readonly Statement[];
}

interface Statement {
  readonly sql: string;
  /** For an update, the number of rows that it changes if no other node has modified any of them. */
  readonly expectedRows?: number;
  /** For a statement that declares another node dead, the incarnation of that node. */
  readonly incarnation?: Incarnation;
}

/** The server's reply to one statement of the packet. In the reply to the fence, `insertId` holds the time of the flush. */
export interface StatementReply {
  readonly affectedRows: number;
  readonly insertId: number;
}

/** The index of the fence among the packet's statements. It follows BEGIN. */
export const FENCE = 1;

/** A sanity limit on the total rows in one flush. The engine's writer has a far lower limit, so this one only catches a bug there. */
const MAX_ROWS = 10_000;
/** How many groups of updates get their own statement. Finished transactions form one or two. `updateEach` writes the rest. */
const MAX_GROUPS = 8;
/**
 * Up to this many ungrouped rows are updated with one statement each, instead of with `updateEach`. That function needs a temporary table,
 * which MariaDB keeps on disk because of the long texts, so for a single row it takes four times the server's CPU time. This matters
 * because each step of a saga as code waits for such a write.
 */
const FEW = 4;

/** Builds the packet for a flush. Throws `UnstorableError` if a row cannot be stored, or if the batch is too large. */
export function packFlush(batch: FlushBatch, maxBytes: number): FlushPacket {
  const rows = countRows(batch);
  if (rows > MAX_ROWS) throw new UnstorableError(`a group commit cannot have ${rows} rows`);
  const statements: readonly Statement[] = [
    { sql: 'BEGIN' },
    { sql: fence(batch.fence) },
    ...batch.declarations.flatMap(declare),
    ...(batch.begins.length === 0 ? [] : [{ sql: begin(batch.begins, batch.flush, batch.fence.incarnation) }]),
    ...updateAll(batch),
    ...[...tags(batch.begins), ...sideRows(batch), ...standaloneRows(batch), ...commandRows(batch)].map((sql) => ({ sql })),
    { sql: 'COMMIT' },
  ];
  const sql = statements.map((statement) => statement.sql).join(';');
  if (Buffer.byteLength(sql) > maxBytes)
    throw new UnstorableError(`the group commit exceeds ${maxBytes} bytes, the max_allowed_packet of the server`);
  return { sql, statements };
}

/** Audit and attention rows that are written without a new version of their transaction. */
function standaloneRows({ standaloneAudit: auditRows = [], standaloneAttention: attentionRows = [] }: FlushBatch): readonly string[] {
  return [...standaloneAudit(auditRows), ...standaloneAttention(attentionRows)];
}

/** Declares a node dead. Skips it if its row is locked, instead of waiting for the lock. */
function declare(declaration: Declaration): readonly Statement[] {
  return [{ sql: findStalled(declaration) }, { sql: DECLARE_DEAD, incarnation: declaration.incarnation }];
}

function countRows(batch: FlushBatch): number {
  const { begins, updates, attempts: failed, attention: changes, audit: done, events: published, commands, applied, dismissed } = batch;
  const { standaloneAudit: auditRows = [], standaloneAttention: attentionRows = [], texts = [] } = batch;
  return [texts, begins, updates, failed, changes, done, published, commands, applied, dismissed, auditRows, attentionRows].reduce(
    (sum, rows) => sum + rows.length,
    0,
  );
}

/** Splits the packet after BEGIN and the fence, for the failpoint that stops a node there. Both parts contain several statements. */
export function splitAfterFence({ statements }: FlushPacket): { readonly fence: string; readonly rest: string } {
  const join = (part: readonly Statement[]) => part.map((statement) => statement.sql).join(';');
  return { fence: join(statements.slice(0, FENCE + 1)), rest: join(statements.slice(FENCE + 1)) };
}

/**
 * Interprets the replies to a committed packet. `shortfall` counts the rows that were not updated because another node had changed them.
 * Returns `null` if this node has no row in the database, in which case the packet has changed no transaction.
 */
export function readReplies(
  packet: FlushPacket,
  replies: readonly StatementReply[],
): { readonly nowMs: number; readonly shortfall: number; readonly declared: readonly Incarnation[] } | null {
  const fenced = replies[FENCE];
  if (fenced?.affectedRows !== 1) return null;
  let shortfall = 0;
  const declared: Incarnation[] = [];
  packet.statements.forEach((statement, place) => {
    const reply = replies[place];
    if (reply === undefined) return;
    if (statement.expectedRows !== undefined) shortfall += statement.expectedRows - reply.affectedRows;
    else if (statement.incarnation !== undefined && reply.affectedRows === 1) declared.push(statement.incarnation);
  });
  return { nowMs: fenced.insertId, shortfall, declared };
}

function updateAll({ updates, flush }: FlushBatch): readonly Statement[] {
  const { groups, others } = grouped(updates);
  const isFew = others.length <= FEW;
  const together = [...groups, ...(isFew ? others.map((update) => [update] as const) : [])].map((group) => ({
    sql: updateGroup(group, flush),
    expectedRows: group.length,
  }));
  if (isFew) return together;
  const shapes: readonly UpdateShape[] = ['ownership', 'image', 'definition'];
  const apart = shapes.flatMap((shape) =>
    updateEach(
      shape,
      others.filter((update) => shapeOf(update) === shape),
      flush,
    ),
  );
  return [...together, ...apart];
}

/**
 * The longest `progress` that is compared with others. It fits the decision time, which transactions that are decided together share.
 * Longer values are almost never identical, so comparing them would waste time.
 */
const MAX_EQUAL_CHARS = 48;
/**
 * The sizes of a group whose rows differ in their documents, such as sagas as code at the same step. Its statement takes half the time of
 * `updateEach`. The server compares each row with all gids of such a group, and smaller groups would multiply the statements.
 */
const SIMILAR = { minRows: 6, maxRows: 100 };

type Group = readonly [RowUpdate, ...RowUpdate[]];

/** Groups updates that can share a statement, and returns the largest groups. */
function grouped(updates: readonly RowUpdate[]): { readonly groups: readonly Group[]; readonly others: readonly RowUpdate[] } {
  if (updates.length < 2) return { groups: [], others: updates };
  const byKey = new Map<string, [RowUpdate, ...RowUpdate[]]>();
  for (const update of updates) {
    const key = hasOwnDocuments(update) ? groupKey(update) : `${groupKey(update)} ${update.image?.progress}`;
    const group = byKey.get(key);
    if (group === undefined) byKey.set(key, [update]);
    else group.push(update);
  }
  const limited = [...byKey.values()].flatMap((group) => (hasOwnDocuments(group[0]) ? inChunks(group, SIMILAR.maxRows) : [group]));
  const bySize = (limited as Group[]).sort((a, b) => b.length - a.length);
  const groups = bySize.filter((group) => group.length >= (hasOwnDocuments(group[0]) ? SIMILAR.minRows : 2)).slice(0, MAX_GROUPS);
  return { groups, others: bySize.filter((group) => !groups.includes(group)).flat() };
}

function hasOwnDocuments({ image }: RowUpdate): boolean {
  return image !== null && (image.progress.length > MAX_EQUAL_CHARS || image.definition !== undefined);
}

/** Rows of other tables about transactions that this flush updates. They are written only if the update succeeds. */
function sideRows(batch: FlushBatch): readonly string[] {
  const { attention: changes, attempts: failed, audit: done, texts = [], flush } = batch;
  const cleared = changes.length === 0 ? [] : [clearAttention(changes, flush)];
  const logged = [...attempts(failed, flush), ...audit(done, flush)];
  return [...cleared, ...attention(changes, flush), ...logged, ...texts.map((row) => transactionText(row, flush)), ...events(batch)];
}

/** The statements on the table `command`. They come last, to minimize how long other nodes wait for their locks. */
function commandRows({ commands, applied, dismissed, flush }: FlushBatch): readonly string[] {
  return [
    ...(commands.length === 0 ? [] : [recordCommands(commands)]),
    ...(applied.length === 0 ? [] : [deleteApplied(applied, flush)]),
    ...(dismissed.length === 0 ? [] : [deleteDismissed(dismissed)]),
  ];
}
