import { createService, databaseOptions, LockedRows } from '@assent/service';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { BranchCaller, createSqliteDatabase, type TemporaryDatabase } from 'assent/testing';
import { DataSource } from 'typeorm';
import { aTransaction, ScriptedCoordinator } from '../../../test/support/coordinator/scripted-coordinator.js';
import { describeOn, inMatrix, mariadb, mysqlServer } from '../../../test/support/databases.js';
import { until } from '../../../test/support/until.js';
import type { ShipmentView } from './shipments.js';
import { shippingWith } from './shipping.module.js';

const key = `whsec_${Buffer.from('a key of thirty-two random bytes').toString('base64')}`;

function theShippingService(openDatabase: () => Promise<TemporaryDatabase>): void {
  let database: TemporaryDatabase;
  let coordinator: ScriptedCoordinator;
  let app: NestFastifyApplication;
  let baseUrl: string;
  let branches: BranchCaller;
  let calls = 0;

  beforeAll(async () => {
    database = await openDatabase();
    coordinator = new ScriptedCoordinator();
    coordinator.willAnswerFromNowOn({ status: 202, body: aTransaction('committing', { pattern: 'message' }) });
    const coordinatorUrl = await coordinator.start();
    app = await createService(shippingWith({ databaseUrl: database.url, key, mode: 'development', coordinatorUrl }), null);
    await app.listen(0, '127.0.0.1');
    baseUrl = await app.getUrl();
    branches = new BranchCaller(baseUrl, key);
  });

  afterAll(async () => {
    await app.close();
    await coordinator.stop();
    await database.drop();
  });

  const call = (contract: string, op: string, payload: object) => {
    calls += 1;
    return branches.call({ gid: `g${calls}`, branch: 'b', contract, op, payload });
  };
  const prepare = (order: string, ...lines: object[]) => call('shipping.prepare', 'deliver', { order, lines });
  const withdraw = (order: string, ...lines: object[]) => call('shipping.withdraw', 'action', { order, returnId: 'r', lines });

  const handOver = async (order: string) => {
    const answer = await fetch(`${baseUrl}/shipments/${order}/hand-over`, { method: 'POST' });
    return { status: answer.status, body: (await answer.json()) as ShipmentView & { readonly code?: string } };
  };
  const list = async (query = '') => (await (await fetch(`${baseUrl}/shipments${query}`)).json()) as ShipmentView[];
  /** The messages about an order, by gid: one that gets no answer in time is sent again. */
  const toldAbout = (order: string) => {
    const messages = coordinator.asked.flatMap(({ body }) => (body?.key === order ? [body] : []));
    return [...new Map(messages.map((message) => [message.gid, message])).values()];
  };

  const tea = (quantity: number) => ({ sku: 'tea', quantity });
  const cups = (quantity: number) => ({ sku: 'cup', quantity });

  // SQLite locks no rows.
  const itWithRowLocks = openDatabase === createSqliteDatabase ? it.skip : it;

  itWithRowLocks('does not wait for a parcel that another session holds, so that others are served', async () => {
    await prepare('held', tea(1));
    const session = await new DataSource(databaseOptions(database.url, { entities: [], migrations: [] })).initialize();
    const runner = session.createQueryRunner();
    await runner.startTransaction();
    await runner.query("SELECT order_id FROM shipment WHERE order_id = 'held' FOR UPDATE");
    // More calls than the pool has connections.
    const held = await Promise.all(Array.from({ length: 25 }, () => withdraw('held', tea(1))));
    expect(new Set(held.map(({ status }) => status))).toEqual(new Set([425]));
    expect(app.get(LockedRows).size).toBe(1);
    await runner.rollbackTransaction();
    await runner.release();
    await session.destroy();
  });

  it('hands over what was ordered and not withdrawn, and tells the order service once', async () => {
    expect((await prepare('o1', tea(3), cups(1), tea(2))).status).toBe(204);
    expect((await withdraw('o1', tea(1), cups(1))).status).toBe(204);
    expect((await list()).find(({ order }) => order === 'o1')).toMatchObject({ status: 'ready', lines: [tea(4)] });

    const first = await handOver('o1');
    expect(first).toMatchObject({ status: 200, body: { order: 'o1', status: 'handed_over', lines: [tea(4)] } });
    expect(await handOver('o1')).toEqual(first);
    expect((await list()).map(({ order }) => order)).not.toContain('o1');
    expect(await list('?status=handed_over&limit=1')).toEqual([first.body]);

    await until('the coordinator has the message', async () => toldAbout('o1').length > 0);
    expect(toldAbout('o1')).toMatchObject([{ pattern: 'message', branches: [{ contract: 'order.shipped', payload: { order: 'o1' } }] }]);
  });

  it('refuses to withdraw goods that have left the warehouse', async () => {
    await prepare('o2', tea(2));
    await handOver('o2');
    expect(await withdraw('o2', tea(1))).toMatchObject({ status: 409, body: { code: 'HANDED_OVER' } });
    expect((await handOver('o2')).body.lines).toEqual([tea(2)]);
  });

  it('hands over no parcel without goods', async () => {
    expect(await handOver('o3')).toMatchObject({ status: 409, body: { code: 'not_ready' } });
    await prepare('o3', tea(2));
    await withdraw('o3', tea(2));
    expect(await handOver('o3')).toMatchObject({ status: 409, body: { code: 'withdrawn' } });
    expect(toldAbout('o3')).toEqual([]);
  });

  it('accepts a withdrawal before the order is announced', async () => {
    expect((await withdraw('o4', tea(1))).status).toBe(204);
    expect(await handOver('o4')).toMatchObject({ status: 409, body: { code: 'not_ready' } });
    await prepare('o4', tea(3));
    expect(await handOver('o4')).toMatchObject({ status: 200, body: { lines: [tea(2)] } });
  });

  it('reports orders with more goods withdrawn than ordered', async () => {
    const violations = async () => ((await call('shipping.reconcile', 'invariants', {})).body as { violations: unknown }).violations;
    await withdraw('o5', tea(3));
    expect(await violations()).toEqual([]);
    await prepare('o5', tea(1));
    expect(await violations()).toEqual([{ invariant: 'no order has more goods withdrawn than ordered', name: 'o5', difference: 2 }]);
  });

  it('lists parcels in pages', async () => {
    for (const order of ['page-1', 'page-2', 'page-3']) await prepare(order, tea(1));
    expect((await list('?after=page-1&limit=1')).map(({ order }) => order)).toEqual(['page-2']);
  });

  it('decides each race between hand-over and withdrawal for one of the two', async () => {
    const orders = Array.from({ length: 30 }, (_, index) => `race-${index}`);
    await Promise.all(orders.map((order) => prepare(order, tea(5))));
    const outcomes = await Promise.all(
      orders.map(async (order, index) => {
        const race = [() => handOver(order), () => withdraw(order, tea(5))];
        const answers = await Promise.all((index % 2 === 0 ? race : race.reverse()).map((start) => start()));
        return answers.map(({ status, body }) => (status < 300 ? 'won' : (body as { code: string }).code)).sort();
      }),
    );
    for (const outcome of outcomes)
      expect([
        ['HANDED_OVER', 'won'],
        ['withdrawn', 'won'],
      ]).toContainEqual(outcome);
    const handedOver = outcomes.filter(([loser]) => loser === 'HANDED_OVER').length;
    await until('all messages have been sent', async () => orders.flatMap(toldAbout).length >= handedOver);
    expect(orders.flatMap(toldAbout)).toHaveLength(handedOver);
  });

  it('serves the warehouse only from this machine, unless it has a key', async () => {
    const answer = await fetch(`${baseUrl}/shipments`, { headers: { origin: 'https://elsewhere.example' } });
    expect(answer.status).toBe(403);
  });
}

describe('the shipping service on SQLite', () => theShippingService(createSqliteDatabase));
describeOn(inMatrix(mariadb, mysqlServer), 'the shipping service', (server) => theShippingService(server.reuseDatabase));
