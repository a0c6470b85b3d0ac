/**
 * Sends one dequeued branch call over HTTP. It connects if necessary, checks with the engine that the call may still be sent, sends it
 * and enforces the timeout. It reports the outcome exactly once.
 */

import type { BranchCall, Clock } from '@assent/engine';
import type { Outcome } from '@assent/protocol';
import { type Dispatcher, errors } from 'undici';
import { type PendingCall, TimedDelivery, withOffer } from '../delivery.js';
import { unknown } from '../outcomes.js';
import { type AnswerLimits, maxAnswerBytes } from '../participants.js';
import { type HttpAnswer, outcomeOf } from './answers.js';
import type { BatchPolicy } from './batch-policy.js';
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
  /** Learns from each response. It is absent if the server can never receive batches. */
  readonly policy?: BatchPolicy;
}

export class HttpDelivery<Terms extends DeliveryTerms = DeliveryTerms> extends TimedDelivery<QueuedCall> {
  protected isDispatched = false;
  #repeated = false;

  /** `done` is called once the call has finished and the connection is free again. */
  constructor(
    queued: QueuedCall,
    private readonly connection: PooledConnection,
    protected readonly terms: Terms,
    done: () => void,
  ) {
    super(queued, terms.clock, done);
  }

  start(): void {
    this.startTimer(() => this.timedOut());
    this.connectAndSend();
  }

  override abandon(code: string, message: string): void {
    if (this.hasEnded) return;
    this.connection.destroy();
    super.abandon(code, message);
  }

  protected connectAndSend(): void {
    this.connection.renew(this.terms.clock.monotonicMs());
    if (this.connection.connected) this.#send();
    else this.connection.connect((error) => (error === null ? this.#send() : this.#notConnected(error)));
  }

  protected outcomeOf(answer: HttpAnswer, invitation: BranchCall['invitation']): Outcome {
    const { limits, wallClockMs } = this.terms;
    const { op, isExact } = this.queued.call;
    return outcomeOf(answer, { op, isExact, invitation, wallClockMs: wallClockMs(), limits });
  }

  /** A request of its own carries only the invitation of an inline step, which is part of its payload. */
  get #invitation(): BranchCall['invitation'] {
    const { op, invitation } = this.queued.call;
    return op === 'run' ? invitation : undefined;
  }

  #send(): void {
    if (!this.confirmSending()) return;
    this.isDispatched = true;
    this.connection.dispatch(
      this.queued.write(this.remainingMs()),
      new Exchange(maxAnswerBytes({ op: this.queued.call.op, invitation: this.#invitation }, this.terms.limits), (end) =>
        this.#exchanged(end),
      ),
    );
  }

  #exchanged(end: ExchangeEnd): void {
    if (this.hasEnded) return;
    if (end.kind === 'answered') {
      if (end.connection === 'cut') this.connection.destroy();
      else if (end.connection === 'closing') this.connection.retire();
      const { call, judge } = this.queued;
      const ended = this.endWith(judge?.(end.answer) ?? this.outcomeOf(end.answer, this.#invitation));
      this.terms.policy?.answered(call, end.answer, ended.durationMs);
      this.finish(end.answer.offersChecks ? withOffer(ended) : ended);
      return;
    }
    this.connection.destroy();
    if (end.sent || this.#repeated) {
      this.finish(this.endWith(failureOf(end.error, this.connection.explain(end.error))));
      return;
    }
    // No byte was written, because the server had closed the idle connection. Tries once more on a new one.
    this.#repeated = true;
    this.isDispatched = false;
    this.connectAndSend();
  }

  #notConnected(error: Error): void {
    const denied = 'code' in error && error.code === 'EGRESS_DENIED';
    super.abandon(denied ? 'egress_denied' : 'connect_failed', this.connection.explain(error) ?? messageOf(error));
  }

  protected timedOut(): void {
    if (this.isDispatched && !this.hasEnded) this.terms.policy?.took(this.queued.call, this.timeoutMs);
    if (this.isDispatched) this.abandon('timeout', `no complete response within ${this.timeoutMs} ms`);
    else this.abandon('connect_failed', `no connection within ${this.timeoutMs} ms`);
  }
}

/** The outcome of a call that failed after it was sent. `reset`: the connection broke, and the participant may have got the request. */
export function failureOf(error: Error, explanation?: string): Outcome & { readonly kind: 'unknown' } {
  const isBadAnswer =
    error instanceof errors.HTTPParserError ||
    error instanceof errors.HeadersOverflowError ||
    error instanceof errors.ResponseContentLengthMismatchError ||
    error instanceof errors.NotSupportedError;
  if (isBadAnswer) return unknown('bad_answer', `invalid HTTP response: ${messageOf(error)}`);
  if (error instanceof errors.InvalidArgumentError) return unknown('bad_call', messageOf(error));
  return unknown('reset', explanation ?? messageOf(error));
}

/** Returns an error's message. If several connection attempts (IPv4, IPv6) failed, it uses the first, because the aggregate has none. */
function messageOf(error: Error): string {
  if (error.message !== '') return error.message;
  const first: unknown = error instanceof AggregateError ? error.errors[0] : undefined;
  return first instanceof Error ? first.message : error.name;
}
