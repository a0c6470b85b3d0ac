/** The work of `assent restored` on the database (docs/operations/backups.md). */
import { type Definition, graphOf, hasCommitPivot, lacksLock, type Pause } from '@assent/protocol';
import {
  AttemptLogEntity,
  AttentionEntity,
  CommandEntity,
  databaseNow,
  deleteTags,
  dialectOf,
  GlobalTransactionEntity,
  inChunks,
  inTransaction,
  nowMsOf,
  OutboxEntity,
  ParticipantEntity,
  RefusedEventEntity,
  TransactionTextEntity,
  withStoredSegments,
} from '@assent/store';
import { type DataSource, type EntityManager, In, LessThan, Like } from 'typeorm';
import { CLOCKS_DIFFER_MS, LossMarks, lastHeartbeatMs, OWN_DATABASE } from '../admin/reconciliation/losses/loss-marks.js';
import { LOCAL_ADDRESS } from '../calling/local-participants.js';
import { COMMAND_LINE } from '../rest/access/index.js';
import { auditEntry, recordAudit, searchAudit } from '../rest/audit-log.js';

/** What the operator has said about the tables that were restored. */
export type Extent = 'coordinator only' | 'unknown';

export interface Restored {
  readonly deleted: number;
  /** The gids of the sagas that were paused instead of deleted. */
  readonly paused: readonly string[];
  /** The deleted transactions that were waiting for a lock, or `null` if the backup does not show that locks are in use. */
  readonly waiters: readonly string[] | null;
  /** The deleted transactions that an outbox may no longer have. */
  readonly expired: readonly string[];
  /** The deleted sagas that a resend may not repeat, because they are reruns or have recorded a value. */
  readonly doubtful: readonly string[];
  /** True if the command has already run on this backup, so that this result lacks what it deleted then. */
  readonly isRepeated: boolean;
  /** Services must resend the transactions that they have started since this time. */
  readonly sinceMs: number;
}

/** Number of global transactions that are processed per database transaction. */
const BATCH = 500;
/** Services keep what they have sent for a limited time, so a saga with a longer sleep may be too old to be sent again. */
const MAX_REPEATED_SLEEP_MS = 7 * 86_400_000;
/** An outbox keeps a sent start for a day, of which the operator needs an hour to resend it. */
const RESENDABLE_MS = 23 * 3_600_000;
/** A saga that was younger at the backup was merely in flight. It has ended since, and its deadline would undo it if it were kept. */
const IN_FLIGHT_MS = 300_000;
const WITH_LOCK = '%"lock":{%';
const REASON = 'the database was restored from a backup';

/** A coordinator that has not written for this many milliseconds is not running. Even with the longest lease, it writes more often. */
const RUNNING_FOR_MS = 300_000;

/**
 * The tables with rows of a transaction. All are cleared, because a service may begin the transaction again, and its events would have the
 * keys of old ones.
 */
const tables = [
  AttemptLogEntity,
  AttentionEntity,
  CommandEntity,
  OutboxEntity,
  RefusedEventEntity,
  TransactionTextEntity,
  GlobalTransactionEntity,
];

/** Unfinished transactions have an owner, a due time, or a row in `attention`. Indexes: (owner), (due_at), primary of attention. */
const undecided = (dataSource: DataSource) => `SELECT gid, created_at FROM global_transaction WHERE owner > 0 AND status = 'active'
UNION SELECT gid, created_at FROM global_transaction WHERE due_at > 0 AND status = 'active'
UNION SELECT t.gid, t.created_at FROM attention a ${dialectOf(dataSource).lookUp('t', 'a.gid')} WHERE t.status = 'active'`;

/** A transaction with the initiator's pivot ends as it did before, because it follows that service's records. No outbox resends it. */
async function undecidedWithoutCommitPivot(dataSource: DataSource) {
  const keys = await dataSource.query<{ gid: string; created_at: number | string }[]>(undecided(dataSource));
  const withPivot = new Set<string>();
  for (const some of inChunks(keys, BATCH)) {
    const rows = await dataSource.manager.findBy(GlobalTransactionEntity, { gid: In(some.map(({ gid }) => gid)), pattern: 'tcc' });
    for (const row of await withStoredSegments(dataSource.manager, rows)) {
      const definition = JSON.parse(row.definition) as Definition;
      if (hasCommitPivot({ definition, graph: graphOf(definition) })) withPivot.add(row.gid);
    }
  }
  return keys.filter(({ gid }) => !withPivot.has(gid));
}

