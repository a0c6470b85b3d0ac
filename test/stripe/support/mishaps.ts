/** Chooses which requests to Stripe's imitation go wrong. `route` is a route's end, such as `/expire` or `GET /v1/refunds`. */
import type { Mishap, StripeImitation } from '../../../examples/payments/src/imitation/stripe/imitation.js';

/** Every request to this route meets the mishap for this long, from the first one on. The returned function tells whether there was one. */
export function failFor(stripe: StripeImitation, forMs: number, route = '', mishap: Mishap = 'down'): () => boolean {
  let untilMs: number | undefined;
  stripe.mishapOf = (request) => {
    if (!request.route.endsWith(route)) return undefined;
    untilMs ??= stripe.nowMs() + forMs;
    return stripe.nowMs() < untilMs ? mishap : undefined;
  };
  return () => untilMs !== undefined;
}

/** The whole API is down for this long, from the first request to this route on. */
export function outage(stripe: StripeImitation, forMs: number, route = ''): void {
  let untilMs: number | undefined;
  stripe.mishapOf = (request) => {
    if (request.route.endsWith(route)) untilMs ??= stripe.nowMs() + forMs;
    return stripe.nowMs() < (untilMs ?? 0) ? 'down' : undefined;
  };
}

/** Hits the first request to this route. The returned function tells whether there was one. */
export function failOnce(stripe: StripeImitation, route: string, mishap: Mishap): () => boolean {
  let hasHit = false;
  stripe.mishapOf = (request) => {
    if (hasHit || !request.route.endsWith(route)) return undefined;
    hasHit = true;
    return mishap;
  };
  return () => hasHit;
}
