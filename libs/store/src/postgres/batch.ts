/** Converts a flush to the JSON that the procedure reads (`procedure.ts`): one list of rows for each of its steps. */
import type { AttemptRow, AuditRow, BeginRow, CommandRow, EventRow, FlushBatch, Incarnation, RowUpdate } from '@assent/engine';
import {
  columnLimits,
  isStorableId,
  type MarkedAttention,
  markedAttention,
  storable,
  storedAttempt,
  storedAudit,
  storedCommand,
  UnstorableError,
  writtenGids,
} from '../rows.js';
import { tagRowsOf } from '../tags.js';
import { escapeNul } from './values.js';

function id(value: string): string {
  if (!isStorableId(value)) throw new UnstorableError('an id has blanks, or characters outside of ASCII');
  return value;
}

/** Validates and escapes a text. The PostgreSQL columns have no length limit, so the limits are enforced here. */
function text(value: string, limit = Number.POSITIVE_INFINITY): string {
  const isLong = value.length > limit && [...value].length > limit;
  if (isLong || (value.length * 3 > columnLimits.documentBytes && Buffer.byteLength(value) > columnLimits.documentBytes))
    throw new UnstorableError('a text is too long');
  return escapeNul(storable(value));
}

function whole(value: number | null | undefined): number | undefined {
  if (value === null || value === undefined) return undefined;
  if (!Number.isSafeInteger(Math.round(value))) throw new UnstorableError(`${value} is not an integer`);
  return Math.round(value);
}

/** Sorts rows by gid so that all nodes lock them in the same order. A deadlock is costly, as PostgreSQL takes a second to detect it. */
function sorted<Row extends { readonly gid: string }>(list: readonly Row[]): readonly Row[] {
  return list.toSorted((a, b) => (a.gid < b.gid ? -1 : 1));
}

/** Marks a side row that is written even if this flush does not write its transaction. */
function alone<Row extends object>(row: Row) {
  return { ...row, alone: true };
}

function attentionRow(gid: string, { branch, kind, code, participant, sinceMs, op, cause, abortsAtMs, ...row }: MarkedAttention) {
  const [saga, step, errorCode] = [row.saga, row.step, row.errorCode].map((value) => value && text(value));
  const texts = { code: text(code), participant: text(participant), cause: cause && text(cause), saga, step, error_code: errorCode };
  return {
    gid: id(gid),
    branch: id(branch),
    kind,
    op,
    since: whole(sinceMs),
    aborts_at: whole(abortsAtMs),
    repeats: row.repeats,
    ...texts,
  };
}

function auditRow(row: AuditRow) {
  const { gid, atMs, principal, action, reason, detail } = storedAudit(row);
  const texts = { principal: text(principal, columnLimits.principal), reason: text(reason), detail: text(detail) };
  return { gid: id(gid), id: id(row.id), at: whole(atMs), action: id(action), ...texts };
}

function beginRow(row: BeginRow) {
  if (!/^[0-9a-f]{64}$/.test(row.contentHash)) throw new UnstorableError('a content hash is not a SHA-256');
  return {
    gid: id(row.gid),
    status: row.status,
    pattern: id(row.pattern),
    mixed: row.mixed,
    paused: row.paused,
    owner: row.owner,
    due_at: whole(row.dueAtMs),
    name: text(row.name, columnLimits.name),
    business_key: row.businessKey === null ? undefined : text(row.businessKey, columnLimits.businessKey),
    created_by: text(row.createdBy, columnLimits.principal),
    hash: row.contentHash,
    definition: text(row.definition),
    progress: text(row.progress),
    created_at: whole(row.createdAtMs),
  };
}

function updateRow({ gid, fromVersion, knownOwner, owner, dueAtMs, image }: RowUpdate) {
  return {
    gid: id(gid),
    version: fromVersion,
    known: knownOwner,
    owner,
    due_at: whole(dueAtMs),
    status: image?.status,
    mixed: image?.mixed,
    paused: image?.paused,
    progress: image === null ? undefined : text(image.progress),
    definition: image?.definition && text(image.definition),
  };
}

function attemptRow({ gid, branch, op, attempt, outcome, startedAtMs, durationMs, code, message, error }: AttemptRow) {
  const texts = { code: text(code), message: text(message), error: error && text(JSON.stringify(error)) };
  const times = { started_at: whole(startedAtMs), duration_ms: whole(durationMs) };
  return { gid: id(gid), branch: id(branch), op, attempt, outcome, ...times, ...texts };
}

function eventRow({ gid, version, name, status, body, atMs }: EventRow, incarnation: Incarnation) {
  return { gid: id(gid), version, incarnation, name: text(name, columnLimits.name), status, body: text(body), created_at: whole(atMs) };
}

function commandRow(row: CommandRow) {
  const texts = { body: text(row.body), principal: text(row.principal, columnLimits.principal), reason: text(row.reason) };
  return { gid: id(row.gid), alone: true, id: id(row.id), kind: id(row.kind), ...texts };
}

/** Serializes a flush as the JSON parameter of the procedure. Throws `UnstorableError` if a row cannot be stored. */
export function packBatch(batch: FlushBatch): string {
  const gids = writtenGids(batch);
  if (new Set(gids).size < gids.length) throw new UnstorableError('a transaction is written twice');
  const { flush, fence, standaloneAudit = [], standaloneAttention = [], texts = [] } = batch;
  const flagged = standaloneAttention.flatMap(({ gid, attention }) =>
    markedAttention([attention]).map((row) => alone(attentionRow(gid, row))),
  );
  const waiting = [...batch.attention.flatMap(({ gid, rows }) => markedAttention(rows).map((row) => attentionRow(gid, row))), ...flagged];
  const deleted = [...batch.applied, ...batch.dismissed.map((dismissed) => alone({ id: dismissed }))];
  const parts = {
    declarations: batch.declarations,
    begins: sorted(batch.begins).map(beginRow),
    tags: batch.begins.flatMap(tagRowsOf).map((row) => ({ gid: row.gid, at: row.createdAtMs, tag: row.tagHash, value: row.valueHash })),
    updates: sorted(batch.updates).map(updateRow),
    cleared: [...batch.attention.map(({ gid }) => ({ gid: id(gid) })), ...flagged],
    // Of two rows with the same key, the later one is kept.
    attention: [...new Map(waiting.map((row) => [`${row.gid} ${row.branch} ${row.kind}`, row])).values()],
    attempt_log: batch.attempts.map((row, place) => ({ ...attemptRow(storedAttempt(row)), flush, place })),
    audit_log: [...batch.audit.map(auditRow), ...standaloneAudit.map(auditRow).map(alone)],
    texts: texts.map(({ gid, hash, body }) => ({ gid: id(gid), hash: id(hash), body: text(body) })),
    outbox: batch.events.map((row) => eventRow(row, fence.incarnation)),
    command: batch.commands.map(storedCommand).map(commandRow),
    applied: deleted.toSorted((a, b) => (a.id < b.id ? -1 : 1)),
  };
  // Omit empty lists, so that the procedure skips the corresponding steps.
  return JSON.stringify(Object.fromEntries(Object.entries(parts).filter(([, list]) => list.length > 0)));
}
