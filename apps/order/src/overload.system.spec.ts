/** The order service with more orders than it admits. */
import { createSqliteDatabase } from 'assent/testing';
import { aProblem, aTransaction, type ScriptedCoordinator } from '../../../test/support/coordinator/scripted-coordinator.js';
import { itInMatrix } from '../../../test/support/databases.js';
import { until } from '../../../test/support/until.js';
import { RunningOrders } from '../test/support/running-orders.js';
import { MAX_IN_PROGRESS } from './orders/admission.js';
import type { OrderView } from './orders/order.controller.js';

describe('the order service', () => {
  let orders: RunningOrders;
  let coordinator: ScriptedCoordinator;

  async function start(waitMs: number): Promise<void> {
    orders = new RunningOrders(createSqliteDatabase, () => ({ waitMs }));
    coordinator = orders.coordinator;
    await orders.prepare();
  }

  // The coordinator first, because the service waits for the requests that it holds.
  afterEach(async () => {
    await coordinator.stop();
    await orders.end();
  });

  async function place(key: string) {
    const headers = { 'content-type': 'application/json', 'idempotency-key': key };
    const body = JSON.stringify({ mode: 'saga', account: 'ann', lines: [{ sku: 'tea', quantity: 1 }] });
    const answer = await fetch(`${orders.baseUrl}/orders`, { method: 'POST', headers, body });
    return { status: answer.status, retryAfter: answer.headers.get('retry-after'), body: (await answer.json()) as object };
  }
  const placeMany = (count: number) => Promise.all(Array.from({ length: count }, (_, index) => place(`many-${index}`)));
  const read = async (path: string) => (await fetch(`${orders.baseUrl}${path}`)).text();

  it('turns a new order away before it is stored when it is overloaded, but still returns stored orders', async () => {
    await start(60_000);
    coordinator.willAnswer({ status: 200, body: aTransaction('committed') });
    const early = await place('early');
    coordinator.willAnswerFromNowOn('silence');
    placeMany(MAX_IN_PROGRESS).catch(() => undefined);
    const begun = () => new Set(coordinator.asked.map(({ body }) => body?.gid)).size;
    await until('all orders wait for the coordinator', () => Promise.resolve(begun() > MAX_IN_PROGRESS));
    coordinator.willAnswerFromNowOn(aProblem(404, 'not_found'));
    expect(await place('late')).toMatchObject({ status: 503, retryAfter: '1', body: { code: 'overloaded' } });
    expect(await place('early')).toEqual(early);
    expect(JSON.parse(await read('/orders?limit=500')) as OrderView[]).toHaveLength(MAX_IN_PROGRESS + 1);
    expect(await read('/metrics')).toContain('shop_orders_shed_total{service="order"} 1\n');
  });

  async function expectAllAccepted(outage: 'reset' | 'silence'): Promise<void> {
    // The wait is also the time limit for storing these orders, which a busy machine can exceed at its minimum of five seconds.
    await start(30_000);
    coordinator.willAnswerFromNowOn(outage);
    const answers = await placeMany(MAX_IN_PROGRESS + 20);
    expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([202]));
  }

  it('accepts any number of orders while the coordinator is down (silence)', () => expectAllAccepted('silence'));
  itInMatrix('accepts any number of orders while the coordinator is down (reset)', () => expectAllAccepted('reset'));
});
