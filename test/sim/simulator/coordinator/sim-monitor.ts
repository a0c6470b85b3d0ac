/** The engine's monitor in a run: counts marks, and reports unexpected alarms as findings. */
import type { Monitor } from '@assent/engine';
import type { TransactionView } from '@assent/protocol';
import type { Journal, Marks } from '../kernel/index.js';
import type { Findings, MissedSignals, Outages } from '../truth/index.js';

/** Alarms that simulated faults can cause. Any other one is a bug. */
const expected: ReadonlySet<string> = new Set([
  'fenced',
  'flush_in_doubt',
  'lease_expired',
  'store_unavailable',
  'node_dead',
  'node_declared_dead',
  'replaced',
  'drained_incompletely',
  'branch_parked',
  'breaker_open',
]);

export class SimMonitor implements Monitor {
  hasAlarmedLostCommits = false;
  /** True once a newer process has this name, whose breakers outlive this one's incarnation. */
  isReplaced = false;
  constructor(
    private readonly name: string,
    private readonly journal: Journal,
    private readonly marks: Marks,
    private readonly findings: Findings,
    private readonly outages: Outages,
    private readonly missedSignals: MissedSignals,
    private readonly mayLoseCommits: boolean,
  ) {}

  started(): void {
    // Counted in the durable state.
  }

  refused(): void {
    // Initiators see the refusals.
  }

  finished(view: TransactionView): void {
    const code = view.decision?.reason?.code;
    if (view.status !== 'aborted') return;
    this.missedSignals.finished(view);
    if (code === 'deadline') this.marks.reach('aborted by deadline');
    else if (code === 'attempts_exhausted') this.marks.reach('aborted by exhausted attempts');
    else if (view.decision?.reason?.branch !== undefined) this.marks.reach('aborted by refusal');
  }

  missedSignal({ gid }: TransactionView, signal: { readonly id: string; readonly name: string }): void {
    this.missedSignals.reported(gid, signal);
  }

  called(): void {
    // Checked by `WatchedCalls`.
  }

  ignored(mark: string): void {
    this.marks.reach(`engine ${mark}`);
  }

  flushed(): void {
    // Checked by the database.
  }

  alarm(code: string, detail: string): void {
    this.journal.note(this.name, `ALARM ${code}`, detail);
    this.marks.reach(`alarm ${code}`);
    if (code === 'lost_commits') this.hasAlarmedLostCommits = true;
    if (code === 'breaker_open') this.outages.began(detail.split(':')[0]!, this.name);
    if (expected.has(code) || (code === 'lost_commits' && this.mayLoseCommits)) return;
    this.findings.add('B', '', `${this.name} raised ${code}: ${detail}`);
  }

  takenUp(from: string): void {
    this.marks.reach(`acquired from ${from}`);
  }

  info(message: string, { participant }: Readonly<Record<string, unknown>>): void {
    if (message === 'Circuit breaker closed' || message === 'Circuit breaker reset') this.outages.ended(String(participant), this.name);
    if (message === 'Node restarted as a new incarnation' && !this.isReplaced) this.outages.forgotten(this.name);
    this.journal.note(this.name, message);
    this.marks.reach(`info ${message}`);
  }
}