/** Deletes or pauses the undecided transactions. Throws if a coordinator uses the database, or if they may need no repair. */
export async function setUndecidedAside(dataSource: DataSource, extent: Extent): Promise<Restored> {
  const keys = await undecidedWithoutCommitPivot(dataSource);
  if (extent === 'unknown' && keys.length > 0) await refuseSharedBackup(dataSource);
  const running = await runningCoordinator(dataSource, RUNNING_FOR_MS);
  if (running !== null) {
    throw new Error(
      `Coordinator ${running} has used this database in the last five minutes. Stop all coordinators, and wait for five minutes.`,
    );
  }
  const all = dialectOf(dataSource).indexed('global_transaction', 'n', 'by_created_at');
  const [row] = await dataSource.query<{ newest: number | string | null }[]>(`SELECT MAX(created_at) AS newest FROM ${all}`);
  const paused = new Set<string>();
  const waiters: string[] = [];
  const doubtful: string[] = [];
  const isLocking = await usesLocks(dataSource);
  const nowMs = Math.round(await databaseNow(dataSource.manager));
  const resendableSinceMs = nowMs - RESENDABLE_MS;
  const backupAtMs = await lastHeartbeatMs(dataSource);
  const earlierRuns = await searchAudit(dataSource, { action: 'restored', fromMs: backupAtMs, limit: 1 });
  const keepBeforeMs = Math.min(resendableSinceMs, backupAtMs - IN_FLIGHT_MS);
  for (let from = 0; from < keys.length; from += BATCH) {
    const gids = keys.slice(from, from + BATCH).map(({ gid }) => gid);
    waiters.push(...(await waitersAmong(dataSource.manager, gids)));
    doubtful.push(...(await doubtfulAmong(dataSource.manager, gids)));
    for (const gid of await inTransaction(dataSource, (manager) => setAside(manager, gids, keepBeforeMs))) paused.add(gid);
  }
  const deleted = keys.filter(({ gid }) => !paused.has(gid));
  // 0 if the backup has no transactions: the services then send all that they have.
  const incompleteMs = deleted.reduce((oldestMs, key) => Math.min(oldestMs, Number(key.created_at)), Number(row?.newest ?? 0));
  const counts = { deleted: deleted.length, ...(paused.size > 0 && { paused: paused.size }) };
  await inTransaction(dataSource, (manager) => recordAudit(manager, auditEntry(COMMAND_LINE, 'restored', '', REASON, counts)));
  const marks = new LossMarks(dataSource);
  // If traffic has continued since an alarm, the newest transactions are later than the loss.
  const lostSinceMs = (await marks.ownLossSinceMs(nowMs)) ?? incompleteMs;
  await marks.end(({ participant }) => participant === OWN_DATABASE);
  await marks.noteRestored(nowMs);
  return {
    deleted: deleted.length,
    paused: [...paused].sort(),
    waiters: isLocking || waiters.length > 0 ? waiters.filter((gid) => !paused.has(gid)).sort() : null,
    expired: deleted.filter((key) => Number(key.created_at) < resendableSinceMs).map(({ gid }) => gid),
    doubtful: doubtful.filter((gid) => !paused.has(gid)).sort(),
    isRepeated: earlierRuns.rows.length > 0,
    sinceMs: Math.max(0, Math.min(incompleteMs, lostSinceMs) - CLOCKS_DIFFER_MS),
  };
}

export interface Held extends Pick<Restored, 'sinceMs'> {
  readonly held: number;
  readonly isLocking: boolean;
}

/** Pauses all undecided transactions with their deadlines, and deletes nothing. Throws if a node has written within its lease. */
export async function holdUndecided(dataSource: DataSource, leaseMs: number): Promise<Held> {
  const running = await runningCoordinator(dataSource, leaseMs);
  if (running !== null) {
    throw new Error(`The lease of coordinator ${running} is alive. Stop all coordinators, and wait for ${Math.ceil(leaseMs / 1_000)} s.`);
  }
  const marks = new LossMarks(dataSource);
  const nowMs = Math.round(await databaseNow(dataSource.manager));
  const heartbeatMs = await lastHeartbeatMs(dataSource);
  const lostSinceMs = Math.min(heartbeatMs, (await marks.ownLossSinceMs(nowMs)) ?? heartbeatMs);
  await marks.add({ participant: OWN_DATABASE, sinceMs: lostSinceMs });
  const gids = (await dataSource.query<{ gid: string }[]>(undecided(dataSource))).map(({ gid }) => gid);
  const keepBeforeMs = Math.min(nowMs - RESENDABLE_MS, heartbeatMs - IN_FLIGHT_MS);
  for (const some of inChunks(gids, BATCH)) await inTransaction(dataSource, (manager) => hold(manager, some, { nowMs, keepBeforeMs }));
  const counts = { deleted: 0, paused: gids.length };
  await inTransaction(dataSource, (manager) => recordAudit(manager, auditEntry(COMMAND_LINE, 'restored', '', REASON, counts)));
  await marks.noteRestored(nowMs);
  return { held: gids.length, sinceMs: Math.max(0, lostSinceMs - CLOCKS_DIFFER_MS), isLocking: await usesLocks(dataSource) };
}

