/**
 * Runs jobs. A job applies one operator action, such as a retry, to all transactions that match a query; each of them is an item of the
 * job. The node that has the lease of a job collects the transactions, runs the action on five of them (the canary), and stops if one
 * fails. Otherwise it continues at the requested rate. Each action has an id that is stored with its item. If another node continues the
 * job, it finds in the audit log which actions have run, and repeats none.
 */
import { EngineError, everyTransaction, readActionAudit, StoreUnavailableError } from '@assent/engine';
import type { Attention, Status } from '@assent/protocol';
import { LeaderLeases } from '@assent/store';
import { Injectable } from '@nestjs/common';
import { AccessControl, type Role } from '../../rest/access/index.js';
import { apiErrorOf } from '../../rest/api/responses.js';
import { ApiError } from '../../rest/errors.js';
import { Log, StoreHandle } from '../../rest/handles.js';
import { newGid } from '../../rest/ids.js';
import { PeriodicService } from '../../rest/periodic-task.js';
import { ActionService } from '../actions/action.service.js';
import { withFamilies } from '../search/families.js';
import { readCursor, writeCursor } from '../search/list-query.js';
import type { StoredJob } from './job.schema.js';
import { chosenBy } from './job.schema.js';
import { type ItemResult, type Job, type JobItem, type JobState, JobTable } from './job-table.js';
import { troubleOfRerun } from './rerun-canary.js';

/** Number of items that a job runs first, one after the other. The job stops if one of them fails. */
export const CANARY = 5;

/** Whether a job is still waiting for results from other nodes and for suspended participants, or has given up waiting. */
type Patience = 'waits' | 'over';

/** How the job's action ended for one transaction. */
type Outcome = Pick<JobItem, 'state' | 'code' | 'detail'>;

/** Maximum number of transactions per job. */
export const MAX_ITEMS = 100_000;
/** Lease duration in milliseconds. A node that does not renew its lease in time is considered dead. */
const LEASE_MS = 10_000;
const CHECK_EVERY_MS = 1_000;
/** The job runs its items in batches of this duration, in milliseconds, and can be stopped between them. */
const TICK_MS = 200;
/** Maximum number of rows per database read. */
const PAGE = 200;
/** Maximum number of jobs that one node runs concurrently. */
const MAX_RUNNING = 8;
/** Maximum size of a batch. */
const MAX_AT_ONCE = 200;
/** After this long without progress, a job stops waiting for other nodes and suspended calls. After twice as long, the job stops. */
const PATIENCE_MS = 30_000;
const MAX_DETAIL_LENGTH = 1_000;
/** How long a job waits for the outcome of its canary retries, in milliseconds. Most calls get a response sooner. */
const RETRIED_WITHIN_MS = 5_000;
const UNFINISHED: readonly Status[] = ['active', 'committing', 'aborting'];

@Injectable()
export class JobRunner extends PeriodicService {
  /** Tests set a shorter time. */
  patienceMs = PATIENCE_MS;
  /** Unique id of this process, under which it holds leases. */
  private readonly holder = newGid();
  /** The jobs whose lease this node holds. */
  private readonly running = new Map<string, Promise<void>>();

  constructor(
    private readonly store: StoreHandle,
    private readonly service: ActionService,
    private readonly access: AccessControl,
    log: Log,
  ) {
    super({ everyMs: CHECK_EVERY_MS, firstAfterMs: 0, log, failureMessage: 'Job run failed' });
  }

  /** Waits for the current batches. Another node continues the jobs. */
  override async onModuleDestroy(): Promise<void> {
    await super.onModuleDestroy();
    await Promise.all(this.running.values());
  }

  /** Starts the jobs that no node is running. Jobs run concurrently, so that a long or waiting job does not delay an urgent one. */
  protected async round(): Promise<void> {
    for (const { id } of await this.store.table(JobTable).active(PAGE)) {
      if (this.task.isStopping || this.running.size >= MAX_RUNNING) return;
      if (this.running.has(id) || !(await this.store.table(LeaderLeases).take(leaseOf(id), this.holder, LEASE_MS))) continue;
      const work = this.task.attempt(() => this.runLeased(id)).finally(() => this.running.delete(id));
      this.running.set(id, work);
    }
  }

  private async runLeased(id: string): Promise<void> {
    const leases = this.store.table(LeaderLeases);
    try {
      await this.runUntilEnd(id, this.store.table(JobTable), leases);
    } finally {
      await leases.leave(leaseOf(id), this.holder);
    }
  }

