/** The state of a guarded pool, and the library's connection checkout, in which every wait and every queue is bounded. */
import { isErrorOf, Scope } from '@assent/context';
import { MAX_TIMER_MS } from '@assent/protocol';
import {
  type Gate,
  type LocalTransactionLimits,
  LockWaitError,
  OutsideTransactionError,
  StatementForbiddenError,
  TooManyWaitingError,
  withinMs,
} from '../../core/local/index.js';
import type { Connection, Connections, Driver } from './driver.js';
import { ROLLBACK } from './stand-in.js';

/** The pool's state for the local transaction or saga function to which the calling code belongs. */
export interface Work {
  readonly pool: SharedPool;
  /** The connection proxy that the next checkout receives. It is set while the client begins its transaction. */
  offer?: object | undefined;
  /** The error that blocked the last statement. It is kept here because clients wrap errors in too many ways to unwrap them. */
  refusal?: Error | undefined;
}

export interface Guard {
  readonly driver: Driver;
  readonly size: number;
  readonly schema: string | undefined;
  readonly inside: Scope<Work>;
  /** The shared state, or `null` until a participant uses the pool. */
  opened: SharedPool | null;
}

export function newGuard(driver: Driver, size: number, schema: string | undefined): Guard {
  return { driver, size, schema, inside: new Scope(), opened: null };
}

/**
 * Wraps `gate` so that `work.refusal` holds the error that blocked the last statement. A ROLLBACK does not clear that error, because
 * clients send one after it.
 */
export function notingRefusals(work: Work, gate: Gate): Gate {
  return (sql, parameters, send) => {
    if (work.refusal !== undefined && !/^\s*ROLLBACK\s+TO\b/i.test(sql) && !ROLLBACK.test(sql)) work.refusal = undefined;
    return gate(sql, parameters, send).catch((error: unknown) => {
      if (isErrorOf(StatementForbiddenError, error) || isErrorOf(OutsideTransactionError, error)) work.refusal = error;
      throw error;
    });
  };
}

/** The checkout state that all participants on one pool share. The first participant's limits apply to all of them. */
export class SharedPool {
  readonly connections: Connections;
  /** How many more transactions may begin. One connection is reserved, or handlers that read through the global client could deadlock. */
  private freeSlots: number;
  private readonly waiting = new Set<() => void>();
  /** The checkout timeout, which allows for a connection being in use for a whole transaction before it becomes free. */
  private readonly checkoutMs: number;

  constructor(
    { driver, size }: Guard,
    readonly limits: LocalTransactionLimits,
  ) {
    this.connections = driver.open(limits);
    this.freeSlots = Math.max(1, size - 1);
    this.checkoutMs = Math.min(limits.workMs + 2 * limits.answerMs, MAX_TIMER_MS);
  }

  /** Checks out a connection. If it arrives only after the timeout `limitMs`, it is returned to the pool. */
  take(limitMs = this.checkoutMs): Promise<Connection> {
    const taken = this.connections.take();
    return withinMs(limitMs, taken, () => {
      taken.then((connection) => connection.end('release')).catch(() => undefined);
      return noConnectionWithin(limitMs);
    });
  }

  /** Waits for a concurrency slot for a local transaction. Returns `undefined` if one is free immediately. */
  takeSlot(): Promise<void> | undefined {
    if (this.freeSlots > 0) {
      this.freeSlots -= 1;
      return undefined;
    }
    if (this.waiting.size >= this.limits.maxWaiting) throw new TooManyWaitingError(this.waiting.size);
    let wake = () => {};
    const woken = new Promise<void>((resolve) => (wake = resolve));
    this.waiting.add(wake);
    return withinMs(this.checkoutMs, woken, () => {
      this.waiting.delete(wake);
      return noConnectionWithin(this.checkoutMs);
    });
  }

  returnSlot(): void {
    const [wake] = this.waiting;
    if (wake === undefined) {
      this.freeSlots += 1;
      return;
    }
    this.waiting.delete(wake);
    wake();
  }
}

function noConnectionWithin(limitMs: number): Error {
  return new LockWaitError(`No connection of the database pool became available within ${limitMs} ms`);
}
