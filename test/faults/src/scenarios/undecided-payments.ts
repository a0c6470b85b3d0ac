/** A provider takes the money and answers 503. A customer who then got a 409 would take it for a decline, and pay again with another card. */
import { type Order, orderOf, type PaymentStack, withPaymentStack } from '../external/index.js';
import { type Findings, unmeasured } from '../findings.js';
import { forEachIndex } from '../load/index.js';
import { type Scenario, whyNoServer } from './scenario.js';

const ORDERS = 1_000;
const IN_FLIGHT = 64;
const ANSWER_WITHIN_MS = 120_000;
/** A run in which the provider is hardly reached would prove nothing. */
const MIN_CHARGED_SHARE = 0.5;
const MAX_VIOLATIONS = 10;

async function buy({ order: service }: PaymentStack, order: Order) {
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(order) };
  const response = await fetch(`${service.baseUrl}/orders`, { ...request, signal: AbortSignal.timeout(ANSWER_WITHIN_MS) });
  const { code = 'none' } = (await response.json()) as { readonly code?: string };
  return { id: order.id, status: response.status, code };
}

async function runIn(stack: PaymentStack, scale: number): Promise<Findings> {
  const orders = Math.max(IN_FLIGHT, Math.round(ORDERS * scale));
  const answers: Awaited<ReturnType<typeof buy>>[] = [];
  stack.provider.isFailing = true;
  const startedAtMs = performance.now();
  await forEachIndex(orders, IN_FLIGHT, async (index) => {
    answers.push(await buy(stack, { ...orderOf(index), isDeclined: false, delayMs: 20, losesAnswerOf: null }));
  });
  const seconds = Math.round((performance.now() - startedAtMs) / 1_000);

  const paymentsOf = (id: string) => stack.provider.accountOf(id).payments.size;
  const charged = answers.filter(({ id }) => paymentsOf(id) > 0).length;
  const violations = [
    ...answers.filter(({ status }) => status !== 503).map(({ id, status, code }) => `${id} was answered with ${status} ${code}`),
    ...answers.filter(({ id }) => paymentsOf(id) > 1).map(({ id }) => `${id} was charged twice`),
    ...(charged >= orders * MIN_CHARGED_SHARE ? [] : [`Only ${charged} of ${orders} orders have reached the provider`]),
  ].slice(0, MAX_VIOLATIONS);
  const refusals: Record<string, number> = {};
  for (const { code } of answers) refusals[code] = (refusals[code] ?? 0) + 1;
  return {
    // Each charge waits for an operator, because the branch is not idempotent.
    audit: { violations, committed: 0, aborted: orders - charged, parked: charged, convergedAfterMs: 0 },
    figures: { ...unmeasured, orders, underFault: orders, seconds, harms: { 'charges answered with 503': charged }, repeats: 0, refusals },
  };
}

export const undecidedPayments: Scenario = {
  name: 'external-undecided',
  title: 'A provider takes the money and answers 503 with 64 orders in flight, and no customer gets a 409',
  unable: whyNoServer,
  run: (scale) => withPaymentStack({ isIdempotent: false, program: 'checkout' }, (stack) => runIn(stack, scale)),
};
