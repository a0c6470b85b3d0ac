/** An imitation of PayPal's API, as a replacement for `fetch`. A test steers its failures and its clock, and reads its books. */
import { Orders, Refusal } from './orders.js';

/** `captures.refund`: PayPal stores the `PayPal-Request-Id` of a refund for 45 days. */
const KEY_LIFETIME_MS = 45 * 86_400_000;
const TOKEN_SECONDS = 32_400;
const LATE_BY_MS = 3_600_000;
const ID = /(?<=\/)[0-9A-F]{17}/;

/** The request has no effect, loses its response, or takes effect an hour after it has failed. */
export type Mishap = 'down' | 'response_lost' | 'late';

export class PayPalImitation {
  nowMs = (): number => Date.now();
  /** `route` is the method and the path without its id, such as `POST /v2/checkout/orders/:id/capture`. */
  mishapOf: (route: string) => Mishap | undefined = () => undefined;
  readonly orders = new Orders(() => this.nowMs());
  private readonly tokens = new Map<string, { account: string; untilMs: number }>();
  private readonly keys = new Map<string, { result: object; untilMs: number }>();
  private readonly late: { atMs: number; execute: () => Response }[] = [];

  readonly fetch: typeof fetch = async (url, options) => {
    const request = new Request(url, options);
    const { pathname } = new URL(request.url);
    const route = `${request.method} ${pathname.replace(ID, ':id')}`;
    const body = await request.text();
    const execute = () => this.answer(route, ID.exec(pathname)?.[0] ?? '', request.headers, body);
    const mishap = this.mishapOf(route);
    this.catchUp();
    if (mishap === undefined) return execute();
    if (mishap === 'response_lost') execute();
    if (mishap === 'late') this.late.push({ atMs: this.nowMs() + LATE_BY_MS, execute });
    return new Response('The service is unavailable.', { status: 503 });
  };

  kept(): number {
    this.catchUp();
    return this.orders.kept();
  }

  private catchUp(): void {
    while (this.late[0] !== undefined && this.late[0].atMs <= this.nowMs()) this.late.shift()!.execute();
  }

  private answer(route: string, id: string, headers: Headers, body: string): Response {
    const credential = headers.get('authorization')?.split(' ')[1] ?? '';
    if (route === 'POST /v1/oauth2/token') return Response.json(this.newToken(atob(credential).split(':')[0]!));
    const { account = '', untilMs = 0 } = this.tokens.get(credential) ?? {};
    if (this.nowMs() >= untilMs) return Response.json({ error: 'invalid_token' }, { status: 401 });
    try {
      return Response.json(this.once(headers.get('paypal-request-id'), () => this.execute(route, account, id, body)));
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      return Response.json({ details: [{ issue: error.issue }] }, { status: error.status });
    }
  }

  private execute(route: string, account: string, id: string, body: string): object {
    if (route === 'POST /v2/checkout/orders') return this.orders.create(account, JSON.parse(body).purchase_units);
    if (route === 'GET /v2/checkout/orders/:id') return this.orders.find(account, id);
    if (route === 'POST /v2/checkout/orders/:id/capture') return this.orders.capture(account, id);
    if (route === 'POST /v2/payments/captures/:id/refund') return this.orders.refund(account, id, JSON.parse(body));
    throw new Refusal(404, `The imitation lacks ${route}.`);
  }

  /** https://developer.paypal.com/reference/guidelines/idempotency: a known key gets the latest status of its first request. */
  private once(key: string | null, execute: () => object): object {
    const first = this.keys.get(key ?? '');
    if (first !== undefined && this.nowMs() < first.untilMs) return first.result;
    const result = execute();
    if (key !== null) this.keys.set(key, { result, untilMs: this.nowMs() + KEY_LIFETIME_MS });
    return result;
  }

  /** The client id stands for the account. */
  private newToken(account: string): object {
    const token = `token-${this.tokens.size + 1}`;
    this.tokens.set(token, { account, untilMs: this.nowMs() + TOKEN_SECONDS * 1_000 });
    return { access_token: token, expires_in: TOKEN_SECONDS };
  }
}
