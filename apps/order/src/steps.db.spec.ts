/** The steps of an order as the coordinator calls them, in a database that has lost the order. */
import { databaseOptions, LockedRows } from '@assent/service';
import { BranchCaller, createSqliteDatabase, type TemporaryDatabase } from 'assent/testing';
import { DataSource } from 'typeorm';
import { aTransaction } from '../../../test/support/coordinator/scripted-coordinator.js';
import { describeOn, inMatrix, mariadb, mysqlServer } from '../../../test/support/databases.js';
import { until } from '../../../test/support/until.js';
import { orderKey, runningOrders } from '../test/support/running-orders.js';
import type { OrderView } from './orders/order.controller.js';

function theSteps(openDatabase: () => Promise<TemporaryDatabase>): void {
  const orders = runningOrders(openDatabase);
  const { coordinator } = orders;
  let caller: BranchCaller;

  beforeEach(() => {
    coordinator.willAnswerFromNowOn({ status: 200, body: aTransaction('active') });
    caller = new BranchCaller(orders.baseUrl, orderKey);
  });

  const anOrder = { order: 'o1', account: 'ann', lines: [{ sku: 'tea', quantity: 2, price: 600 }], amount: 1_200 };
  /** `begunAtMs`: when the coordinator has accepted the transaction that reserves the stock. */
  const open = (payUntilMs: number, begunAtMs = Date.now()) => {
    const payload = { ...anOrder, payUntilMs, delayMs: 900_000, idempotencyKey: 'k1', contentHash: 'h1' };
    const call = { gid: 'g1', branch: 'order.open', contract: 'order.open', op: 'action', payload };
    return caller.send(caller.sign(call, new Date(), new Date(begunAtMs)));
  };
  const expire = (payUntilMs: number) =>
    caller.call({ gid: 'o1.expire', branch: 'e', contract: 'order.expire', op: 'deliver', payload: { order: 'o1', payUntilMs } });
  const pay = (gid: string, op: string) =>
    caller.call({ gid, branch: 'p', contract: 'order.pay', op, payload: { order: 'o1', payment: gid, account: 'ann' } });
  const order = async () => (await (await fetch(`${orders.baseUrl}/orders/o1`)).json()) as OrderView;
  const hasBegun = (gid: string) => () => coordinator.asked.some(({ body }) => body?.gid === gid);

  // SQLite locks no rows.
  const itWithRowLocks = openDatabase === createSqliteDatabase ? it.skip : it;

  itWithRowLocks('do not wait for an order that another session holds, so that others are served', async () => {
    const payUntilMs = Date.now() + 900_000;
    await open(payUntilMs);
    const session = await new DataSource(databaseOptions(orders.databaseUrl, { entities: [], migrations: [] })).initialize();
    const runner = session.createQueryRunner();
    await runner.startTransaction();
    await runner.query("SELECT id FROM customer_order WHERE id = 'o1' FOR UPDATE");
    // More calls than the pool has connections.
    const held = await Promise.all(Array.from({ length: 25 }, (_, number) => pay(`p${number}`, 'action')));
    expect(new Set(held.map(({ status }) => status))).toEqual(new Set([425]));
    expect(orders.app.get(LockedRows).size).toBe(1);
    await runner.rollbackTransaction();
    await runner.release();
    await session.destroy();
    await until('the order is free again', () => orders.app.get(LockedRows).size === 0);
  });

  it('restore a lost order, and begin the message that lets it expire', async () => {
    const payUntilMs = Date.now() + 900_000;
    expect(await open(payUntilMs, payUntilMs - 900_000)).toMatchObject({ status: 204 });
    const payUntil = new Date(payUntilMs).toISOString();
    expect(await order()).toMatchObject({
      gid: 'g1',
      mode: null,
      status: 'awaiting_payment',
      amount: 1_200,
      lines: anOrder.lines,
      payUntil,
    });
    await until('the message has begun', hasBegun('o1.expire'));
    expect(coordinator.asked.at(-1)?.body).toMatchObject({ pattern: 'message', delayMs: 900_000 });
  });

  it.each([
    ['a part of the time to pay', -300_000, 300_000],
    ['longer than the time to pay', 3_600_000, 1],
  ])('let an order expire at its time if the coordinator was away for %s', async (_, begunAfterMs, delayMs) => {
    const payUntilMs = Date.now();
    await open(payUntilMs, payUntilMs + begunAfterMs);
    await until('the message has begun', hasBegun('o1.expire'));
    expect(coordinator.asked.at(-1)?.body).toMatchObject({ pattern: 'message', delayMs });
  });

  it('let an order expire at its time, but not while a payment is under way', async () => {
    const future = Date.now() + 900_000;
    await open(1);
    expect(await expire(future)).toMatchObject({ status: 202 });
    expect(await pay('p1', 'action')).toMatchObject({ status: 204 });
    expect(await pay('p2', 'action')).toMatchObject({ status: 409, body: { code: 'PAYMENT_UNDER_WAY' } });
    expect(await expire(1)).toMatchObject({ status: 202 });
    expect(await pay('p1', 'compensate')).toMatchObject({ status: 204 });
    expect(await expire(1)).toMatchObject({ status: 204 });
    expect(await order()).toMatchObject({ status: 'cancelled', refusal: { code: 'ORDER_EXPIRED' } });
    expect(await pay('p3', 'action')).toMatchObject({ status: 409, body: { code: 'ORDER_EXPIRED' } });
    await until('the goods are released', hasBegun('o1.release'));
  });

  it('wait with the expiry of an order that a restored database shows as it was before it was opened', async () => {
    await open(1);
    await orders.app.get(DataSource).query("UPDATE customer_order SET status = 'placed' WHERE id = 'o1'");
    expect(await expire(1)).toMatchObject({ status: 202 });
  });

  it('report an order that should have expired', async () => {
    await open(1);
    const answer = await caller.call({ gid: 'r1', branch: 'r', contract: 'order.reconcile', op: 'invariants' });
    expect(answer).toMatchObject({ status: 200, body: { violations: [{ name: 'o1' }] } });
  });

  it('fail for an order that is missing, so that the coordinator calls them again', async () => {
    expect(await expire(1)).toMatchObject({ status: 500 });
    expect(await pay('p1', 'action')).toMatchObject({ status: 500 });
  });
}

describe('the steps of an order on SQLite', () => theSteps(createSqliteDatabase));
describeOn([mariadb, inMatrix(mysqlServer)], 'the steps of an order', (server) => theSteps(server.reuseDatabase));
