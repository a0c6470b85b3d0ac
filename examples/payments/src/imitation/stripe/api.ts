/** The routes of Stripe's API that the shop uses, and their idempotency keys (https://docs.stripe.com/api/idempotent_requests). */
import { ApiError } from './api-error.js';
import { listIn } from './form.js';
import type { Payments } from './payments.js';
import type { Refunds } from './refunds.js';
import type { Sessions } from './sessions.js';

/** Stripe may forget a key after 24 hours, and then executes its request again. */
const KEY_LIFETIME_MS = 86_400_000;
const SERVER_ERROR = new ApiError(500, 'An unknown error occurred.', { type: 'api_error' });
const OTHER_PARAMETERS = new ApiError(400, 'This key was used with other parameters.', { type: 'idempotency_error' });

export interface ApiRequest {
  /** The method and the path without its id, such as `POST /v1/payment_intents/:id/confirm`. */
  readonly route: string;
  readonly id: string;
  readonly form: URLSearchParams;
  readonly idempotencyKey: string | undefined;
  readonly origin: string;
}

export interface Answer {
  readonly status: number;
  readonly json: string;
}

/** Stripe fails before or after the request has taken effect. */
export type ServerError = 'error' | 'error_after_effect';

const answerOf = ({ status, body }: ApiError): Answer => ({ status, json: JSON.stringify(body) });

export class Api {
  private readonly keys = new Map<string, { request: string; answer: Answer; atMs: number }>();
  private readonly routes: Record<string, (request: ApiRequest) => object>;

  constructor(
    private readonly nowMs: () => number,
    payments: Payments,
    sessions: Sessions,
    refunds: Refunds,
  ) {
    this.routes = {
      'POST /v1/checkout/sessions': ({ form, origin }) => sessions.create(form, origin),
      'GET /v1/checkout/sessions/:id': ({ id, form }) => sessions.expanded(id, listIn(form, 'expand')),
      'POST /v1/checkout/sessions/:id/expire': ({ id }) => sessions.expire(id),
      'POST /v1/payment_intents': ({ form }) => payments.create(form),
      'GET /v1/payment_intents/:id': ({ id }) => payments.retrieve(id),
      'POST /v1/payment_intents/:id/confirm': ({ id, form }) => payments.confirm(id, form),
      'POST /v1/payment_intents/:id/capture': ({ id }) => payments.capture(id),
      'POST /v1/payment_intents/:id/cancel': ({ id }) => payments.cancel(id),
      'POST /v1/refunds': ({ form }) => refunds.create(form),
      'GET /v1/refunds': ({ form }) => refunds.list(form),
      'POST /v1/customers': () => payments.createCustomer(),
      'POST /v1/payment_methods/:id/attach': ({ id, form }) => payments.attach(id, form.get('customer') ?? ''),
    };
  }

  /** A known key gets its first answer again, even a 500, and is refused with other parameters. */
  answer(request: ApiRequest, failure?: ServerError): Answer {
    const { route, id, form, idempotencyKey } = request;
    const text = `${route} ${id} ${form.toString()}`;
    const first = this.keys.get(idempotencyKey ?? '');
    if (first !== undefined && this.nowMs() < first.atMs + KEY_LIFETIME_MS) {
      return first.request === text ? first.answer : answerOf(OTHER_PARAMETERS);
    }

    const result = failure === 'error' ? SERVER_ERROR : this.execute(request);
    const outcome = failure === undefined ? result : SERVER_ERROR;
    const answer = outcome instanceof ApiError ? answerOf(outcome) : { status: 200, json: JSON.stringify(outcome) };
    // Stripe stores nothing for a request whose parameters fail their validation.
    const isInvalid = outcome instanceof ApiError && outcome.concernsParameter;
    if (idempotencyKey !== undefined && !isInvalid) this.keys.set(idempotencyKey, { request: text, answer, atMs: this.nowMs() });
    return answer;
  }

  /** Keeps a test from waiting a day for that. */
  forgetKeys(): void {
    this.keys.clear();
  }

  private execute(request: ApiRequest): object {
    const handler = this.routes[request.route];
    if (handler === undefined) return new ApiError(404, `The imitation lacks ${request.route}.`, { type: 'invalid_request_error' });
    try {
      return handler(request);
    } catch (error) {
      if (error instanceof ApiError) return error;
      throw error;
    }
  }
}
