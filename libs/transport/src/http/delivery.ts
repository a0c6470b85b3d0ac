/**
 * Sends one dequeued branch call over HTTP. It connects if necessary, checks with the engine that the call may still be sent, sends it,
 * collects the response (`Exchange`) and enforces the timeout. It reports the outcome exactly once.
 */

import type { Clock } from '@assent/engine';
import type { Outcome } from '@assent/protocol';
import { type Dispatcher, errors } from 'undici';
import { type PendingCall, TimedDelivery } from '../delivery.js';
import { type Body, readBody, unknown } from '../outcomes.js';
import { type AnswerLimits, maxAnswerBytes } from '../participants.js';
import { type HttpAnswer, outcomeOf } from './answers.js';
import type { PooledConnection } from './connection.js';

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

/**
 * How an HTTP exchange ended. `connection` says whether the connection can be reused (`kept`), will be closed by the server (`closing`), or
 * is still receiving an oversized response (`cut`). `sent` is false only if it is certain that no byte of the request was written, so that
 * the call can safely be resent.
 */
type ExchangeEnd =
  | { readonly kind: 'answered'; readonly answer: HttpAnswer; readonly connection: 'kept' | 'closing' | 'cut' }
  | { readonly kind: 'failed'; readonly error: Error; readonly sent: boolean };

type Headers = Readonly<Record<string, string | string[] | undefined>>;

/** An undici handler that collects the response to one HTTP request, and reports exactly once how the exchange ended. */
export class Exchange implements Dispatcher.DispatchHandler {
  readonly #maxBodyBytes: number;
  readonly #report: (end: ExchangeEnd) => void;
  #sent = false;
  #ended = false;
  #status = 0;
  #headers: Headers = {};
  #chunks: Buffer[] = [];
  #bytes = 0;

  constructor(maxBodyBytes: number, report: (end: ExchangeEnd) => void) {
    this.#maxBodyBytes = maxBodyBytes;
    this.#report = report;
  }

  /** undici calls this immediately before it writes; after a later failure the request may have reached the participant. */
  onRequestStart(): void {
    this.#sent = true;
  }

  onResponseStart(controller: Dispatcher.DispatchController, status: number, headers: Headers): void {
    // Also called for informational responses (such as 103), whose values the final response overwrites.
    this.#status = status;
    this.#headers = headers;
    if (Number(headers['content-length']) > this.#maxBodyBytes) this.#cutOff(controller);
  }

  onResponseData(controller: Dispatcher.DispatchController, chunk: Buffer): void {
    if (this.#ended) return;
    this.#bytes += chunk.length;
    if (this.#bytes > this.#maxBodyBytes) this.#cutOff(controller);
    else this.#chunks.push(chunk);
  }

  onResponseEnd(): void {
    const only = this.#chunks.length === 1 ? this.#chunks[0] : undefined;
    const headers = { encoding: firstValue(this.#headers['content-encoding']), type: firstValue(this.#headers['content-type']) };
    const body = readBody(only ?? Buffer.concat(this.#chunks), headers, this.#maxBodyBytes);
    const connection = firstValue(this.#headers.connection)?.toLowerCase() === 'close' ? 'closing' : 'kept';
    this.#end({ kind: 'answered', answer: this.#answerWith(body), connection });
  }

  onResponseError(_controller: Dispatcher.DispatchController, error: Error): void {
    this.#end({ kind: 'failed', error, sent: this.#sent });
  }

  #cutOff(controller: Dispatcher.DispatchController): void {
    const bytes = Number(this.#headers['content-length']) || undefined;
    this.#end({ kind: 'answered', answer: this.#answerWith({ kind: 'too_large', bytes }), connection: 'cut' });
    controller.abort(new errors.ResponseExceededMaxSizeError());
  }

  #answerWith(body: Body): HttpAnswer {
    const { date, 'retry-after': retryAfter, 'content-type': type } = this.#headers;
    return { status: this.#status, retryAfter: firstValue(retryAfter), date: firstValue(date), type: firstValue(type), body };
  }

  #end(end: ExchangeEnd): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#chunks = [];
    this.#report(end);
  }
}

/** The first value of a header that may occur several times. */
export function firstValue(value: string | string[] | undefined): string | undefined {
  return Array.isArray(value) ? value[0] : value;
}
