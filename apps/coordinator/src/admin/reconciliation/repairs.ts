/**
 * Repairs the findings of a reconciliation: shows what a repair would do, begins it with the approval that it needs, and calls the
 * participants again.
 */
import { type BranchInvoker, planRepair, type RepairEnd, repairBranch } from '@assent/engine';
import { type DifferenceClass, EXTERNAL_OUTCOME_UNKNOWN, readLeniently } from '@assent/protocol';
import { Injectable } from '@nestjs/common';
import { AccessControl } from '../../rest/access/index.js';
import { auditEntry } from '../../rest/audit-log.js';
import { ApiError } from '../../rest/errors.js';
import { StoreHandle } from '../../rest/handles.js';
import { type JsonResponse, runOnce } from '../../rest/idempotency.js';
import { contentHash } from '../../rest/ids.js';
import { type ActionRunner, type Actors, ApprovalRules, REPAIR, type RequestedAction } from '../actions/approval-rules.js';
import { type Finding, Findings } from './findings.js';
import { findingBody, nothingToRepair, reconciliationNotFound, reconciliationRunning } from './reconciliation.schema.js';
import { Reconciliations } from './reconciliations.js';
import type { WorkerParts } from './run-worker.js';
import { approvalNames, type Repair, type RepairAuthority, Repairs, type Run, Runs } from './runs.js';

/** Maximum number of findings in a preview. */
const MAX_SHOWN = 5;

interface RepairParameters {
  readonly run: string;
  readonly class: DifferenceClass;
}

/** A finding, with the calls that would repair it. */
interface PlannedRepair {
  readonly finding: Finding;
  readonly ops: readonly string[];
  /** The branch's payload as JSON, or `null` if the coordinator no longer has the branch. */
  readonly payload: string | null;
}

/** What a repair would do now. */
interface Effect {
  /** Number of findings by participant. */
  readonly participants: Readonly<Record<string, number>>;
  /** The first repairs, in order. */
  readonly first: readonly PlannedRepair[];
}

/**
 * Previews and begins repairs that operators request. So that an approver approves exactly what the requester saw, the request has a hash
 * of the number of findings and the first repairs. That suffices, because a finished run gets no new findings, and only loses some when
 * they are repaired, accepted, or seen by a newer run.
 */
@Injectable()
export class RepairRequests implements ActionRunner {
  constructor(
    private readonly store: StoreHandle,
    private readonly reconciliations: Reconciliations,
  ) {}

  /**
   * Returns what the repair would do now. Throws `ApiError` `reconciliation_not_found`, `reconciliation_running` and `nothing_to_repair`,
   * and `version_differs` if the findings are no longer those of the request.
   */
  async preview(requested: RequestedAction): Promise<object> {
    const parameters = requested.parameters as RepairParameters;
    const effect = await this.effectOf(parameters);
    if (requested.seen !== undefined && requested.seen !== effectHash(effect)) {
      const detail = `The ${parameters.class} findings of reconciliation ${parameters.run} have changed since the repair was requested. Request it again.`;
      throw new ApiError('version_differs', detail);
    }
    return previewBody(parameters.class, effect);
  }

  /** Adds the hash of the current effect to the request. */
  async complete(requested: RequestedAction): Promise<RequestedAction> {
    return { ...requested, seen: effectHash(await this.effectOf(requested.parameters as RepairParameters)) };
  }

  /** Begins the repair. If the same one is still running, returns that one. */
  async run(requested: RequestedAction, acting: Actors): Promise<object> {
    const { parameters, reason } = requested;
    const { body } = await runOnce(this.store, {
      principal: acting.requestedBy.name,
      key: acting.idempotencyKey,
      content: { action: REPAIR, parameters, reason },
      work: (id) => this.begin(id, requested, acting),
      recordedResult: async (id) => {
        const repair = await this.store.table(Repairs).find(id);
        return repair === null ? null : answerOf('done', repair);
      },
    });
    return body;
  }