  /** Continues a job until it ends or is stopped, or this node stops. */
  private async runUntilEnd(id: string, jobs: JobTable, leases: LeaderLeases): Promise<void> {
    let patience: Patience = 'waits';
    let phase: JobState | null = null;
    let renewedAtMs = performance.now();
    let progressedAtMs = renewedAtMs;
    while (!this.task.isStopping) {
      const startedMs = performance.now();
      if (startedMs - renewedAtMs > LEASE_MS / 4) {
        if (!(await leases.take(leaseOf(id), this.holder, LEASE_MS))) return;
        renewedAtMs = startedMs;
      }
      const job = await jobs.find(id);
      if (job === null || job.state === 'stopped' || job.state === 'finished') return;
      const { credential } = JSON.parse(job.request) as StoredJob;
      if (!(await this.access.isInForce(credential))) {
        await this.stop(jobs, id, `owner_gone: the credential of ${job.principal} is no longer valid; retry the job with another one`);
        return;
      }
      // The wait timer restarts with each phase: collecting, canary, running.
      if (job.state !== phase) [phase, patience, progressedAtMs] = [job.state, 'waits', startedMs];
      const hasProgressed = job.state === 'collecting' ? await this.collect(job, jobs) : await this.runBatch(job, jobs, patience);
      if (hasProgressed) progressedAtMs = startedMs;
      else if (startedMs - progressedAtMs > this.patienceMs) {
        if (patience === 'over') await this.stop(jobs, id, 'no progress for one minute');
        patience = 'over';
        progressedAtMs = startedMs;
      }
      if (job.state !== 'collecting') await this.task.pause(batchOf(job).forMs - (performance.now() - startedMs));
    }
  }

  /** Adds the next page of matching transactions to the job. Returns true, because that is progress. */
  private async collect(job: Job, jobs: JobTable): Promise<boolean> {
    const { query, begunBeforeMs = Number.POSITIVE_INFINITY } = JSON.parse(job.request) as StoredJob;
    const filter = chosenBy(query);
    const createdBeforeMs = Math.min(filter.createdBeforeMs ?? Number.POSITIVE_INFINITY, begunBeforeMs);
    if (job.total >= MAX_ITEMS) {
      return this.stop(jobs, job.id, `more than ${MAX_ITEMS} transactions match; narrow the query`);
    }
    const after = job.position === null ? null : readCursor(job.position);
    const page = await this.store.get().search.page({
      filter: { ...filter, createdBeforeMs: Number.isFinite(createdBeforeMs) ? createdBeforeMs : null },
      order: 'newest',
      after,
      limit: PAGE,
    });
    const items = page.items.map(({ gid }) => ({ gid, actionId: newGid() }));
    await jobs.collect(job, items, page.next === null ? { state: 'canary', canaryEnd: CANARY } : { position: writeCursor(page.next) });
    return true;
  }

  /** Runs one batch. Returns false if there was work, but no progress. */
  private async runBatch(job: Job, jobs: JobTable, patience: Patience): Promise<boolean> {
    const isCanary = job.state === 'canary';
    const items = await jobs.items(job.id, 'pending', 0, batchOf(job).max);
    const [first] = items;
    if (isCanary && (first === undefined || first.place > endOfCanary(job))) return this.endCanary(job, jobs, patience);
    if (first === undefined) return this.finish(job, jobs, patience);
    const recorded = await this.auditOfItems(items);
    const suspended = job.action === 'retry' ? await this.suspensionsOf(items) : new Map<string, Attention>();
    const results = await Promise.all(
      items.map(async (item) => {
        const suspension = suspended.get(item.gid);
        if (suspension !== undefined) return patience === 'waits' ? null : suspendedResult(suspension);
        return this.resultOf(job, item, recorded.has(item.actionId) ? 'read result' : 'run action');
      }),
    );
    let hasProgressed = false;
    for (const [index, result] of results.entries()) {
      if (result === null) continue;
      hasProgressed = true;
      await jobs.end(items[index]!, 'pending', this.withTime(result));
    }
    const unapproved = results.find((end) => end?.code === 'job_needs_approval');
    if (unapproved !== undefined && unapproved !== null) return this.stop(jobs, job.id, `${unapproved.code}: ${unapproved.detail}`);
    // One failure stops the job, so there is no need to wait for the other results.
    if (isCanary && results[0] && stopsCanary(results[0])) await this.endCanary(job, jobs, 'over');
    return hasProgressed;
  }

  /**
   * Finds the transactions whose participant is suspended, because it is paused or unresponsive. A retry has no effect on them, but they
   * soon continue by themselves if the participant has just recovered, so the job waits for them.
   */
  private async suspensionsOf(items: readonly JobItem[]): Promise<ReadonlyMap<string, Attention | undefined>> {
    const attention = await this.store.get().search.attentionOf(items.map(({ gid }) => gid));
    return new Map([...attention].map(([gid, rows]) => [gid, rows.find(({ kind }) => kind === 'waiting')]));
  }

