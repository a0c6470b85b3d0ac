/** Records the events of sessions and PaymentIntents, and sends them to the shop's endpoint. */
import { createHmac } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { newId } from './api-error.js';

/** https://docs.stripe.com/webhooks/process-undelivered-events: Stripe resends an event for up to three days, at growing intervals. */
const RESENT_FOR_MS = 3 * 86_400_000;
/** Stripe does not publish its intervals. These are short, so that a test need not wait long. */
const FIRST_RESEND_MS = 500;
const LAST_RESEND_MS = 8_000;
const TIMEOUT_MS = 20_000;

export interface StripeEvent {
  readonly id: string;
  readonly object: 'event';
  readonly type: string;
  readonly created: number;
  readonly data: { readonly object: { readonly id: string; readonly object: string } };
}

export class Webhooks {
  readonly events: StripeEvent[] = [];
  readonly secret = newId('whsec');
  /** The beginning of the types of events to which the endpoint subscribes. */
  subscription = 'checkout.session.';
  /** The deliveries go to these URLs in turn, as they would behind a load balancer. */
  endpoints: string[] = [];
  /**
   * https://docs.stripe.com/webhooks: an event can arrive more than once, and events can arrive in any order. This returns the delay of
   * each copy of an event in milliseconds: `[]` loses it, `[0, 0]` doubles it, and unequal delays reorder events.
   */
  delays: (event: StripeEvent) => number[] = () => [0];
  /** The copies that the shop has not acknowledged yet. */
  undelivered = 0;
  private turn = 0;
  private isStopped = false;

  constructor(private readonly nowMs: () => number) {}

  /** `Event.data` holds the object as it was when the event occurred. */
  emit(type: string, object: StripeEvent['data']['object']): void {
    if (!type.startsWith(this.subscription)) return;
    const created = Math.floor(this.nowMs() / 1000);
    const event: StripeEvent = { id: newId('evt'), object: 'event', type, created, data: { object: structuredClone(object) } };
    this.events.push(event);
    for (const delayMs of this.delays(event)) void this.deliver(event, delayMs);
  }

  /** Sends an event once, and returns the response's status, or 0 if there is none. The signature is that which `constructEvent` checks. */
  async send(event: StripeEvent, secret = this.secret): Promise<number> {
    const body = JSON.stringify(event);
    const time = Math.floor(Date.now() / 1000);
    const signature = createHmac('sha256', secret).update(`${time}.${body}`).digest('hex');
    const headers = { 'content-type': 'application/json', 'stripe-signature': `t=${time},v1=${signature}` };
    const url = this.endpoints[this.turn++ % this.endpoints.length] ?? '';
    try {
      const response = await fetch(url, { method: 'POST', headers, body, signal: AbortSignal.timeout(TIMEOUT_MS) });
      await response.text();
      return response.status;
    } catch {
      return 0;
    }
  }

  stop(): void {
    this.isStopped = true;
  }

  private async deliver(event: StripeEvent, delayMs: number): Promise<void> {
    this.undelivered += 1;
    let waitMs = delayMs;
    for (let resends = 0; this.nowMs() < event.created * 1000 + RESENT_FOR_MS; resends += 1) {
      await pause(waitMs, undefined, { ref: false });
      if (this.isStopped) break;
      const status = await this.send(event);
      if (status >= 200 && status < 300) break;
      waitMs = Math.min(FIRST_RESEND_MS * 2 ** resends, LAST_RESEND_MS);
    }
    this.undelivered -= 1;
  }
}
