import { createSqliteDatabase, type TemporaryDatabase } from 'assent/testing';
import { DataSource } from 'typeorm';
import { aProblem, aTransaction, type Scripted } from '../../../test/support/coordinator/scripted-coordinator.js';
import { describeOn, inMatrix, mariadb, mysqlServer } from '../../../test/support/databases.js';
import { until } from '../../../test/support/until.js';
import { runningOrders } from '../test/support/running-orders.js';
import { BegunTransactions } from './order-transactions.js';
import type { OrderView } from './orders/order.controller.js';

const committing: Scripted = { status: 200, body: aTransaction('committing') };
const undecided: Scripted = { status: 202, body: aTransaction('active') };
const refused: Scripted = {
  status: 200,
  body: aTransaction('aborting', {
    decision: {
      kind: 'abort',
      at: '2026-11-22T08:00:00.041Z',
      reason: { branch: 'payment.freeze', code: 'INSUFFICIENT_FUNDS', message: 'balance 12.00, requested 40.00' },
    },
  }),
};

function theOrderService(openDatabase: () => Promise<TemporaryDatabase>): void {
  const orders = runningOrders(openDatabase, () => ({ waitMs: 100 }));
  const { coordinator } = orders;

  const anOrder = { mode: 'tcc', account: 'ann', lines: [{ sku: 'tea', quantity: 2 }] };

  const place = async (key: string | null, order: object = anOrder) => {
    const headers = { 'content-type': 'application/json', ...(key !== null && { 'idempotency-key': key }) };
    const answer = await fetch(`${orders.baseUrl}/orders`, { method: 'POST', headers, body: JSON.stringify(order) });
    return { status: answer.status, location: answer.headers.get('location'), body: (await answer.json()) as Record<string, unknown> };
  };

  const read = async <T>(path: string) => (await (await fetch(`${orders.baseUrl}${path}`)).json()) as T;

  it('confirms an order when its transaction is decided to commit', async () => {
    coordinator.willAnswer(committing);
    const { status, location, body } = await place('k1');
    expect(status).toBe(201);
    expect(body).toMatchObject({ mode: 'tcc', status: 'confirmed', account: 'ann', amount: 1_200, lines: anOrder.lines, refusal: null });
    expect(await read(location ?? '')).toEqual(body);
    expect(coordinator.asked[0]?.body).toMatchObject({
      gid: body.gid,
      key: body.id,
      tags: ['customer:ann', `order:${String(body.id)}`],
      pattern: 'tcc',
      wait: 'decided',
      branches: [
        { contract: 'inventory.reserve', payload: { lines: anOrder.lines } },
        { contract: 'payment.freeze', payload: { account: 'ann', amount: 1_200 } },
      ],
    });
  });

  it('needs five statements for an order, and tells the outbox later that its transaction has begun', async () => {
    const statements: string[] = [];
    const logged = jest.spyOn(orders.app.get(DataSource).logger, 'logQuery').mockImplementation((sql) => {
      const [, verb, table] = /^(\w+).*?\b(customer_order|product|outbox_message)\b/s.exec(sql) ?? [];
      // The relay of the outbox reads from time to time.
      if (table !== undefined && !(verb === 'SELECT' && table === 'outbox_message')) statements.push(`${verb} ${table}`);
    });
    const marked = jest.spyOn(orders.app.get(BegunTransactions), 'mark').mockResolvedValue();
    coordinator.willAnswer(committing);
    expect((await place('k1')).status).toBe(201);
    const ofOrder = ['SELECT customer_order', 'SELECT product', 'INSERT customer_order', 'INSERT outbox_message', 'UPDATE customer_order'];
    expect(statements).toEqual(ofOrder);
    marked.mockRestore();
    logged.mockRestore();
    const waiting = async () => (await read<{ messages: unknown[] }>('/assent/outbox?state=waiting')).messages;
    await until('the outbox is told', async () => (await waiting()).length === 0);
    expect(coordinator.asked).toHaveLength(1);
  });

  it('runs an order as a saga on request', async () => {
    coordinator.willAnswer({ status: 200, body: aTransaction('committed', { pattern: 'saga' }) });
    expect((await place('k1', { ...anOrder, mode: 'saga' })).status).toBe(201);
    expect(coordinator.asked[0]?.body).toMatchObject({
      pattern: 'saga',
      branches: [{ contract: 'inventory.deduct' }, { contract: 'payment.charge' }],
    });
  });

  it('refuses orders by message in production, and stores none', async () => {
    expect(await place('k1', { ...anOrder, mode: 'message' })).toMatchObject({ status: 422, body: { code: 'message_needs_development' } });
    expect(await read('/orders')).toEqual([]);
  });

  it('stores the reason of a refusal', async () => {
    coordinator.willAnswer(refused);
    const refusal = { code: 'INSUFFICIENT_FUNDS', message: 'balance 12.00, requested 40.00' };
    const first = await place('k1');
    expect(first).toMatchObject({
      status: 409,
      body: { code: 'INSUFFICIENT_FUNDS', detail: 'balance 12.00, requested 40.00', order: { status: 'refused', refusal } },
    });
    expect(await place('k1')).toEqual(first);
    expect(coordinator.asked).toHaveLength(1);
  });

  it('places one order per key, however often it is sent', async () => {
    coordinator.willAnswer(committing, committing, committing);
    const answers = await Promise.all([place('k1'), place('k1'), place('k1')]);
    expect(new Set(answers.map(({ body }) => body.id)).size).toBe(1);
    expect(new Set(coordinator.asked.map(({ body }) => body?.gid)).size).toBe(1);
    expect(await read<OrderView[]>('/orders')).toHaveLength(1);
  });

  it('refuses a different order with the same key', async () => {
    coordinator.willAnswer(committing);
    await place('k1');
    const other = { ...anOrder, lines: [{ sku: 'tea', quantity: 3 }] };
    expect(await place('k1', other)).toMatchObject({ status: 422, body: { code: 'idempotency_key_reused' } });
  });

  it('treats keys as case-sensitive', async () => {
    coordinator.willAnswer(committing, committing);
    const [lower, upper] = [await place('key'), await place('KEY')];
    expect(lower.body.id).not.toBe(upper.body.id);
  });

  it('accepts an order that is not decided in time, and finds its outcome later', async () => {
    await orders.stop();
    await orders.start({ readOutcomesMs: 100 });
    coordinator.willAnswerFromNowOn(undecided);
    const { status, body } = await place('k1');
    expect([status, body.status]).toEqual([202, 'placed']);
    coordinator.willAnswerFromNowOn(committing);
    await until('the order is confirmed', async () => (await read<OrderView>(`/orders/${String(body.id)}`)).status === 'confirmed');
    expect(new Set(coordinator.asked.filter((asked) => asked.body !== null).map((asked) => asked.body?.gid))).toEqual(new Set([body.gid]));
  });

  it('accepts an order while the coordinator is unavailable', async () => {
    coordinator.willAnswer({ status: 503, body: { code: 'draining' }, headers: { 'retry-after': '60' } });
    const { status, body } = await place('k1');
    expect([status, body.status]).toEqual([202, 'placed']);
    coordinator.willAnswer(committing);
    expect(await place('k1')).toMatchObject({ status: 201, body: { id: body.id, gid: body.gid, status: 'confirmed' } });
  });

  it('reads the outcome of unfinished orders after a restart', async () => {
    coordinator.willAnswerFromNowOn(undecided);
    const { body } = await place('k1');
    await orders.stop();
    const askedBefore = coordinator.asked.length;
    coordinator.willAnswerFromNowOn(refused);
    await orders.start();
    await until('the order is refused', async () => (await read<OrderView>(`/orders/${String(body.id)}`)).status === 'refused');
    expect(coordinator.asked.slice(askedBefore).map(({ method, path }) => `${method} ${path}`)).toContain(
      `GET /v1/transactions/${String(body.gid)}`,
    );
  });

  it('reads the outcome of all unfinished orders in one pass, however many there are', async () => {
    coordinator.willAnswerFromNowOn({ status: 503, body: { code: 'draining' }, headers: { 'retry-after': '60' } });
    await Promise.all(Array.from({ length: 25 }, (_, i) => place(`k${i}`)));
    await orders.stop();
    coordinator.willAnswerFromNowOn(refused);
    await orders.start({ outcomesPerQuery: 10 });
    await until('all are refused', async () => (await read<OrderView[]>('/orders?status=refused&limit=500')).length === 25);
  });

  it('begins the transaction by itself when the coordinator can take it', async () => {
    coordinator.willAnswerFromNowOn(aProblem(422, 'unknown_participant'));
    const { status, body } = await place('k1');
    expect([status, body.status]).toEqual([202, 'placed']);
    const before = coordinator.asked.length;
    coordinator.willAnswerFromNowOn(committing);
    await until('it is begun', () => Promise.resolve(coordinator.asked.length > before));
    expect(coordinator.asked.at(-1)).toMatchObject({ method: 'POST', path: '/v1/transactions', body: { gid: body.gid, key: body.id } });
  });

  it('ignores a rejection by a server that is no coordinator', async () => {
    coordinator.willAnswer({ status: 403, body: {} }, { status: 404, body: {} });
    expect(await place('k1')).toMatchObject({ status: 202, body: { status: 'placed' } });
  });

  it('leaves the order open if its gid belongs to another transaction', async () => {
    coordinator.willAnswer(aProblem(409, 'gid_conflict'));
    expect(await place('k1')).toMatchObject({ status: 202, body: { status: 'placed' } });
  });

  it('requires a valid Idempotency-Key', async () => {
    expect(await place(null)).toMatchObject({ status: 400, body: { code: 'idempotency_key_missing' } });
    expect(await place('two words')).toMatchObject({ status: 400, body: { code: 'idempotency_key_invalid' } });
    expect(await place('k'.repeat(129))).toMatchObject({ status: 400, body: { code: 'idempotency_key_invalid' } });
  });

  it.each([
    ['an unknown mode', { ...anOrder, mode: 'barter' }, '/mode'],
    ['a mode that is also paid later', { ...anOrder, pay: 'later' }, '/mode'],
    ['no lines', { ...anOrder, lines: [] }, '/lines'],
    ['half a piece', { ...anOrder, lines: [{ sku: 'tea', quantity: 0.5 }] }, '/lines/0/quantity'],
    ['no account', { ...anOrder, account: '' }, '/account'],
    ['the merchant as the customer', { ...anOrder, account: 'merchant' }, '/account'],
    [
      'a product that nobody sells',
      {
        ...anOrder,
        lines: [
          { sku: 'tea', quantity: 1 },
          { sku: 'unicorn', quantity: 1 },
        ],
      },
      '/lines/1/sku',
    ],
    ['nothing that is an order', [], '/'],
  ])('rejects an order with %s, names the field, and stores nothing', async (_, order, pointer) => {
    expect(await place('k1', order)).toMatchObject({ status: 422, body: { status: 422, pointer } });
    expect(await read('/orders')).toEqual([]);
    expect(coordinator.asked).toEqual([]);
  });

  it('rejects unknown fields', async () => {
    expect(await place('k1', { ...anOrder, discount: 100 })).toMatchObject({ status: 422, body: { code: 'invalid_request' } });
  });

  it('lets only the merchant change prices', async () => {
    await orders.stop();
    await orders.start({ operatorKey: 'a key for the merchant' });
    const setPrice = async (more: Record<string, string> = {}) => {
      const headers = { 'content-type': 'application/json', ...more };
      return (await fetch(`${orders.baseUrl}/products/tea`, { method: 'PUT', headers, body: '{"price":1}' })).status;
    };
    expect([await setPrice(), await setPrice({ authorization: 'Bearer a key for the merchant' })]).toEqual([401, 200]);
  });

  it('rejects an order with an outdated price', async () => {
    await fetch(`${orders.baseUrl}/products/tea`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: '{"price":700}',
    });
    const order = { ...anOrder, lines: [{ sku: 'tea', quantity: 2, price: 600 }] };
    expect(await place('k1', order)).toMatchObject({ status: 409, body: { code: 'price_changed', pointer: '/lines/0/price' } });
    coordinator.willAnswer(committing);
    expect(await place('k2', { ...anOrder, lines: [{ sku: 'tea', quantity: 2, price: 700 }] })).toMatchObject({ body: { amount: 1_400 } });
  });

  it('returns the stored order to a repeated request whose price has changed since', async () => {
    coordinator.willAnswer(committing);
    const order = { ...anOrder, lines: [{ sku: 'tea', quantity: 2, price: 600 }] };
    const first = await place('k1', order);
    await fetch(`${orders.baseUrl}/products/tea`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: '{"price":700}',
    });
    expect(first.status).toBe(201);
    expect(await place('k1', order)).toEqual(first);
  });

  it('rejects an order above the payment limit', async () => {
    const headers = { 'content-type': 'application/json' };
    await fetch(`${orders.baseUrl}/products/palace`, { method: 'PUT', headers, body: '{"price":1000000000}' });
    const lines = Array.from({ length: 2 }, () => ({ sku: 'palace', quantity: 1_000 }));
    expect(await place('k1', { ...anOrder, lines })).toMatchObject({ status: 422, body: { code: 'amount_too_large' } });
  });

  it('lists orders by status in pages, newest first', async () => {
    coordinator.willAnswer(committing, refused, committing);
    for (const key of ['k1', 'k2', 'k3']) await place(key);
    const statuses = (orders: OrderView[]) => orders.map(({ status }) => status);
    expect(statuses(await read('/orders'))).toEqual(['confirmed', 'refused', 'confirmed']);
    expect(statuses(await read('/orders?status=refused'))).toEqual(['refused']);
    const [newest] = await read<OrderView[]>('/orders?limit=1');
    expect(statuses(await read(`/orders?before=${newest?.id}`))).toEqual(['refused', 'confirmed']);
  });

  it('shows no sales without a source of events', async () => {
    expect(await read('/sales')).toMatchObject({ status: 503, code: 'events_not_configured' });
  });

  it('responds with 404 for an unknown order', async () => {
    for (const id of ['none', 'th%C3%A9']) expect(await read(`/orders/${id}`)).toMatchObject({ status: 404, code: 'unknown_order' });
  });
}

describe('the order service on SQLite', () => theOrderService(createSqliteDatabase));
describeOn(inMatrix(mariadb, mysqlServer), 'the order service', (server) => theOrderService(server.reuseDatabase));