  /** Finishes the job once the results of all items are known. */
  private async finish(job: Job, jobs: JobTable, patience: Patience): Promise<boolean> {
    const { hasProgressed, isLeft } = await this.readRecorded(job, jobs, job.total, patience);
    return isLeft
      ? hasProgressed
      : jobs.update(job.id, ['canary', 'running'], { state: 'finished', finishedAtMs: this.store.clock.nowMs() });
  }

  /** Ends the canary phase once its results are known: stops the job if an item has failed, and otherwise continues with the rest. */
  private async endCanary(job: Job, jobs: JobTable, patience: Patience): Promise<boolean> {
    const { hasProgressed, isLeft } = await this.readRecorded(job, jobs, endOfCanary(job), patience);
    const isAwaited =
      job.action === 'rerun' ? await this.awaitReruns(job, jobs) : job.action === 'retry' && (await this.awaitRetried(job, jobs));
    const failed = (await jobs.items(job.id, 'failed', 0, PAGE)).find((item) => item.place <= endOfCanary(job) && stopsCanary(item));
    if (failed !== undefined) return this.stop(jobs, job.id, `canary_failed: ${failed.gid}: ${failed.code}`);
    return isLeft || isAwaited ? hasProgressed : jobs.update(job.id, ['canary'], { state: 'running' });
  }

  /**
   * Checks whether the canary retries helped: a retry counts as done once its calls are scheduled, so the outcome shows only later. Marks
   * items whose transaction is parked again as failed. Returns true, for a few seconds at most, while others are neither finished nor
   * parked.
   */
  private async awaitRetried(job: Job, jobs: JobTable): Promise<boolean> {
    const done = await doneInCanary(job, jobs);
    if (done.length === 0) return false;
    const { branch } = (JSON.parse(job.request) as StoredJob).parameters;
    const filter = { ...everyTransaction, gids: done.map(({ gid }) => gid), statuses: UNFINISHED };
    const { items: unfinished } = await this.store.get().search.page({ filter, order: 'newest', after: null, limit: CANARY });
    let isAwaited = false;
    for (const { gid, attention } of await withFamilies(this.store.get().search, unfinished)) {
      const item = done.find((one) => one.gid === gid);
      const parked = attention.find((one) => one.kind === 'parked' && one.branch === (branch ?? one.branch));
      if (item === undefined) continue;
      if (parked !== undefined) await jobs.end(item, 'done', this.withTime(parkedResult(parked)));
      else if (this.store.clock.nowMs() - (item.atMs ?? 0) < RETRIED_WITHIN_MS) isAwaited = true;
    }
    return isAwaited;
  }

  /** Like `awaitRetried`, for the sagas that the canary has started. */
  private async awaitReruns(job: Job, jobs: JobTable): Promise<boolean> {
    let isAwaited = false;
    for (const item of await doneInCanary(job, jobs)) {
      const waitedMs = this.store.clock.nowMs() - (item.atMs ?? 0);
      const trouble = await troubleOfRerun(this.service, item.gid, waitedMs < RETRIED_WITHIN_MS ? 'early' : 'late');
      if (trouble === 'unknown') isAwaited = true;
      else if (trouble !== null) await jobs.end(item, 'done', this.withTime({ state: 'failed', ...trouble }));
    }
    return isAwaited;
  }

  /**
   * Reads the results of `recorded` items up to position `last` from the audit log. An item is `recorded` until the node that drives its
   * transaction has run the action. Results that arrive after the job has ended appear only in the audit log. `isLeft` is true if there are
   * more results to read or to wait for.
   */
  private async readRecorded(job: Job, jobs: JobTable, last: number, patience: Patience) {
    let [read, left] = [0, 0];
    for (let after: number | undefined = 0; after !== undefined; ) {
      // Return after a page of results, so that the caller can renew the lease.
      if (read >= PAGE) return { hasProgressed: true, isLeft: true };
      const found: readonly JobItem[] = await jobs.items(job.id, 'recorded', after, PAGE);
      const page = found.filter(({ place }) => place <= last);
      const recorded = await this.auditOfItems(page);
      left += page.length;
      for (const item of page.filter(({ actionId }) => recorded.has(actionId))) {
        const end = await this.resultOf(job, item, 'read result');
        if (end === null) continue;
        await jobs.end(item, 'recorded', this.withTime(end));
        read += 1;
      }
      after = page.length < PAGE ? undefined : page.at(-1)?.place;
    }
    return { hasProgressed: read > 0, isLeft: left > read && patience === 'waits' };
  }

