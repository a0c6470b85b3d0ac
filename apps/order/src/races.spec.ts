/** The steps of an order, called as a coordinator calls them: the order's row decides each race. */
import { createService } from '@assent/service';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { BranchCaller, createSqliteDatabase, type TemporaryDatabase } from 'assent/testing';
import { DataSource } from 'typeorm';
import { aTransaction, ScriptedCoordinator } from '../../../test/support/coordinator/scripted-coordinator.js';
import { orderWith } from './order.module.js';

const key = `whsec_${Buffer.from('a key of thirty-two random bytes').toString('base64')}`;
const pending = 202;

describe('the steps of an order', () => {
  let database: TemporaryDatabase;
  let coordinator: ScriptedCoordinator;
  let app: NestFastifyApplication;
  let branches: BranchCaller;

  beforeAll(async () => {
    database = await createSqliteDatabase();
    coordinator = new ScriptedCoordinator();
    coordinator.willAnswerFromNowOn({ status: 202, body: aTransaction('committing', { pattern: 'message' }) });
    const coordinatorUrl = await coordinator.start();
    const times = { waitMs: 1_000, readOutcomesMs: 60_000 };
    app = await createService(orderWith({ databaseUrl: database.url, key, coordinatorUrl, shipping: 'on', ...times }), null);
    await app.listen(0, '127.0.0.1');
    branches = new BranchCaller(await app.getUrl(), key);
  });

  afterAll(async () => {
    await app.close();
    await coordinator.stop();
    await database.drop();
  });

  /** An open order of five cups, with functions that call its steps. */
  async function anOrder(order: string, payUntilMs: number) {
    const step = (gid: string, contract: string, payload: object) => ({
      ask: async (op: string) => {
        const { status, body } = await branches.call({ gid: `${order}-${gid}`, branch: 'b', contract: `order.${contract}`, op, payload });
        return { status, code: (body as { readonly code?: string } | null)?.code };
      },
    });
    const payment = (id: string) => ({ order, payment: id, account: 'ann' });
    const content = { idempotencyKey: order, contentHash: 'hash', delayMs: 1_000, payUntilMs };
    const lines = [{ sku: 'cup', quantity: 5, price: 300 }];
    const opened = await step('open', 'open', { order, account: 'ann', lines, amount: 1_500, ...content }).ask('action');
    expect(opened.status).toBe(204);
    return {
      expire: () => step('expire', 'expire', { order, payUntilMs }).ask('deliver'),
      pay: (id: string) => step(id, 'pay', payment(id)),
      confirm: (id: string) => step(`confirm-${id}`, 'confirm', payment(id)).ask('deliver'),
      giveBack: (returnId: string, quantity: number) => step(returnId, 'return', { order, returnId, lines: [{ sku: 'cup', quantity }] }),
      status: async () => {
        const [row] = await app.get(DataSource).query<{ status: string }[]>('SELECT status FROM customer_order WHERE id = ?', [order]);
        return row?.status;
      },
    };
  }

  const past = () => Date.now() - 1_000;
  const later = () => Date.now() + 600_000;

  it('let no payment begin once the order is cancelled, and release its goods', async () => {
    const order = await anOrder('expired', past());
    expect((await order.expire()).status).toBe(204);
    expect(await order.pay('late').ask('action')).toEqual({ status: 409, code: 'ORDER_EXPIRED' });
    expect(await order.status()).toBe('cancelled');
    const outbox = await app.get(DataSource).query<object[]>(`SELECT id FROM outbox_message WHERE id = 'expired.release'`);
    expect(outbox).toHaveLength(1);
  });

  it('keep an order while its payment is under way, and cancel it after a refusal', async () => {
    const order = await anOrder('paying', past());
    const payment = order.pay('first');
    expect((await payment.ask('action')).status).toBe(204);
    expect((await order.expire()).status).toBe(pending);
    expect(await order.status()).toBe('paying');
    expect((await payment.ask('compensate')).status).toBe(204);
    expect((await order.expire()).status).toBe(204);
    expect(await order.status()).toBe('cancelled');
  });

  it('take no early message for the end of the time to pay', async () => {
    const order = await anOrder('early', later());
    expect((await order.expire()).status).toBe(pending);
    expect(await order.status()).toBe('awaiting_payment');
  });

  it('let one of two payments begin', async () => {
    const order = await anOrder('twice', later());
    expect((await order.pay('one').ask('action')).status).toBe(204);
    expect(await order.pay('two').ask('action')).toEqual({ status: 409, code: 'PAYMENT_UNDER_WAY' });
  });

  it('begin one transaction for a return, however often it is requested', async () => {
    const order = await anOrder('repeated', later());
    await order.pay('one').ask('action');
    await order.confirm('one');
    const headers = { 'content-type': 'application/json', 'idempotency-key': 'return-1' };
    const body = JSON.stringify({ lines: [{ sku: 'cup', quantity: 1 }] });
    for (let time = 0; time < 2; time += 1)
      expect((await fetch(`${await app.getUrl()}/orders/repeated/returns`, { method: 'POST', headers, body })).status).toBe(pending);
    const begun = coordinator.asked.filter((asked) => asked.body?.name === 'return').map((asked) => asked.body?.gid);
    expect(new Set(begun).size).toBe(1);
  });

  it('return at most what was sold, and count aborted returns no longer', async () => {
    const order = await anOrder('returned', later());
    await order.pay('one').ask('action');
    expect((await order.confirm('one')).status).toBe(204);
    const first = order.giveBack('first', 4);
    expect((await first.ask('action')).status).toBe(204);
    expect(await order.giveBack('second', 2).ask('action')).toEqual({ status: 409, code: 'RETURN_TOO_LARGE' });
    expect((await first.ask('compensate')).status).toBe(204);
    expect((await order.giveBack('third', 5).ask('action')).status).toBe(204);
  });
});
