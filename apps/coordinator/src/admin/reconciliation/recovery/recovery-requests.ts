/** Begins recoveries by storing them. To approvals, a recovery is a repair whose parameters name a time instead of a run. */
import { databaseNow } from '@assent/store';
import { Injectable } from '@nestjs/common';
import type { Principal } from '../../../rest/access/index.js';
import { auditEntry } from '../../../rest/audit-log.js';
import { ApiError } from '../../../rest/errors.js';
import { StoreHandle } from '../../../rest/handles.js';
import { runOnce } from '../../../rest/idempotency.js';
import { newGid } from '../../../rest/ids.js';
import { type ActionRunner, type Actors, REPAIR, type RequestedAction } from '../../actions/approval-rules.js';
import { CLOCKS_DIFFER_MS, LossMarks, OWN_DATABASE } from '../losses/loss-marks.js';
import { reconciliationRunning } from '../reconciliation.schema.js';
import { approvalNames, authorityOf, RECOVERY, type Repair, type Run } from '../runs.js';
import { emptyReport, progressText, Recoveries } from './recoveries.js';
import { recoveryBody } from './recovery.schema.js';
import { RECOVER } from './recovery-session.js';

/** How far a recovery looks back by default. It also precedes an alarm, which knows only one of the last calls that were lost. */
const LOOK_BACK_MS = 3_600_000;
const MAX_UNFINISHED = 10;

interface RecoveryParameters {
  /** An ISO time, or `null` for the default. */
  readonly recoverSince: string | null;
  /** Names no run, unlike the stored approval of a repair. */
  readonly run: '';
}

export function recoveryRequest(sinceMs: number | null, reason: string): RequestedAction {
  const parameters: RecoveryParameters = { recoverSince: sinceMs === null ? null : new Date(sinceMs).toISOString(), run: '' };
  return { gid: '', action: REPAIR, reason, version: null, parameters };
}

/** The runner of the action `repair`, which passes each request on by its parameters. */
export function repairRunner(repairs: ActionRunner, recoveries: ActionRunner): ActionRunner {
  const runnerOf = ({ parameters }: RequestedAction) => ('recoverSince' in parameters ? recoveries : repairs);
  return {
    preview: (requested, by) => runnerOf(requested).preview(requested, by),
    complete: (requested) => runnerOf(requested).complete(requested),
    run: (requested, actors) => runnerOf(requested).run(requested, actors),
  };
}

@Injectable()
export class RecoveryRequests implements ActionRunner {
  constructor(private readonly store: StoreHandle) {}

  async preview(requested: RequestedAction): Promise<object> {
    const since = new Date(await this.sinceMsOf(requested)).toISOString();
    const consequence =
      `Repeats the calls that services have lost, in all transactions that are unfinished or have ended since ${since}, ` +
      'and resumes those that "assent restored --keep" has held. "assent recover --dry-run" lists the calls.';
    return { action: REPAIR, outcome: 'dry_run', consequence };
  }

  /** Fixes the default time, so that the wait for an approval does not move it past the loss. */
  async complete(requested: RequestedAction): Promise<RequestedAction> {
    const { parameters } = recoveryRequest(await this.sinceMsOf(requested), requested.reason);
    return { ...requested, parameters };
  }

  async run(requested: RequestedAction, actors: Actors): Promise<object> {
    const { parameters, reason } = requested;
    const { body } = await runOnce(this.store, {
      principal: actors.requestedBy.name,
      key: actors.idempotencyKey,
      content: { action: RECOVER, parameters, reason },
      work: async (id) => ({ status: 201, body: recoveryBody(await this.begin(id, requested, actors)) }),
      recordedResult: async (id) => {
        const run = await this.store.table(Recoveries).find(id);
        return run === null ? null : { status: 201, body: recoveryBody(run) };
      },
    });
    return body;
  }

  async beginDryRun(requested: RequestedAction, by: Principal): Promise<object> {
    const run = await this.newRun({ id: newGid(), principal: by.name, dryRun: true }, requested);
    await this.store.table(Recoveries).create(run, null);
    return recoveryBody(run);
  }

  private async begin(id: string, requested: RequestedAction, actors: Actors): Promise<Run> {
    const principal = actors.requestedBy.name;
    const run = await this.newRun({ id, principal, dryRun: false }, requested);
    const repair: Repair = {
      id,
      run: id,
      kind: 'missing',
      // The run has the state. A running repair would be taken up by `RepairWorker`.
      state: 'finished',
      cause: '',
      reason: requested.reason,
      repaired: 0,
      failed: 0,
      principal,
      authority: authorityOf(actors),
      createdAtMs: run.createdAtMs,
      finishedAtMs: run.createdAtMs,
    };
    const detail = { outcome: 'begun', recovery: id, since: new Date(run.fromMs).toISOString(), ...approvalNames(repair) };
    await this.store.table(Recoveries).create(run, { repair, audit: auditEntry(principal, RECOVER, '', requested.reason, detail) });
    return run;
  }

  private async newRun(
    { id, principal, dryRun }: Pick<Run, 'id' | 'principal'> & { readonly dryRun: boolean },
    requested: RequestedAction,
  ): Promise<Run> {
    const unfinished = await this.store.table(Recoveries).countUnfinished();
    if (unfinished >= MAX_UNFINISHED) throw new ApiError(reconciliationRunning, `${unfinished} recoveries are still unfinished.`);
    const nowMs = Math.round(await databaseNow(this.store.dataSource.manager));
    const fromMs = await this.sinceMsOf(requested);
    const ownLoss = (await this.store.table(LossMarks).open()).find(({ participant }) => participant === OWN_DATABASE);
    const resendSinceMs = ownLoss === undefined ? null : Math.max(0, ownLoss.sinceMs - CLOCKS_DIFFER_MS);
    return {
      id,
      participant: RECOVERY,
      fromMs,
      toMs: nowMs + 1,
      position: fromMs,
      isWhole: false,
      state: 'recovering',
      cause: '',
      progress: progressText(emptyReport({ dryRun, resendSinceMs })),
      principal,
      createdAtMs: nowMs,
      finishedAtMs: null,
    };
  }

  /** Goes back to the stored alarms, even if the request names a later time. */
  private async sinceMsOf({ parameters }: RequestedAction): Promise<number> {
    const { recoverSince } = parameters as RecoveryParameters;
    const marks = this.store.table(LossMarks);
    const nowMs = this.store.clock.nowMs();
    const alarms = (await marks.open()).map(({ sinceMs }) => sinceMs);
    if (recoverSince !== null) return Math.max(0, Math.min(Date.parse(recoverSince), ...alarms.map((atMs) => atMs - CLOCKS_DIFFER_MS)));
    const ownMs = (await marks.ownLossSinceMs(nowMs)) ?? nowMs;
    return Math.max(0, Math.min(nowMs, ownMs, ...alarms) - LOOK_BACK_MS);
  }
}
