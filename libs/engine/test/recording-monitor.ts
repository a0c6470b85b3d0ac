/** A monitor that records what the engine reports, for assertions. */
import type { Outcome, TransactionView } from '@assent/protocol';
import type { BranchCall, LogContext, Monitor } from '../src/ports.js';

/** Fields that the logger adds to every line. */
const LINE_FIELDS = ['level', 'time', 'name', 'pid', 'msg'];

export class RecordingMonitor implements Monitor {
  readonly alarms: string[] = [];
  /** The log context of each alarm. */
  readonly alarmContexts: (LogContext | undefined)[] = [];
  readonly ignoredEvents: string[] = [];
  readonly ended: TransactionView[] = [];
  readonly flushes: number[] = [];
  /** The number of transactions that the node has loaded to drive them; the keys are those of `Monitor.takenUp`. */
  readonly takenUpFrom = new Map<string, number>();
  /** The gids of the bound sagas that have passed the standard deadline. */
  readonly overdueSagas: string[] = [];
  /** The reported signals as `gid id`. */
  readonly missedSignals: string[] = [];
  begun = 0;

  started(): void {
    this.begun += 1;
  }

  overdue({ gid }: TransactionView): void {
    this.overdueSagas.push(gid);
  }

  missedSignal({ gid }: TransactionView, { id }: { readonly id: string }): void {
    this.missedSignals.push(`${gid} ${id}`);
  }

  refused(): void {
    // Counted in the state of the engine.
  }

  finished(view: TransactionView): void {
    this.ended.push(view);
  }

  called(_call: BranchCall, _participant: string, _outcome: Outcome): void {
    // `ScriptedBranches` records calls.
  }

  ignored(reason: string): void {
    this.ignoredEvents.push(reason);
  }

  flushed(rows: number): void {
    this.flushes.push(rows);
  }

  alarm(code: string, detail: string, about?: LogContext): void {
    this.alarms.push(`${code}: ${detail}`);
    this.alarmContexts.push(about);
  }

  takenUp(from: string, count: number): void {
    this.takenUpFrom.set(from, (this.takenUpFrom.get(from) ?? 0) + count);
  }

  /** Throws if a field has the name of one that every log line has: of two equal names, a JSON parser keeps only the last. */
  info(message: string, fields: Readonly<Record<string, unknown>>): void {
    const taken = Object.keys(fields).filter((field) => LINE_FIELDS.includes(field));
    if (taken.length > 0) throw new Error(`"${message}" names ${taken.join()}, as every line does`);
  }

  /** True if an alarm with this code was raised. */
  raised(code: string): boolean {
    return this.alarms.some((alarm) => alarm.startsWith(`${code}:`));
  }
}