interface HoldTimes {
  readonly nowMs: number;
  /** A saga that began before this time is too old for a resend. */
  readonly keepBeforeMs: number;
}

async function hold(manager: EntityManager, gids: readonly string[], times: HoldTimes): Promise<void> {
  const rows = await manager.findBy(GlobalTransactionEntity, { gid: In([...gids]) });
  for (const row of await withStoredSegments(manager, rows)) {
    if (!row.paused) await pause(manager, row, times.nowMs);
    await holdDeadline(manager, row.gid, times.nowMs, needsPerson(row, times) ? {} : { untilRecovery: true });
  }
}

/** True if `setAside` would pause the transaction for another reason than a signal. The services' records cannot speak for those. */
function needsPerson(row: GlobalTransactionEntity, { nowMs, keepBeforeMs }: HoldTimes): boolean {
  const definition = JSON.parse(row.definition) as Definition;
  if (row.paused || hasUnrecordedOutcome(definition)) return true;
  if (usesSignals(definition)) return false;
  const isOld = row.pattern === 'saga' && row.createdAtMs < keepBeforeMs;
  return isOld || (isAsleep(row, definition, nowMs) && isDoubtful(definition));
}

async function usesLocks(dataSource: DataSource): Promise<boolean> {
  const all = dialectOf(dataSource).indexed('global_transaction', 'n', 'by_created_at');
  const newest = `SELECT n.definition FROM ${all} ORDER BY n.created_at DESC LIMIT ${BATCH}`;
  return (await dataSource.query<unknown[]>(`SELECT 1 FROM (${newest}) t WHERE t.definition LIKE '${WITH_LOCK}' LIMIT 1`)).length > 0;
}

async function waitersAmong(manager: EntityManager, gids: readonly string[]): Promise<readonly string[]> {
  const locking = await manager.findBy(GlobalTransactionEntity, { gid: In([...gids]), definition: Like(WITH_LOCK) });
  return locking.filter(({ definition }) => lacksLock({ definition: JSON.parse(definition) as Definition })).map(({ gid }) => gid);
}

async function doubtfulAmong(manager: EntityManager, gids: readonly string[]): Promise<readonly string[]> {
  const rows = await manager.findBy(GlobalTransactionEntity, { gid: In([...gids]), pattern: 'saga' });
  const sagas = await withStoredSegments(manager, rows);
  return sagas.filter(({ definition }) => isDoubtful(JSON.parse(definition) as Definition)).map(({ gid }) => gid);
}

/** A backup that also has the application's tables is consistent. Deleting its transactions would leave their steps in effect forever. */
async function refuseSharedBackup(dataSource: DataSource): Promise<void> {
  const embedding = await dataSource.manager.findOneBy(ParticipantEntity, { baseUrl: LOCAL_ADDRESS });
  if (embedding === null && !(await hasParticipantTables(dataSource))) return;
  const reason =
    embedding === null ? 'a service keeps its tables in this database' : `the application "${embedding.name}" embeds this coordinator`;
  throw new Error(
    `Nothing was changed, because ${reason}. If its tables were restored to the same moment, skip this command: the undecided ` +
      "transactions continue when the coordinator starts. Then run a reconciliation for the steps in other services. If only the coordinator's " +
      'tables were restored, add --coordinator-only. See "After a restored backup" in docs/operations/backups.md.',
  );
}

async function hasParticipantTables(dataSource: DataSource): Promise<boolean> {
  // Unlike `information_schema`, the catalog of PostgreSQL also lists the tables of other roles.
  if (dataSource.options.type === 'postgres')
    return (await dataSource.query<unknown[]>("SELECT 1 FROM pg_class WHERE relname = 'branch_barrier'")).length > 0;
  const columns = await dataSource.query<{ table_name: string }[]>(dialectOf(dataSource).columns);
  return columns.some((column) => column.table_name === 'branch_barrier');
}

/** Returns the name of a coordinator that is using the database, or `null` if there is none. */
async function runningCoordinator(dataSource: DataSource, withinMs: number): Promise<string | null> {
  const seen = `seen_at > ${nowMsOf(dataSource)} - ${withinMs}`;
  const rows = await dataSource.query<{ name: string }[]>(`SELECT name FROM coordinator_node WHERE state = 'alive' AND ${seen} LIMIT 1`);
  return rows[0]?.name ?? null;
}

