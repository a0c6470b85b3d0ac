/**
 * The transactions whose due calls this node must not send at the moment. A stalled call uses no attempt.
 *
 * | cause | danger of a call | the deadline |
 * |---|---|---|
 * | The lease has expired. | Another node may drive the transaction. | keeps running |
 * | The writer's connection has failed. | The database may have lost the branch or the decision. | moves by a short stall |
 */
import type { ActiveTransaction } from './active-transaction.js';
import type { DriverLoop, DriverPorts } from './driver-ports.js';

/** A longer stall is an outage, which counts towards deadlines. This covers a cut of three seconds and the writer's backoff after it. */
const MAX_EXCUSED_MS = 5_000;
/** How often a timer that is due looks whether its transaction is still stalled. */
const RECHECK_MS = 100;

export class StalledCalls {
  /** Since when each transaction has waited for the connection, in monotonic time; `null` if it waits for the lease. */
  private readonly sinceMs = new Map<ActiveTransaction, number | null>();

  constructor(
    private readonly ports: DriverPorts,
    private readonly host: DriverLoop,
  ) {}

  /** True while no call may be sent. */
  get mustWait(): boolean {
    return !this.ports.lease.isValid() || !this.ports.writer.continuity.isProven;
  }

  add(active: ActiveTransaction): void {
    const { lease, clock } = this.ports;
    if (!this.sinceMs.has(active)) this.sinceMs.set(active, lease.isValid() ? clock.monotonicMs() : null);
  }

  /** How long a timer of this transaction must be put off, because its deadline may yet move. */
  wakeDelayMs(active: ActiveTransaction): number {
    return this.excusedMs(active) === null ? 0 : RECHECK_MS;
  }

  /** Ends the stall of a transaction, if it has one. Returns true if its plan may have changed. */
  end(active: ActiveTransaction): boolean {
    const forMs = this.excusedMs(active);
    this.forget(active);
    if (forMs === null) return false;
    this.host.stepOnly(active, { kind: 'stalled', forMs, atMs: this.ports.time.nowMs() });
    return true;
  }

  /** Continues at most `max` transactions, so that participants are not overloaded. Returns true if further ones could continue. */
  resume(max: number): boolean {
    if (this.mustWait) return false;
    let left = max;
    for (const active of this.sinceMs.keys()) {
      if (left <= 0) break;
      left -= 1;
      this.end(active);
      this.host.advance(active);
    }
    return this.sinceMs.size > 0;
  }

  forget(active: ActiveTransaction): void {
    this.sinceMs.delete(active);
  }

  clear(): void {
    this.sinceMs.clear();
  }

  private excusedMs(active: ActiveTransaction): number | null {
    const sinceMs = this.sinceMs.get(active) ?? null;
    if (sinceMs === null) return null;
    const stalledMs = Math.ceil(this.ports.clock.monotonicMs() - sinceMs);
    return stalledMs <= MAX_EXCUSED_MS ? stalledMs : null;
  }
}
