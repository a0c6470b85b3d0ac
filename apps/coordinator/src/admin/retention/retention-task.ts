/** Deletes data that is older than the configured retention times, on the one node that has the lease (docs/internals/storage.md#cleanup). */
import { RetentionMetrics } from '@assent/observability';
import { CleanupTask } from '@assent/runtime/tasks';
import { compactFile, databaseNow, deleteStrayTags, inTransaction, LeaderLeases, type TaggedKey, truncateLog } from '@assent/store';
import { Injectable, type OnApplicationBootstrap, type OnModuleDestroy } from '@nestjs/common';
import { Configuration } from '../../configuration/index.js';
import { isoTime } from '../../rest/api/responses.js';
import { Log, StoreHandle } from '../../rest/handles.js';
import { IdempotencyKeys, KEEP_IDEMPOTENCY_KEYS_MS } from '../../rest/idempotency.js';
import { newGid } from '../../rest/ids.js';
import { loggingFailures } from '../../rest/periodic-task.js';
import { AlertTables } from '../alerts/alert-tables.js';
import { previewAudit, purgeAudit } from '../audit/audit-chain.js';
import { JobRetention } from '../jobs/job-table.js';
import { Minutes } from '../participants/node-reports.js';
import { type ClockJump, readClockJump } from './clock-jump.js';
import { type Pass, Retention } from './retention.js';

/** What is purged: content of transactions, whole transactions, audit records and jobs. Undecided transactions are flagged instead. */
const KINDS = ['emptied', 'deleted', 'flagged', 'audit', 'jobs'] as const;

type PurgeTotals = Readonly<Record<(typeof KINDS)[number], number>>;

/** Which time a round uses after a clock jump: the time before the jump (`checked`), or the new time once an admin has `confirmed` it. */
type ClockTrust = 'checked' | 'confirmed';

const NOTHING: PurgeTotals = { emptied: 0, deleted: 0, flagged: 0, audit: 0, jobs: 0 };

const EVERY_MS = 3_600_000;
const LEASE_NAME = 'housekeeping';
const LEASE_MS = 60_000;
/** Rows per batch. A batch takes the database about ten milliseconds. */
const BATCH = 500;
/** Transactions per batch on a database server, where a batch does not block the process but each round trip waits for its event loop. */
const SERVER_BATCH = 2_000;
/** Alerts per batch. The number is small because each alert can have a hundred deliveries. */
const ALERT_BATCH = 10;
/** Maximum number of rows that a dry run examines. */
const MAX_PREVIEWED = 10_000;

/** How long the activity of nodes (`Minutes`) is kept: a day, in milliseconds. */
const KEEP_MINUTES_MS = 86_400_000;

/** How long alerts are kept after they were resolved: 30 days, in milliseconds. */
const KEEP_ALERTS_MS = 2_592_000_000;

/** Deletes expired data in small batches with pauses, so that other work is not delayed. */
@Injectable()
export class RetentionTask implements OnApplicationBootstrap, OnModuleDestroy {
  private readonly task: CleanupTask;
  /** Identifies this process as holder of the lease. */
  private readonly holder = newGid();
  private runningRound: Promise<PurgeTotals | null> | null = null;
  private runningFollowUp: Promise<unknown> = Promise.resolve();
  private needsCompaction = false;

  constructor(
    private readonly store: StoreHandle,
    private readonly configuration: Configuration,
    private readonly meter: RetentionMetrics,
    private readonly log: Log,
  ) {
    const round = (kind: string) => (kind === 'whole' ? this.round() : this.followUp());
    this.task = new CleanupTask({ round, everyMs: EVERY_MS, ...loggingFailures(log, 'Purge failed') });
    meter.showLags(async () => {
      const transactions = new Retention(store.dataSource, configuration.retention);
      return { emptied: await transactions.lagMs('empty'), deleted: await transactions.lagMs('expire') };
    });
  }

  onApplicationBootstrap(): void {
    this.task.start();
  }

  onModuleDestroy(): Promise<void> {
    return this.task.stop();
  }

  async clockJump(): Promise<ClockJump | null> {
    const { dataSource } = this.store;
    return readClockJump(dataSource, await databaseNow(dataSource.manager));
  }

  /** Counts what a round would purge now, within a limited number of rows. Changes nothing. */
  async preview(clock: ClockTrust = 'checked'): Promise<PurgeTotals & { readonly looked: number }> {
    const jump = clock === 'checked' ? await this.clockJump() : null;
    const { keepAuditMs, keepJobsMs } = this.configuration.retention;
    const transactions = new Retention(this.store.dataSource, this.configuration.retention, jump?.fromMs);
    const emptying = await transactions.preview('empty', MAX_PREVIEWED);
    const late = await transactions.preview('late', MAX_PREVIEWED);
    const deleting = await transactions.preview('delete', MAX_PREVIEWED);
    const nowMs = await transactions.nowMs();
    return {
      emptied: emptying.emptied + late.emptied,
      deleted: deleting.deleted,
      flagged: deleting.flagged,
      audit: keepAuditMs === null ? 0 : await previewAudit(this.store.dataSource, { beforeMs: nowMs - keepAuditMs, limit: MAX_PREVIEWED }),
      jobs: await this.store.table(JobRetention).countOld(nowMs - keepJobsMs, MAX_PREVIEWED),
      looked: emptying.examined + late.examined + deleting.examined,
    };
  }

  /** Runs a round, or joins the one that is running on this node; `null` if another node has the lease. */
  round(clock: ClockTrust = 'checked'): Promise<PurgeTotals | null> {
    this.runningRound ??= this.wholeRound(clock).finally(() => {
      this.runningRound = null;
    });
    return this.runningRound;
  }