/** Pauses the transactions that cannot be repeated safely, and deletes the others. Returns the paused gids. */
async function setAside(manager: EntityManager, gids: readonly string[], keepBeforeMs: number): Promise<readonly string[]> {
  const sagas = await manager.findBy(GlobalTransactionEntity, { gid: In([...gids]), definition: Like('%"journal":true%') });
  const nowMs = Math.round(await databaseNow(manager));
  const unrepeatable = (await withStoredSegments(manager, sagas)).filter((saga) => {
    const definition = JSON.parse(saga.definition) as Definition;
    // A saga that has woken may have committed since, and its deadline would undo it if it were kept.
    return isUnrepeatable(definition) || (isAsleep(saga, definition, nowMs) && isDoubtful(definition));
  });
  const others = { gid: In(gids.filter((gid) => unrepeatable.every((saga) => saga.gid !== gid))), pattern: 'saga' as const };
  // A resend would lift an operator's pause, and does not reach an old saga.
  const pausedOrOld = await manager.findBy(GlobalTransactionEntity, [
    { ...others, paused: true },
    { ...others, createdAtMs: LessThan(keepBeforeMs) },
  ]);
  const kept = [...unrepeatable, ...pausedOrOld];
  for (const saga of kept) if (!saga.paused) await pause(manager, saga, nowMs);
  const asleep = unrepeatable.filter(({ definition }) => !isUnrepeatable(JSON.parse(definition) as Definition));
  for (const { gid } of [...asleep, ...pausedOrOld]) await holdDeadline(manager, gid, nowMs);
  const paused = kept.map(({ gid }) => gid);
  const deleted = gids.filter((gid) => !paused.includes(gid));
  if (deleted.length === 0) return paused;
  const among = { gid: In(deleted) };
  await deleteTags(manager, await manager.find(GlobalTransactionEntity, { select: { gid: true, createdAtMs: true }, where: among }));
  for (const table of tables) await manager.delete(table, among);
  return paused;
}

/**
 * True if starting the saga again would not repeat its outcome, because that depends on time, on signals, or on steps without a barrier. An
 * aborting parent would also start its deleted child again, empty, and compensate nothing. A step that was undone would be rejected.
 */
function isUnrepeatable(definition: Definition): boolean {
  return usesSignals(definition) || hasUnrecordedOutcome(definition);
}

function usesSignals({ code }: Definition): boolean {
  return code !== undefined && (code.signals !== undefined || code.notes.some(({ signal }) => signal !== undefined));
}

function hasUnrecordedOutcome({ code, branches }: Definition): boolean {
  if (code?.journal !== true) return false;
  return (
    (code.parent ?? code.chain) !== undefined ||
    code.notes.some(({ undo }) => undo !== undefined) ||
    branches.some(({ child, inline, untilMs, attempts }) => (child ?? inline ?? untilMs ?? attempts) !== undefined) ||
    code.notes.some(({ signal, untilMs = 0, atMs = 0 }) => signal === undefined && untilMs - atMs > MAX_REPEATED_SLEEP_MS)
  );
}

function isAsleep({ dueAtMs }: GlobalTransactionEntity, { code }: Definition, nowMs: number): boolean {
  return Number(dueAtMs) > nowMs && code?.notes.some(({ untilMs = 0 }) => untilMs > nowMs) === true;
}

/** No outbox has the start of a rerun, and a saga that starts again reads its values again. */
function isDoubtful({ code, rerunOf }: Definition): boolean {
  return rerunOf !== undefined || code?.notes.some(({ value }) => value !== undefined) === true;
}

/** Pauses a transaction directly in the database, as the operator action `pause` would. It does not need to read the stored texts. */
async function pause(manager: EntityManager, { gid, version, progress }: GlobalTransactionEntity, atMs: number): Promise<void> {
  const paused = { ...(JSON.parse(progress || '{}') as object), paused: { by: COMMAND_LINE, atMs }, unchangedSince: undefined };
  await manager.update(GlobalTransactionEntity, { gid }, { paused: true, progress: JSON.stringify(paused), version: version + 1 });
  await manager.insert(AttentionEntity, { gid, branch: '', kind: 'paused', code: 'paused', participant: '', sinceMs: atMs });
  await recordAudit(manager, auditEntry(COMMAND_LINE, 'pause', gid, REASON, { outcome: 'done', version }));
}

/** The paused saga may have committed after the backup. Its old deadline would undo it, whereas a resend would have given it a new one. */
async function holdDeadline(manager: EntityManager, gid: string, atMs: number, end: Pick<Pause, 'untilRecovery'> = {}): Promise<void> {
  const row = await manager.findOneByOrFail(GlobalTransactionEntity, { gid });
  const progress = JSON.parse(row.progress || '{}') as { readonly paused?: object };
  const paused = { by: COMMAND_LINE, atMs, ...progress.paused, ...end, holdsDeadline: true };
  await manager.update(GlobalTransactionEntity, { gid }, { progress: JSON.stringify({ ...progress, paused }) });
  await manager.update(AttentionEntity, { gid }, { abortsAtMs: null });
}
