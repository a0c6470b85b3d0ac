/**
 * Imitates the four requests of Stripe's API that the guide sends, and its idempotency keys as https://docs.stripe.com/idempotency and
 * https://docs.stripe.com/error-low-level describe them. The official client can only be created for this server.
 */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { resolve } from 'node:path';
import { text } from 'node:stream/consumers';

/** The root does not install the package, so only test/tooling/code-blocks.ts has its types. */
export const Stripe = createRequire(resolve('test/stripe/package.json'))('stripe') as new (secretKey: string, config: object) => object;

type Answer = readonly [status: number, body: object];
type Status = 'requires_capture' | 'succeeded' | 'canceled' | 'refunded';

/** What happens to the next request, after it has taken effect. */
type Mishap = 'response_lost' | 'server_error' | 'still_running';

const failure = (status: number, type: string, more: object = {}): Answer => [status, { error: { type, message: type, ...more } }];
const KEY_IN_USE = failure(409, 'invalid_request_error', { code: 'idempotency_key_in_use' });

export class StripeImitation {
  readonly payments = new Map<string, { status: Status; idempotencyKey: string | null }>();
  /** The path and the status of each request. */
  readonly requests: string[] = [];
  mishap: Mishap | undefined;
  /** The first request with each key. One that is still running ends after it has turned a repeat away. */
  private readonly keys = new Map<string, { request: string; answer: Answer; isRunning: boolean }>();
  private readonly server = createServer((request, response) => void this.serve(request, response));

  /** Returns a client that does not retry by itself, so that each failure reaches the handler. */
  async start(): Promise<object> {
    await once(this.server.listen(0, '127.0.0.1'), 'listening');
    const { port } = this.server.address() as AddressInfo;
    return new Stripe('sk_test_imitation', { host: '127.0.0.1', port, protocol: 'http', maxNetworkRetries: 0, telemetry: false });
  }

  async stop(): Promise<void> {
    this.server.closeAllConnections();
    await once(this.server.close(), 'close');
  }

  reset(): void {
    this.payments.clear();
    this.requests.length = 0;
    this.mishap = undefined;
  }

  private async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { url = '', headers } = request;
    const body = await text(request);
    const { mishap } = this;
    this.mishap = undefined;
    const [status, json] = this.answer(url, body, headers['idempotency-key']?.toString(), mishap);
    this.requests.push(`${url} ${status}`);
    // The client would repeat a request whose connection is reset, whatever its settings.
    if (mishap === 'response_lost' || mishap === 'still_running') response.writeHead(504).end('A gateway has timed out');
    else response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(json));
  }

  private answer(path: string, body: string, key: string | undefined, mishap: Mishap | undefined): Answer {
    const form = new URLSearchParams(body);
    // Stripe saves no answer for a request that fails its validation.
    if (form.get('payment_method') === 'pm_unknown') return failure(400, 'invalid_request_error', { param: 'payment_method' });
    const request = `${path}?${body}`;
    const first = key === undefined ? undefined : this.keys.get(key);
    if (first !== undefined) {
      if (first.request !== request) return failure(400, 'idempotency_error');
      const { isRunning } = first;
      first.isRunning = false;
      return isRunning ? KEY_IN_USE : first.answer;
    }

    const result = this.execute(path, form);
    const answer = mishap === 'server_error' ? failure(500, 'api_error') : result;
    if (key !== undefined) this.keys.set(key, { request, answer, isRunning: mishap === 'still_running' });
    return answer;
  }

  private execute(path: string, form: URLSearchParams): Answer {
    if (path === '/v1/payment_intents') return this.create(form);
    if (path === '/v1/refunds') return this.change(form.get('payment_intent') ?? '', 'succeeded', 'refunded');
    const [, id = '', verb] = /^\/v1\/payment_intents\/(\w+)\/(capture|cancel)$/.exec(path) ?? [];
    return this.change(id, 'requires_capture', verb === 'capture' ? 'succeeded' : 'canceled');
  }

  private create(form: URLSearchParams): Answer {
    if (form.get('confirm') !== 'true' || !(Number(form.get('amount')) > 0)) return failure(400, 'invalid_request_error');
    if (form.get('payment_method') === 'pm_declined') return failure(402, 'card_error', { code: 'card_declined' });
    const id = `pi_${this.keys.size}`;
    const status = form.get('capture_method') === 'manual' ? 'requires_capture' : 'succeeded';
    this.payments.set(id, { status, idempotencyKey: form.get('metadata[idempotencyKey]') });
    return [200, { id, status }];
  }

  private change(id: string, from: Status, to: Status): Answer {
    const payment = this.payments.get(id);
    if (payment?.status !== from) return failure(400, 'invalid_request_error', { code: 'payment_intent_unexpected_state' });
    payment.status = to;
    return [200, { id, status: to }];
  }
}
