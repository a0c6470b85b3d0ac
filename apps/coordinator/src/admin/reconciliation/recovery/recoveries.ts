/**
 * Stores recoveries as runs of reconciliation. An unfinished one has the state `recovering`.
 * A row of `reconciliation_repair` with the same id holds the reason and the authority, and a dry run has none.
 */
import { inTransaction, ReconciliationRepairEntity, ReconciliationRunEntity, serializedWrite } from '@assent/store';
import type { DataSource } from 'typeorm';
import { type NewAuditRow, recordAudit } from '../../../rest/audit-log.js';
import type { Finding } from '../findings.js';
import { RECOVERY, type Repair, type Run } from '../runs.js';

export interface ListedBranch extends Pick<Finding, 'participant' | 'gid' | 'branch' | 'detail'> {
  readonly class: Finding['kind'];
}

/** What a recovery has done so far, or what a dry run would do. `recoverySchema` describes the fields. */
export interface Report {
  dryRun: boolean;
  resendSinceMs: number | null;
  compared: number;
  repeated: number;
  resumed: number;
  committed: number;
  listed: number;
  firstListed: ListedBranch[];
  firstRepeated: (Pick<Finding, 'participant' | 'gid' | 'branch'> & { readonly op: string })[];
  problems: string[];
  skipped: string[];
}

export function emptyReport({ dryRun, resendSinceMs }: Pick<Report, 'dryRun' | 'resendSinceMs'>): Report {
  const counts = { compared: 0, repeated: 0, resumed: 0, committed: 0, listed: 0 };
  return { dryRun, resendSinceMs, ...counts, firstListed: [], firstRepeated: [], problems: [], skipped: [] };
}

export function reportOf({ progress }: Run): Report {
  return (JSON.parse(progress) as Record<typeof RECOVERY, Report>)[RECOVERY];
}

/** The report stands in the place of a participant's progress, so that the run is listed like any other. */
export function progressText(report: Report): string {
  return JSON.stringify({ [RECOVERY]: report });
}

export class Recoveries {
  constructor(private readonly dataSource: DataSource) {}

  create(run: Run, authorized: { readonly repair: Repair; readonly audit: NewAuditRow } | null): Promise<void> {
    return inTransaction(this.dataSource, async (manager) => {
      await manager.insert(ReconciliationRunEntity, { ...run });
      if (authorized === null) return;
      await manager.insert(ReconciliationRepairEntity, { ...authorized.repair });
      await recordAudit(manager, authorized.audit);
    });
  }

  find(id: string): Promise<Run | null> {
    return this.dataSource.manager.findOneBy(ReconciliationRunEntity, { id, participant: RECOVERY });
  }

  /** Returns the oldest unfinished recovery. Index: (state). */
  next(): Promise<Run | null> {
    return this.dataSource.manager.findOne(ReconciliationRunEntity, { where: { state: 'recovering' }, order: { id: 'ASC' } });
  }

  /** Index: (state). */
  countUnfinished(): Promise<number> {
    return this.dataSource.manager.countBy(ReconciliationRunEntity, { state: 'recovering' });
  }

  /** Updates a recovery, unless it has ended. */
  async update({ id }: Run, change: Partial<Run>): Promise<void> {
    await serializedWrite(this.dataSource, (manager) => manager.update(ReconciliationRunEntity, { id, state: 'recovering' }, change));
  }
}