  /** Purges the transactions that have expired since the previous round. */
  private followUp(): Promise<unknown> {
    if (this.runningRound !== null) return this.runningRound;
    this.runningFollowUp = this.withLease(async () =>
      this.purgeTransactions(['expire', 'empty'], await this.trustedNowMs(await this.clockJump())),
    );
    return this.runningFollowUp;
  }

  private async wholeRound(clock: ClockTrust): Promise<PurgeTotals | null> {
    await Promise.allSettled([this.runningFollowUp]);
    return this.withLease(async () => {
      const jump = clock === 'checked' ? await this.clockJump() : null;
      if (jump !== null) {
        const times = { from: isoTime(jump.fromMs), to: isoTime(jump.toMs), heldUntil: isoTime(jump.heldUntilMs) };
        this.log.warn(times, 'Retention is held back: the clock has jumped ahead, or no coordinator ran for more than a day');
      }
      const nowMs = await this.trustedNowMs(jump);
      const totals = await this.purgeRecords(await this.purgeTransactions(['expire', 'delete', 'late', 'empty'], nowMs), nowMs);
      if (this.needsCompaction) await compactFile(this.store.dataSource);
      this.needsCompaction = false;
      // Runs in every round, because a reader may have blocked the truncation in the previous one.
      await truncateLog(this.store.dataSource);
      return totals;
    });
  }

  private async withLease(work: () => Promise<PurgeTotals>): Promise<PurgeTotals | null> {
    const leases = this.store.table(LeaderLeases);
    if (!(await leases.take(LEASE_NAME, this.holder, LEASE_MS))) return null;
    try {
      return await work();
    } finally {
      await leases.leave(LEASE_NAME, this.holder);
    }
  }

  /** Uses the database's clock: a node with a wrong clock would delete data that is still needed. */
  private async trustedNowMs(jump: ClockJump | null): Promise<number> {
    return jump?.fromMs ?? (await databaseNow(this.store.dataSource.manager));
  }

  /** The time stays at `nowMs`, so that each pass ends however fast transactions expire. */
  private async purgeTransactions(passes: readonly Pass[], nowMs: number): Promise<PurgeTotals> {
    const { dataSource } = this.store;
    const transactions = new Retention(dataSource, this.configuration.retention, nowMs);
    const limit = dataSource.options.type === 'better-sqlite3' ? BATCH : SERVER_BATCH;
    let totals = NOTHING;
    for (const pass of passes) {
      await this.inBatches(async () => {
        const purged = await transactions.purge(pass, limit);
        totals = this.counted(totals, purged);
        this.needsCompaction ||= purged.emptied + purged.deleted > 0;
        return purged.examined === limit;
      });
    }
    return totals;
  }

  /** Purges everything other than transactions, and adds it to the totals. */
  private async purgeRecords(before: PurgeTotals, nowMs: number): Promise<PurgeTotals> {
    const { keepAuditMs, keepJobsMs } = this.configuration.retention;
    let totals = before;
    await this.inBatches(async () => {
      const audit = keepAuditMs === null ? 0 : await purgeAudit(this.store.dataSource, { beforeMs: nowMs - keepAuditMs, limit: BATCH });
      totals = this.counted(totals, { audit });
      return audit > 0;
    });
    await this.inBatches(async () => {
      const { jobs, rows } = await this.store.table(JobRetention).forget({ nowMs, keepMs: keepJobsMs }, BATCH);
      totals = this.counted(totals, { jobs });
      return rows > 0;
    });
    await this.inBatches(async () => (await this.store.table(IdempotencyKeys).forget(nowMs - KEEP_IDEMPOTENCY_KEYS_MS, BATCH)) === BATCH);
    await this.inBatches(async () => (await this.store.table(Minutes).forget(nowMs - KEEP_MINUTES_MS, BATCH)) === BATCH);
    await this.inBatches(() => this.store.get().store.locks.forgetFinished(BATCH));
    await this.purgeStrayTags(nowMs - this.configuration.retention.retentionMs);
    await this.inBatches(async () => (await forgetAlerts(this.store.table(AlertTables), nowMs, ALERT_BATCH)) === ALERT_BATCH);
    return totals;
  }

  private async purgeStrayTags(beforeMs: number): Promise<void> {
    let after: TaggedKey = { createdAtMs: -1, gid: '' };
    await this.inBatches(async () => {
      const next = await inTransaction(this.store.dataSource, (manager) => deleteStrayTags(manager, { after, beforeMs, limit: BATCH }));
      after = next ?? after;
      return next !== null;
    });
  }

  /** Runs batches while `batch` returns true and this node has the lease. */
  private inBatches(batch: () => Promise<boolean>): Promise<void> {
    return this.task.batches(async () => (await this.store.table(LeaderLeases).take(LEASE_NAME, this.holder, LEASE_MS)) && batch());
  }

  /** Adds a batch to the totals and to the metrics. */
  private counted(totals: PurgeTotals, purged: Partial<PurgeTotals>): PurgeTotals {
    const sums = { ...totals };
    for (const kind of KINDS) {
      const count = purged[kind] ?? 0;
      this.meter.purged(kind, count);
      sums[kind] += count;
    }
    return sums;
  }
}

/** Resolves alerts without an enabled rule, deletes expired ones with their deliveries, and returns how many it deleted. */
export async function forgetAlerts(tables: AlertTables, nowMs: number, limit: number): Promise<number> {
  await tables.resolveWithoutRule(nowMs);
  return tables.forget(nowMs - KEEP_ALERTS_MS, limit);
}
