/**
 * The coordinator's occasional HTTP requests other than branch calls: alert webhooks and document fetches. Each request uses its own
 * connection, follows no redirects, and is subject to the egress policy.
 */

import type { LookupFunction, Socket } from 'node:net';
import { checkOptions, MAX_TIMER_MS, wholeNumberFrom } from '@assent/protocol';
import { Client, type Dispatcher } from 'undici';
import { EgressDeniedError, type EgressPolicy, type EgressProblem } from './egress.js';
import { readRetryAfter } from './http/answers.js';
import { openConnection, targetOf } from './http/connection.js';
import { firstValue } from './http/exchange.js';
import { Signer } from './signing.js';

/** The bounds for a webhook receiver's `Retry-After`. A longer wait would delay an alert for too long. */
const pauses = { minRetryAfterMs: 1_000, maxRetryAfterMs: 900_000 } as const;

interface WebhookSenderOptions {
  readonly egress: EgressPolicy;
  /** The timeout for sending a webhook, including the time to connect. */
  readonly timeoutMs: number;
  readonly monotonicMs: () => number;
  readonly wallClockMs: () => number;
}

export interface Webhook {
  readonly url: string;
  /** Signs the webhook (`whsec_...`). */
  readonly key: string;
  /** The message id, which stays the same across retries so that receivers can detect duplicates. */
  readonly id: string;
  readonly body: string;
}

/**
 * The result of sending a webhook. `answered`: the receiver responded, and accepted the webhook if `status` is 2xx. `retryAfterMs` is its
 * `Retry-After`, capped at 15 minutes. `failed`: there was no response, or nothing was sent.
 */
export type WebhookEnd =
  | { readonly kind: 'answered'; readonly status: number; readonly retryAfterMs?: number; readonly durationMs: number }
  | {
      readonly kind: 'failed';
      readonly code: 'egress_denied' | 'connect_failed' | 'timeout' | 'broken';
      readonly detail: string;
      readonly durationMs: number;
    };

/**
 * Sends the coordinator's alerts to the webhooks that operators have configured, signed as Standard Webhooks, with a time limit for each.
 */
export class WebhookSender {
  /** Throws `OptionError` for an invalid timeout. */
  constructor(private readonly options: WebhookSenderOptions) {
    checkOptions('WebhookSender', options, { timeoutMs: wholeNumberFrom(1, MAX_TIMER_MS) });
  }

  /** Why a webhook may not be sent to this URL, or `null`. Opens no socket and resolves no name. */
  checkUrl(url: string): EgressProblem | null {
    return this.options.egress.checkUrl(url);
  }

  /** Signs and sends one webhook. It never throws, and reports failures in its result instead. */
  async send(webhook: Webhook): Promise<WebhookEnd> {
    const { monotonicMs } = this.options;
    const startedMs = monotonicMs();
    const took = () => Math.round(monotonicMs() - startedMs);
    const problem = this.checkUrl(webhook.url);
    if (problem !== null) return { kind: 'failed', code: 'egress_denied', detail: problem.detail, durationMs: took() };
    const deadline = new AbortController();
    const timer = setTimeout(() => deadline.abort(), this.options.timeoutMs);
    const url = new URL(webhook.url);
    const client = singleUseClient({ url, lookup: this.options.egress.lookup, signal: deadline.signal });
    try {
      const { statusCode, headers, body } = await client.request({ ...this.requestFor(webhook, url), signal: deadline.signal });
      // The body is ignored; only the status counts.
      body.on('error', () => undefined).destroy();
      const retryAfterMs = readRetryAfter(firstValue(headers['retry-after']), firstValue(headers.date), this.options.wallClockMs(), pauses);
      return { kind: 'answered', status: statusCode, ...(retryAfterMs !== undefined && { retryAfterMs }), durationMs: took() };
    } catch (error) {
      return { kind: 'failed', ...failureIn(error, deadline.signal.aborted), durationMs: took() };
    } finally {
      clearTimeout(timer);
      await client.destroy();
    }
  }

  private requestFor({ key, id, body }: Webhook, url: URL): Dispatcher.RequestOptions {
    const bytes = Buffer.from(body);
    const timestamp = Math.floor(this.options.wallClockMs() / 1_000);
    return {
      method: 'POST',
      path: url.pathname + url.search,
      headers: {
        'content-type': 'application/json',
        'webhook-id': id,
        'webhook-timestamp': String(timestamp),
        'webhook-signature': new Signer(key).sign(id, timestamp, bytes),
      },
      body: bytes,
    };
  }
}

type Failure = Pick<Extract<WebhookEnd, { kind: 'failed' }>, 'code' | 'detail'>;

function failureIn(error: unknown, hasTimedOut: boolean): Failure {
  const { message, cause } = error as Error;
  if (cause instanceof EgressDeniedError) return { code: 'egress_denied', detail: cause.message };
  if (hasTimedOut) return { code: 'timeout', detail: 'The request timed out.' };
  return error instanceof ConnectError ? { code: 'connect_failed', detail: message } : { code: 'broken', detail: message };
}

interface DocumentAnswer {
  readonly status: number;
  readonly text: string;
}

/** The maximum size of a fetched document. Larger documents cause an error. */
const MAX_BODY_BYTES = 1_048_576;

/** Reads documents that the configuration names by URL, such as the signing keys of an identity provider. */
export class DocumentReader {
  /** `egress` must allow the origins of the documents. */
  constructor(private readonly egress: EgressPolicy) {}

  /** Fetches a document, and returns the response whatever its status. Throws `EgressDeniedError` for a denied URL, and network errors. */
  async read(documentUrl: string, headers: Readonly<Record<string, string>>, signal: AbortSignal): Promise<DocumentAnswer> {
    const problem = this.egress.checkUrl(documentUrl);
    if (problem !== null) throw new EgressDeniedError(problem.detail);
    const url = new URL(documentUrl);
    const client = singleUseClient({ url, lookup: this.egress.lookup, signal, maxBodyBytes: MAX_BODY_BYTES });
    try {
      const { statusCode, body } = await client.request({ method: 'GET', path: url.pathname + url.search, headers, signal });
      return { status: statusCode, text: await body.text() };
    } finally {
      await client.destroy();
    }
  }
}

const MAX_HEADER_BYTES = 16_384;

/** No connection could be opened; `cause` has the reason, such as an `EgressDeniedError`. */
class ConnectError extends Error {
  override readonly name = 'ConnectError';
}

interface SingleUseClientOptions {
  /** A URL that the egress policy has permitted. */
  readonly url: URL;
  /** The lookup function of the egress policy. */
  readonly lookup: LookupFunction;
  /** Cancels the connection attempt when it is aborted. */
  readonly signal: AbortSignal;
  /** Default: unlimited, for callers that do not read the body. */
  readonly maxBodyBytes?: number;
}

/**
 * An HTTP client for one request, which connects only to addresses that the egress policy permits. The caller must destroy it afterwards.
 */
function singleUseClient({ url, lookup, signal, maxBodyBytes = -1 }: SingleUseClientOptions): Client {
  return new Client(url.origin, {
    maxHeaderSize: MAX_HEADER_BYTES,
    maxResponseSize: maxBodyBytes,
    connect: (_options, callback) => {
      const socket: Socket = openConnection(targetOf(url), lookup, (error) => {
        if (error === null) callback(null, socket);
        else callback(new ConnectError(error.message, { cause: error }), null);
      });
      signal.addEventListener('abort', () => socket.destroy(), { once: true });
    },
  });
}