  private withTime(end: Outcome): ItemResult {
    return { ...end, detail: end.detail.slice(0, MAX_DETAIL_LENGTH), atMs: this.store.clock.nowMs() };
  }

  /** Stops a job. Returns false if it has already ended. */
  private stop(jobs: JobTable, id: string, cause: string): Promise<boolean> {
    return jobs.update(id, ['collecting', 'canary', 'running'], { state: 'stopped', cause, finishedAtMs: this.store.clock.nowMs() });
  }

  private auditOfItems(items: readonly JobItem[]): ReturnType<typeof readActionAudit> {
    return readActionAudit(
      this.store.get().store,
      items.map(({ actionId }) => actionId),
    );
  }

  /** Runs an item's action, or reads an earlier result from the audit log. Returns `null` if the result is unknown, to retry the item. */
  private async resultOf(job: Job, item: JobItem, how: 'read result' | 'run action'): Promise<Outcome | null> {
    const { parameters } = JSON.parse(job.request) as StoredJob;
    const requested = {
      gid: item.gid,
      action: job.action,
      reason: `${job.reason} (job ${job.id})`,
      version: null,
      parameters,
      isOfJob: true,
    };
    const acting = { requestedBy: { name: job.principal, role: job.role as Role }, approvedBy: null, idempotencyKey: null };
    try {
      const answer =
        how === 'read result'
          ? await this.service.recordedResult(item.actionId, requested)
          : await this.service.perform(item.actionId, requested, parameters, acting);
      if (answer === null) return null;
      return { state: (answer.body as { readonly outcome: 'done' | 'repeated' | 'recorded' }).outcome, code: '', detail: '' };
    } catch (error) {
      return failureOf(error, job.action);
    }
  }
}

/** Position of the last canary item; a retried job gets a new canary. Jobs from older versions always use the first five items. */
function endOfCanary({ canaryEnd }: Pick<Job, 'canaryEnd'>): number {
  return canaryEnd ?? CANARY;
}

async function doneInCanary(job: Job, jobs: JobTable): Promise<readonly JobItem[]> {
  const last = endOfCanary(job);
  return (await jobs.items(job.id, 'done', Math.max(0, last - PAGE), PAGE)).filter(({ place }) => place <= last).slice(-CANARY);
}

/** A saga that can never be rerun says nothing about the others, and would stop the job again after each retry. */
function stopsCanary({ state, code }: Outcome): boolean {
  return state === 'failed' && code !== 'not_rerunnable';
}

/** False for a job that was stopped before it had collected all transactions. */
export function hasCollected({ state, canaryEnd }: Pick<Job, 'state' | 'canaryEnd'>): boolean {
  return state === 'finished' || canaryEnd !== null;
}

/** Maximum size and minimum duration of a batch, so that the job does not exceed its rate. */
function batchOf({ state, perSecond }: Job): { readonly max: number; readonly forMs: number } {
  const max = state === 'canary' ? 1 : Math.min(MAX_AT_ONCE, Math.max(1, Math.floor((perSecond * TICK_MS) / 1_000)));
  return { max, forMs: Math.max(state === 'canary' ? TICK_MS : 0, (max * 1_000) / perSecond) };
}

/** The outcome of a retry that had no effect because calls to the participant are suspended. */
function suspendedResult({ code, participant }: Attention): Outcome {
  return { state: 'failed', code, detail: `Calls to ${participant} are suspended (${code}), so a retry has no effect.` };
}

/** The outcome of a retry after which the transaction was parked again. */
function parkedResult({ code, cause = code, participant }: Attention): Outcome {
  return { state: 'failed', code, detail: `It was retried, but ${participant} failed again: ${cause}.` };
}

function leaseOf(id: string): string {
  return `job-${id}`;
}

/** The outcome of a rejected action, or `null` for a temporary error, after which the item is retried. Rethrows other errors. */
function failureOf(error: unknown, action: string): Outcome | null {
  if (error instanceof StoreUnavailableError) return null;
  if (!(error instanceof EngineError) && !(error instanceof ApiError)) throw error;
  const { code, detail } = error;
  const status = (error instanceof ApiError ? error : apiErrorOf(error))?.status ?? 409;
  if (status === 429 || status >= 500) return null;
  // The transaction has continued by itself, or a newer one does its work, which is what the action was meant to achieve.
  const isNeedless = (action === 'retry' && code === 'not_parked') || code === 'superseded';
  return { state: isNeedless ? 'repeated' : 'failed', code, detail };
}
