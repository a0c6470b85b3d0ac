/** Checks that an acknowledged action on a saga has reached all of its descendants in the durable state (L). */
import { awaitsParent, isFinal, type Transaction } from '@assent/protocol';
import type { Durable } from './durable.js';
import type { Findings } from './findings.js';

type Condition = (tx: Transaction) => boolean;

export class Families {
  constructor(
    private readonly durable: Durable,
    private readonly findings: Findings,
  ) {}

  paused(gid: string): void {
    this.requireOfAll(gid, 'pause', ({ paused }) => paused !== null);
  }

  resumed(gid: string): void {
    this.requireOfAll(gid, 'resume', ({ paused }) => paused === null);
  }

  /** Held children whose functions have returned wait for their turn, and a compensation may start a child only to abort it. */
  aborted(gid: string): void {
    const hasStopped = (tx: Transaction) => tx.status !== 'active' || awaitsParent(tx) || this.isBeingCompensated(tx);
    this.requireOfAll(gid, 'abort', hasStopped, (tx) => tx.gid !== gid && cannotAbort(tx));
  }

  private isBeingCompensated({ definition, createdAtMs }: Transaction): boolean {
    const parent = definition.code?.parent;
    return parent?.isHeld === true && (this.durable.state(parent.gid)?.decision?.atMs ?? Number.NaN) <= createdAtMs;
  }

  /** An unfinished saga that is exempt is left out together with its descendants. */
  private requireOfAll(gid: string, action: string, holds: Condition, isExempt?: Condition): void {
    const tx = this.durable.state(gid);
    if (tx === null || this.durable.hasLostCommits) return;
    if (!isFinal(tx.status) && isExempt?.(tx)) return;
    if (!isFinal(tx.status) && !holds(tx)) this.findings.add('L', gid, `the acknowledged ${action} of its family has not reached it`);
    for (const { child } of tx.definition.branches) if (child !== undefined) this.requireOfAll(child, action, holds, isExempt);
  }
}

/** A saga refuses an abort once its pivot may have been sent, unless that was rejected. */
function cannotAbort({ branches, graph }: Transaction): boolean {
  const pivot = branches[graph.pivot]?.forward;
  return pivot !== undefined && pivot.sent !== 'no' && pivot.state.kind !== 'rejected';
}
