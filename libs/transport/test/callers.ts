/** What the tests of the transports share: builders for calls and invokers, and a wait for a condition. */
import type { BranchCall, CallEnd, Clock, Timer } from '@assent/engine';
import type { Outcome } from '@assent/protocol';
import { EgressPolicy, HttpBranchInvoker, type HttpBranchInvokerOptions, makeParticipantKey } from '../src/index.js';

export const realClock: Clock = {
  monotonicMs: () => performance.now(),
  after: (delayMs, run) => {
    const timer = setTimeout(run, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
  soon: (run) => void setImmediate(run),
};

/** A clock that stands still until the test lets time pass, so that a slow machine neither ends a call nor seems to delay it. */
export class ManualClock implements Clock {
  readonly soon = realClock.soon;
  #nowMs = 0;
  readonly #timers = new Set<{ readonly atMs: number; readonly run: () => void }>();

  monotonicMs(): number {
    return this.#nowMs;
  }

  after(delayMs: number, run: () => void): Timer {
    const timer = { atMs: this.#nowMs + delayMs, run };
    this.#timers.add(timer);
    if (delayMs <= 0) this.soon(() => this.pass(0));
    return { cancel: () => void this.#timers.delete(timer) };
  }

  pass(ms: number): void {
    this.#nowMs += ms;
    for (const timer of this.#timers) if (timer.atMs <= this.#nowMs && this.#timers.delete(timer)) timer.run();
  }
}

export const key = makeParticipantKey();
/** A `maySend` that permits every call. */
export const always = () => true;

export function aCall(of: Partial<BranchCall> = {}): BranchCall {
  return {
    gid: '0199c2f0-0000-7000-8000-000000000001',
    branch: 'stock',
    op: 'try',
    attempt: 1,
    endpoint: { contract: 'inventory.reserve' },
    payload: '{"sku":"tea"}',
    timeoutMs: 60_000,
    begunAtMs: 1_700_000_000_000,
    ...of,
  };
}

/** An invoker for one participant, `inventory`, that may run on this machine. */
export function anInvoker(baseUrl: string, of: Partial<HttpBranchInvokerOptions> & { concurrency?: number } = {}): HttpBranchInvoker {
  const { concurrency, ...options } = of;
  return new HttpBranchInvoker({
    participants: [{ name: 'inventory', baseUrl, key, ...(concurrency === undefined ? {} : { concurrency }) }],
    origins: [],
    egress: new EgressPolicy({ allowLoopback: true, allowedOrigins: [] }),
    clock: realClock,
    wallClockMs: Date.now,
    ...options,
  });
}

/** The outcome of a call that was not withdrawn. */
export function outcomeIn(end: CallEnd): Outcome {
  if (end.kind === 'withdrawn') throw new Error('the call was withdrawn');
  return end.outcome;
}
