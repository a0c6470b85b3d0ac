/**
 * Databases that are restored from a backup after all transactions have ended (docs/operations/backups.md). A participant gets back what it has lost
 * from the coordinators' records; coordinators get back theirs from the services, which begin their transactions again.
 */
import {
  type BranchCall,
  type BranchInvoker,
  type CallEnd,
  CallOrder,
  ComparedServices,
  type Difference,
  findLostCalls,
  type LostCall,
  readTransaction,
  repairBranch,
  repeatOp,
} from '@assent/engine';
import { branchesOf } from '@assent/participant';
import type { Transaction } from '@assent/protocol';
import type { Marks } from '../kernel/index.js';
import type { LocalDatabase } from '../participant/local-database.js';
import type { Service } from '../participant/service.js';
import { type Findings, participantOf } from '../truth/index.js';
import type { Reconciler } from './reconciler.js';

/** A repeat may be refused until another one has given something back. */
const ROUNDS = 6;

export interface RepairContext {
  readonly services: ReadonlyMap<string, Service>;
  readonly reconciler: Reconciler;
  readonly findings: Findings;
  readonly marks: Marks;
}

/** Restores the database of a participant, compares, and repairs every difference. */
export async function setBack(service: Service, restore: () => void, context: RepairContext): Promise<void> {
  const { reconciler, findings, marks } = context;
  const before = statesIn(service.database);
  restore();
  const lost = changedBranches(before, statesIn(service.database));
  if (lost.length > 0) marks.reach('participant set back');
  let found = await reconciler.compare();
  judgeFound(found, lost, findings);
  for (let round = 0; round < ROUNDS && found.length > 0; round += 1) {
    await repairAll(found, context);
    found = await reconciler.compare();
  }
  for (const { gid, branch, kind } of found) findings.add('R', gid, `${branch} is still ${kind} after the repair`);
}

/** Restores the database of a participant, and repeats the acknowledged calls that it has lost, as `assent recover` does. */
export async function setBackAndRecover(service: Service, restore: () => void, context: RepairContext): Promise<void> {
  const { reconciler, findings } = context;
  const { records } = reconciler;
  const before = statesIn(service.database);
  restore();
  const keys = await records.readKeys({ fromMs: 0, toMs: Number.MAX_SAFE_INTEGER }, null, Number.MAX_SAFE_INTEGER);
  const transactions = (await records.readMany(keys.map(({ gid }) => gid))).flatMap((row) => readTransaction(row) ?? []);
  const services = await ComparedServices.open(records, [...context.services.keys()], reconciler.nowMs());
  let lost = await findLostCalls(transactions, services);
  for (const { gid, branch, op, participant } of lost) {
    if (context.services.get(participant) !== service) findings.add('R', gid, `the ${op} of ${branch} counts as lost without a restore`);
  }
  for (let round = 0; round < ROUNDS && lost.length > 0; round += 1) {
    await repeatAll(lost, transactions, context);
    lost = await findLostCalls(transactions, services);
  }
  for (const { gid, branch, op } of lost) findings.add('R', gid, `the ${op} of ${branch} is still lost after the recovery`);
  for (const place of changedBranches(before, statesIn(service.database))) findings.add('R', place, 'the recovery has not restored it');
}

async function repeatAll(
  lost: readonly LostCall[],
  transactions: readonly Transaction[],
  { services, marks }: RepairContext,
): Promise<void> {
  const order = new CallOrder();
  order.add(lost);
  const failed = new Set<string>();
  for (const call of order.takeBefore(Number.POSITIVE_INFINITY)) {
    if (failed.has(call.gid)) continue;
    const end = await repeatOp(transactions.find(({ gid }) => gid === call.gid)!, call, invokerOf(services));
    if (end.kind === 'failed') failed.add(call.gid);
    else marks.reach('recovered');
  }
}

function invokerOf(services: RepairContext['services']): Pick<BranchInvoker, 'invoke'> {
  const invoke = (call: BranchCall) =>
    new Promise<CallEnd>((resolve) => {
      services.get(participantOf(call.endpoint))!.receive(call, (outcome) => resolve({ kind: 'ended', outcome, durationMs: 0 }));
    });
  return { invoke };
}

/** Every lost branch must be found, and no other. */
function judgeFound(found: readonly Difference[], lost: readonly string[], findings: Findings): void {
  const named = new Set(found.map(({ gid, branch }) => `${gid}/${branch}`));
  for (const place of lost) if (!named.delete(place)) findings.add('R', place, 'it was lost by a restore, and is not reported');
  for (const place of named) findings.add('R', place, 'it is reported, although the restore has not changed it');
}

/** In the order in which the transactions ended, and their branches. */
async function repairAll(found: readonly Difference[], { services, reconciler, marks }: RepairContext): Promise<void> {
  const unrepaired = new Set<string>();
  for (const difference of found.toSorted((one, other) => one.orderMs - other.orderMs || one.place - other.place)) {
    // Later branches depend on earlier ones.
    if (unrepaired.has(difference.gid)) continue;
    const end = await repairBranch(difference, { history: reconciler.records, invoker: invokerOf(services) });
    if (end.kind === 'failed') unrepaired.add(difference.gid);
    marks.reach(end.kind === 'repaired' ? 'repaired' : 'repair refused');
  }
}

function statesIn(database: LocalDatabase): ReadonlyMap<string, string | null> {
  return new Map(branchesOf(database.barrierRows()).map(({ gid, branch, state }) => [`${gid}/${branch}`, state]));
}

/** Branches whose effect differs. Without an effect it does not matter why there is none. */
function changedBranches(before: ReadonlyMap<string, string | null>, after: ReadonlyMap<string, string | null>): readonly string[] {
  const effectOf = (state: string | null | undefined) => (state === 'done' || state === 'held' ? state : null);
  return [...before].filter(([place, state]) => effectOf(state) !== effectOf(after.get(place))).map(([place]) => place);
}
