/**
 * Sends one dequeued branch call over HTTP. It connects if necessary, checks with the engine that the call may still be sent, sends it
 * and enforces the timeout. It reports the outcome exactly once.
 */

import type { Clock } from '@assent/engine';
import type { Outcome } from '@assent/protocol';
import { type Dispatcher, errors } from 'undici';
import { type PendingCall, TimedDelivery } from '../delivery.js';
import { unknown } from '../outcomes.js';
import { type AnswerLimits, maxAnswerBytes } from '../participants.js';
import { type HttpAnswer, outcomeOf } from './answers.js';
import type { PooledConnection } from './connection.js';
import type { ExchangeEnd } from './exchange.js';
import { Exchange } from './exchange.js';

export interface QueuedCall extends PendingCall {
  /** Creates the request just before it is sent. `remainingMs`: what is left of the call's timeout. */
  readonly write: (remainingMs: number) => Dispatcher.DispatchOptions;
  /** Converts the response to an outcome for a dtm branch. If it is absent, the rules of `answers.ts` apply. */
  readonly judge?: (answer: HttpAnswer) => Outcome;
}

/** What all deliveries of a transport have in common. */
export interface DeliveryTerms {
  readonly clock: Clock;
  /** The current time, which is needed to interpret a `Retry-After` date if the response has no `Date` header. */
  readonly wallClockMs: () => number;
  readonly limits: AnswerLimits;
}

export class HttpDelivery extends TimedDelivery<QueuedCall> {
  #dispatched = false;
  #repeated = false;

  /** `done` is called once the call has finished and the connection is free again. */
  constructor(
    queued: QueuedCall,
    private readonly connection: PooledConnection,
    private readonly terms: DeliveryTerms,
    done: () => void,
  ) {
    super(queued, terms.clock, done);
  }

  start(): void {
    this.startTimer(() => this.#timedOut());
    this.#connectAndSend();
  }

  override abandon(code: string, message: string): void {
    if (this.hasEnded) return;
    this.connection.destroy();
    super.abandon(code, message);
  }

  #connectAndSend(): void {
    this.connection.renew(this.terms.clock.monotonicMs());
    if (this.connection.connected) this.#send();
    else this.connection.connect((error) => (error === null ? this.#send() : this.#notConnected(error)));
  }

  #send(): void {
    if (!this.confirmSending()) return;
    this.#dispatched = true;
    this.connection.dispatch(
      this.queued.write(this.remainingMs()),
      new Exchange(maxAnswerBytes(this.queued.call, this.terms.limits), (end) => this.#exchanged(end)),
    );
  }

  #exchanged(end: ExchangeEnd): void {
    if (this.hasEnded) return;
    if (end.kind === 'answered') {
      if (end.connection === 'cut') this.connection.destroy();
      else if (end.connection === 'closing') this.connection.retire();
      const { limits, wallClockMs } = this.terms;
      const { call, judge } = this.queued;
      const outcome =
        judge?.(end.answer) ??
        outcomeOf(end.answer, { op: call.op, isExact: call.isExact, invitation: call.invitation, wallClockMs: wallClockMs(), limits });
      this.finish(this.endWith(outcome));
      return;
    }
    this.connection.destroy();
    if (end.sent || this.#repeated) {
      this.finish(this.endWith(failureOf(end.error)));
      return;
    }
    // No byte was written, because the server had closed the idle connection. Tries once more on a new one.
    this.#repeated = true;
    this.#dispatched = false;
    this.#connectAndSend();
  }

  #notConnected(error: Error): void {
    const denied = 'code' in error && error.code === 'EGRESS_DENIED';
    super.abandon(denied ? 'egress_denied' : 'connect_failed', messageOf(error));
  }

  #timedOut(): void {
    if (this.#dispatched) this.abandon('timeout', `no complete response within ${this.timeoutMs} ms`);
    else this.abandon('connect_failed', `no connection within ${this.timeoutMs} ms`);
  }
}

/** The outcome of a call that failed after it was sent. `reset`: the connection broke, and the participant may have got the request. */
function failureOf(error: Error): Outcome {
  const isBadAnswer =
    error instanceof errors.HTTPParserError ||
    error instanceof errors.HeadersOverflowError ||
    error instanceof errors.ResponseContentLengthMismatchError ||
    error instanceof errors.NotSupportedError;
  if (isBadAnswer) return unknown('bad_answer', `invalid HTTP response: ${messageOf(error)}`);
  if (error instanceof errors.InvalidArgumentError) return unknown('bad_call', messageOf(error));
  return unknown('reset', messageOf(error));
}

/** Returns an error's message. If several connection attempts (IPv4, IPv6) failed, it uses the first, because the aggregate has none. */
function messageOf(error: Error): string {
  if (error.message !== '') return error.message;
  const first: unknown = error instanceof AggregateError ? error.errors[0] : undefined;
  return first instanceof Error ? first.message : error.name;
}