  private async begin(id: string, requested: RequestedAction, acting: Actors): Promise<JsonResponse> {
    const { run, class: kind } = requested.parameters as RepairParameters;
    const running = (await this.store.table(Repairs).of([run])).find((repair) => repair.kind === kind && repair.state === 'running');
    if (running !== undefined) return answerOf('repeated', running);
    await this.preview(requested);
    return answerOf('done', await this.reconciliations.repair(await this.finishedRun(run), kind, requested.reason, { id, ...acting }));
  }

  private async effectOf({ run, class: kind }: RepairParameters): Promise<Effect> {
    await this.finishedRun(run);
    const findings = this.store.table(Findings);
    const counts = (await findings.openCounts(run)).filter((one) => one.kind === kind);
    if (counts.length === 0) throw new ApiError(nothingToRepair, `Reconciliation ${run} has no open finding of the class ${kind}.`);
    const first = await findings.toRepair(run, kind, null, MAX_SHOWN);
    const rows = await this.store.get().store.readMany([...new Set(first.map(({ gid }) => gid))]);
    const planOf = (finding: Finding): PlannedRepair => {
      const row = rows.find(({ gid }) => gid === finding.gid);
      return { finding, ...planRepair(row, finding.branch, kind) };
    };
    return { participants: Object.fromEntries(counts.map(({ participant, count }) => [participant, count])), first: first.map(planOf) };
  }

  /**
   * Returns the run, provided that no reconciliation is running. A running one takes over the findings that it sees again, so a repair of
   * this run would miss them.
   */
  private async finishedRun(id: string): Promise<Run> {
    const runs = this.store.table(Runs);
    const run = await runs.find(id);
    if (run === null) throw new ApiError(reconciliationNotFound, 'There is no reconciliation with this id.');
    const running = await runs.running();
    if (running !== null) throw new ApiError(reconciliationRunning, `Reconciliation ${running.id} is still running.`);
    return run;
  }
}

function effectHash({ participants, first }: Effect): string {
  return contentHash({
    participants,
    first: first.map(({ finding: { participant, gid, branch }, ops, payload }) => ({ participant, gid, branch, ops, payload })),
  });
}

function previewBody(kind: DifferenceClass, { participants, first }: Effect): object {
  return {
    action: REPAIR,
    outcome: 'dry_run',
    class: kind,
    findings: Object.values(participants).reduce((sum, count) => sum + count, 0),
    participants,
    first: first.map(({ finding, ops }) => ({ ...findingBody(finding), operations: ops })),
    payloads: Object.fromEntries(
      first.flatMap(({ finding: { gid, branch }, payload }) => (payload === null ? [] : [[`${gid}/${branch}`, readLeniently(payload)]])),
    ),
  };
}

function answerOf(outcome: 'done' | 'repeated', { id }: Repair): JsonResponse {
  return { status: 201, body: { action: REPAIR, outcome, repair: id } };
}

const TRIED_FIRST = 5;
const PAGE = 50;
/** Maximum attempts for a branch whose calls get no definitive response. */
const MAX_TRIES = 3;
const RETRY_AFTER_MS = 1_000;

/**
 * Repairs branches one at a time by resending their operations to the participant, in the order in which their transactions started. The
 * first five are a canary: if one of them fails, the repair stops. An external branch is never repeated, so it says nothing about the others,
 * and would stop every further repair too.
 */
export class RepairWorker {
  constructor(
    private readonly parts: Pick<WorkerParts, 'store' | 'history' | 'pause' | 'mayContinue' | 'log'>,
    private readonly invoker: Pick<BranchInvoker, 'invoke'>,
    private readonly authorities: Pick<RepairAuthorities, 'objectionTo'>,
  ) {}

  /** Carries out a repair. Returns false if this node must stop, in which case another node continues. */
  async work(repair: Repair): Promise<boolean> {
    let { repaired, failed } = repair;
    let tried = repaired + failed;
    const repairs = this.parts.store.table(Repairs);
    const findings = this.parts.store.table(Findings);
    for (;;) {
      const page = await findings.toRepair(repair.run, repair.kind, repair.id, PAGE);
      if (page.length === 0) {
        await repairs.update(repair, { state: 'finished', finishedAtMs: this.parts.store.clock.nowMs() });
        return true;
      }
      /** Transactions whose later branches wait for the next repair, although they are still on this page. */
      const unrepaired = new Set<string>();
      for (const finding of page) {
        if (unrepaired.has(finding.gid)) continue;
        if (!(await this.parts.mayContinue())) return false;
        const objection = await this.authorities.objectionTo(repair);
        if (objection !== null) {
          await repairs.update(repair, { state: 'stopped', cause: objection, finishedAtMs: this.parts.store.clock.nowMs() });
          return true;
        }
        const end = await this.repeat(finding, repair.kind);
        failed += await this.storeResult(repair, finding, end);
        if (end.kind === 'repaired') repaired += 1;
        else unrepaired.add(finding.gid);
        await repairs.update(repair, { repaired, failed });
        if (end.kind === 'failed' && end.code === EXTERNAL_OUTCOME_UNKNOWN) continue;
        tried += 1;
        if (end.kind === 'failed' && tried <= TRIED_FIRST) {
          const cause = `${finding.gid}: ${end.code}`;
          await repairs.update(repair, { state: 'stopped', cause, finishedAtMs: this.parts.store.clock.nowMs() });
          return true;
        }
      }
    }
  }

  private async repeat({ gid, branch }: Finding, kind: DifferenceClass): Promise<RepairEnd> {
    for (let tries = 1; ; tries += 1) {
      const end = await repairBranch({ gid, branch, kind }, { history: this.parts.history, invoker: this.invoker });
      if (end.kind === 'repaired' || end.isFinal || tries >= MAX_TRIES) return end;
      await this.parts.pause(RETRY_AFTER_MS);
    }
  }

  /** Stores the result and returns how many findings stay open. After a failure, that is this one plus its transaction's later branches. */
  private storeResult(repair: Repair, finding: Finding, end: RepairEnd): Promise<number> {
    const { participant, gid, branch, kind } = finding;
    const about = { participant, branch, class: kind, run: repair.run, ...approvalNames(repair) };
    const changed = end.kind === 'repaired' && end.isResultChanged && { code: 'result_changed' };
    if (changed)
      this.parts.log?.warn({ ...changed, participant, gid, branch }, 'A repaired call returned another result than the stored one');
    const result =
      end.kind === 'repaired'
        ? { outcome: 'done', operations: end.ops, ...changed }
        : { outcome: 'failed', code: end.code, detail: end.detail };
    const change =
      end.kind === 'repaired'
        ? ({ state: 'closed', detail: '' } as const)
        : ({ state: 'open', detail: `${end.code}: ${end.detail}` } as const);
    const audit = auditEntry(repair.principal, REPAIR, gid, repair.reason, { ...result, ...about });
    return this.parts.store.table(Findings).repaired(finding, { ...change, repair: repair.id }, audit);
  }
}

/** Checks that the requester and the approver of a repair are still authorized. */
@Injectable()
export class RepairAuthorities {
  constructor(
    private readonly access: AccessControl,
    private readonly rules: ApprovalRules,
  ) {}

  /** Why the repair may not continue; `null` if it may. */
  async objectionTo({ authority, principal }: Pick<Repair, 'authority' | 'principal'>): Promise<string | null> {
    // The coordinator started this repair itself.
    if (authority === null) return null;
    const { role, approvedBy, credentials } = JSON.parse(authority) as RepairAuthority;
    for (const credential of credentials) {
      if (await this.access.isInForce(credential)) continue;
      const names = approvedBy === null ? principal : `${principal} or ${approvedBy}`;
      return `owner_gone: the credential of ${names} is no longer valid; repair the remaining findings with another one`;
    }
    if (approvedBy !== null || !(await this.rules.requiresApproval([REPAIR], role))) return null;
    return `repair_needs_approval: a repair requires an approval for the role ${role} since it began; request the rest again`;
  }
}
