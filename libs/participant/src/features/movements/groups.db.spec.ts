import { Registry } from 'prom-client';
import { DataSource, type EntityManager } from 'typeorm';
import { describeOn, mainServers, sqlites } from '../../../../../test/support/databases.js';
import { startTcpProxy, type TcpProxy } from '../../../../../test/support/tcp-proxy.js';
import { until } from '../../../../../test/support/until.js';
import { openOn } from '../../../test/support/data-sources.js';
import { newGid } from '../../../test/support/running-service.js';
import { inOneGroup, runSecondTeaShop, runTeaShop, StockItem, type TeaShop, withPatientGroups } from '../../../test/support/tea-shop.js';
import { BusinessRejection, type Movement, MovementMetrics, type ParticipantOptions } from '../../index.js';

type Line = readonly [sku: string, quantity: number];

describeOn([sqlites, mainServers], 'calls that share a local transaction', (dbms) => {
  const open = openOn(dbms);
  let shop: TeaShop;
  let data: DataSource;
  let registry: Registry;

  withPatientGroups();
  beforeAll(async () => {
    shop = await runTeaShop(open);
    data = shop.dataSource;
    registry = new Registry();
    shop.app.get(MovementMetrics).registerIn(registry);
  });
  afterAll(() => shop.close());
  beforeEach(async () => {
    registry.resetMetrics();
    await data.manager.clear(StockItem);
    await data.manager.insert(StockItem, [
      { sku: 'first', available: 100 },
      { sku: 'tea', available: 10 },
      { sku: 'cup', available: 5 },
    ]);
    shop.log.seen.length = 0;
  });

  const call = (op: string, gid: string, ...lines: Line[]) => [gid, op, () => shop.order(op, gid, ...lines)] as const;
  const reruns = async () => {
    const metric = await registry.getSingleMetric('assent_service_group_reruns_total')?.get();
    return Object.fromEntries((metric?.values ?? []).filter(({ value }) => value > 0).map(({ labels, value }) => [labels.reason, value]));
  };
  /** Without reruns of the first group, which may have waited long for the others. */
  const othersRan = async () => {
    const { slow: _slow, ...others } = await reruns();
    return others;
  };
  const statuses = (answers: readonly { status: number }[]) => answers.map(({ status }) => status);

  it('get an answer each, and change each row once', async () => {
    const [held, undone, sold] = [newGid(), newGid(), newGid()];
    for (const gid of [held, undone, sold]) expect((await shop.order('try', gid, ['tea', 1])).status).toBe(204);
    const { version } = await data.manager.findOneByOrFail(StockItem, { sku: 'tea' });
    const answers = await inOneGroup(shop, [
      call('try', newGid(), ['tea', 2], ['cup', 1]),
      call('cancel', undone, ['tea', 1]),
      call('confirm', sold, ['tea', 1]),
      call('action', newGid(), ['cup', 1], ['tea', 1]),
      call('cancel', newGid(), ['tea', 1]),
    ]);
    expect(statuses(answers)).toEqual([204, 204, 204, 204, 204]);
    expect(await shop.stock('tea')).toEqual([5, 3, 2]);
    expect(await shop.stock('cup')).toEqual([3, 1, 1]);
    expect((await data.manager.findOneByOrFail(StockItem, { sku: 'tea' })).version).toBe(version + 1);
    expect(shop.log.seen.at(-1)?.map(({ op }) => op)).toEqual(['try', 'cancel', 'confirm', 'action']);
    expect(await othersRan()).toEqual({});
    expect(await registry.metrics()).toMatch(/^assent_service_group_calls_bucket\{le="8",service="shop"\} [1-9]/m);
  });

  it('are refused one by one, in the order in which they came', async () => {
    const gids = Array.from({ length: 6 }, newGid);
    const answers = await inOneGroup(shop, [
      ...gids.map((gid) => call('try', gid, ['cup', 2])),
      call('try', newGid(), ['milk', 1]),
      call('try', newGid(), ['tea', 1]),
    ]);
    expect(statuses(answers)).toEqual([204, 204, 409, 409, 409, 409, 409, 204]);
    expect(answers[2]?.body).toMatchObject({ code: 'OUT_OF_STOCK', detail: 'cup has 1 available, requested 2' });
    expect(answers[6]?.body.detail).toBe('there is no StockItem milk');
    expect(await shop.stock('cup')).toEqual([1, 4, 0]);
    expect(await othersRan()).toEqual({ short: 1 });
    // The refusals are stored.
    await data.manager.update(StockItem, { sku: 'cup' }, { available: 9 });
    expect((await shop.order('try', gids[2] as string, ['cup', 2])).body).toMatchObject({ detail: 'cup has 1 available, requested 2' });
    expect((await shop.order('cancel', gids[2] as string, ['cup', 2])).status).toBe(204);
    expect(await shop.stock('cup')).toEqual([9, 4, 0]);
  });

  it('may take what others return at the same moment', async () => {
    const back = newGid();
    expect((await shop.order('try', back, ['cup', 5])).status).toBe(204);
    expect((await shop.order('try', newGid(), ['cup', 1])).status).toBe(409);
    const answers = await inOneGroup(shop, [
      call('try', newGid(), ['cup', 5]),
      call('cancel', back, ['cup', 5]),
      call('try', newGid(), ['cup', 1]),
    ]);
    expect(statuses(answers)).toEqual([204, 204, 409]);
    expect(await shop.stock('cup')).toEqual([0, 5, 0]);
    expect((await othersRan()).short ?? 0).toBeLessThanOrEqual(1);
  });

  it('stay in one transaction if one takes a part of what another returns', async () => {
    const back = newGid();
    expect((await shop.order('try', back, ['cup', 5])).status).toBe(204);
    const answers = await inOneGroup(shop, [call('try', newGid(), ['cup', 4]), call('cancel', back, ['cup', 5])]);
    expect(statuses(answers)).toEqual([204, 204]);
    expect(await shop.stock('cup')).toEqual([1, 4, 0]);
    expect(shop.log.seen.at(-1)).toHaveLength(2);
  });

  it('leave a repeated call to the barrier', async () => {
    const [gid, refused] = [newGid(), newGid()];
    await shop.order('try', gid, ['tea', 1]);
    await shop.order('try', refused, ['tea', 100]);
    const answers = await inOneGroup(shop, [
      call('try', gid, ['tea', 1]),
      call('try', newGid(), ['tea', 1]),
      call('try', refused, ['tea', 100]),
    ]);
    expect(statuses(answers)).toEqual([204, 204, 409]);
    expect(await shop.stock('tea')).toEqual([8, 2, 0]);
    expect(await othersRan()).toMatchObject({ repeated: 1 });
  });

  it('end without the one that finds too little', async () => {
    const [broken, whole] = [newGid(), newGid()];
    await shop.order('try', broken, ['cup', 5]);
    await shop.order('try', whole, ['tea', 1]);
    await data.manager.update(StockItem, { sku: 'cup' }, { reserved: 4 });
    const answers = await inOneGroup(shop, [
      call('confirm', broken, ['cup', 5]),
      call('confirm', whole, ['tea', 1]),
      call('try', newGid(), ['tea', 1]),
    ]);
    expect(statuses(answers)).toEqual([500, 204, 204]);
    expect(answers[0]?.body).toMatchObject({ code: 'quantity_missing', detail: 'cup has 4 reserved, requested 5' });
    expect(await shop.stock('tea')).toEqual([8, 1, 1]);
  });

  it('end without the ones whose recorder fails or refuses', async () => {
    const [failing, refused, ...others] = Array.from({ length: 8 }, newGid);
    const before = async (movements: readonly Movement[], manager: EntityManager) => {
      if (movements.some(({ gid }) => gid === failing)) await manager.query('SELECT * FROM nowhere');
      if (movements.some(({ gid }) => gid === refused)) throw new BusinessRejection('NOT_TODAY', 'closed');
    };
    shop.log.before = before;
    const answers = await inOneGroup(
      shop,
      [failing, ...others, refused].map((gid) => call('try', gid as string, ['tea', 1])),
    );
    shop.log.before = async () => undefined;
    expect(statuses(answers)).toEqual([500, 204, 204, 204, 204, 204, 204, 409]);
    expect(answers[7]?.body).toMatchObject({ code: 'NOT_TODAY' });
    expect(await shop.stock('tea')).toEqual([4, 6, 0]);
    expect(await shop.rows(failing as string)).toEqual([]);
  });

  it('are never old transactions, whose rows may have been purged', async () => {
    const payload = { lines: [{ sku: 'tea', quantity: 1 }] };
    const begun = (days: number) => {
      const begunAtMs = Date.now() - days * 86_400_000;
      return shop.call({ gid: newGid(), contract: 'shop.reserve', op: 'try', payload, begunAtMs, endedBeforeMs: Date.now() });
    };
    expect((await begun(20)).status).toBe(204);
    expect((await begun(31)).body).toMatchObject({ code: 'barrier_expired' });
    expect(await registry.metrics()).not.toMatch(/^assent_service_group_calls_count\{service="shop"\} [1-9]/m);
  });
});

describeOn(mainServers, 'a group', (dbms) => {
  const open = openOn(dbms);
  let shop: TeaShop;
  /** Also after a failed expectation. */
  const closing: (() => Promise<void>)[] = [];

  beforeEach(async () => {
    shop = await runTeaShop(open);
    closing.push(() => shop.close());
    await shop.dataSource.manager.clear(StockItem);
    await shop.dataSource.manager.insert(StockItem, [
      { sku: 'first', available: 1 },
      { sku: 'tea', available: 100 },
      { sku: 'cup', available: 5 },
    ]);
  });
  afterEach(async () => {
    for (const close of closing.splice(0).reverse()) await close();
  });

  // SQLite never has two calls at once on a busy machine.
  it('needs fewer statements than calls if a SKU is sold out, and partly returned again and again', async () => {
    const { dataSource: data } = shop;
    await data.manager.update(StockItem, { sku: 'first' }, { available: 100 });
    let statements = 0;
    const { logger } = data;
    Object.assign(data, { logger: { ...logger, logQuery: () => (statements += 1), logQueryError: () => undefined } });
    let calls = 0;
    let holders: string[] = [];
    const call = (op: string) => (gid: string) => [gid, op, () => shop.order(op, gid, ['cup', 1])] as const;
    // The test forms the groups, because on a busy machine concurrent calls arrive one by one.
    while (calls < 300 || holders.length > 0) {
      const buyers = Array.from({ length: calls < 300 ? 55 : 0 }, () => newGid());
      const answers = await inOneGroup(shop, [...buyers.map(call('try')), ...holders.map(call('cancel'))]);
      holders = buyers.filter((_, at) => answers[at]?.status === 204);
      calls += answers.length;
    }
    Object.assign(data, { logger });
    expect(await shop.stock('cup')).toEqual([5, 0, 0]);
    expect(statements).toBeLessThan(calls);
  });

  it('asks for its calls again if other transactions are in the way each time', async () => {
    const raise = {
      mysql: "SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213",
      postgres: "DO $$ BEGIN RAISE EXCEPTION 'in the way' USING ERRCODE = '40001'; END $$",
    }[dbms.type === 'postgres' ? 'postgres' : 'mysql'];
    let runs = 0;
    shop.log.before = async (movements, manager) => {
      if (movements.length === 1) return;
      runs += 1;
      await manager.query(raise);
    };
    const gids = Array.from({ length: 5 }, newGid);
    const calls = gids.map((gid) => [gid, 'try', () => shop.order('try', gid, ['tea', 1])] as const);
    expect((await inOneGroup(shop, calls)).map(({ status }) => status)).toEqual([425, 425, 425, 425, 425]);
    expect(runs).toBe(4);
    expect(await shop.stock('tea')).toEqual([100, 0, 0]);
  });

  it('does not stand still because a dead instance has left the barrier row of a call locked', async () => {
    const registry = new Registry();
    shop.app.get(MovementMetrics).registerIn(registry);
    const other = await new DataSource({ ...shop.dataSource.options, synchronize: false, migrationsRun: false }).initialize();
    const runner = other.createQueryRunner();
    closing.push(async () => {
      if (runner.isTransactionActive) await runner.rollbackTransaction();
      await runner.release();
      await other.destroy();
    });
    const left = newGid();
    await runner.startTransaction();
    await runner.query(`INSERT INTO branch_barrier (gid, branch, phase, op, outcome, begun_at, kept_at)
      VALUES ('${left}', 'b', 1, 'try', 'succeeded', ${Date.now()}, ${Date.now()})`);
    const payload = { lines: [{ sku: 'tea', quantity: 1 }] };
    const again = () => shop.call({ gid: left, contract: 'shop.reserve', op: 'try', payload, attempt: 2 });
    const others = Array.from({ length: 5 }, newGid).map((gid) => [gid, 'try', () => shop.order('try', gid, ['tea', 1])] as const);
    const answers = await inOneGroup(shop, [[left, 'try', again], ...others]);
    expect(answers.map(({ status }) => status)).toEqual([425, 204, 204, 204, 204, 204]);
    // Otherwise all of them would have waited four times.
    expect(await registry.metrics()).toContain('assent_service_group_reruns_total{service="shop",reason="alone"} 0');
    const repeated = (gid: string) => shop.call({ gid, contract: 'shop.reserve', op: 'try', payload, attempt: 2 });
    const later = await Promise.all([again(), repeated(others[0]![0]), repeated(newGid()), repeated(newGid())]);
    expect(later.map(({ status }) => status)).toEqual([425, 204, 204, 204]);
    expect(await shop.stock('tea')).toEqual([93, 7, 0]);
    await runner.rollbackTransaction();
    await until('the call has its turn', async () => (await again()).status === 204);
  });

  /** Another instance, whose connections to the database can fail. */
  async function behindProxy(options: Partial<ParticipantOptions> = {}): Promise<{ second: TeaShop; proxy: TcpProxy }> {
    const url = new URL((shop.dataSource.options as { url: string }).url);
    const proxy = await startTcpProxy(Number(url.port));
    closing.push(() => proxy.close());
    url.host = `127.0.0.1:${proxy.port}`;
    const second = await runSecondTeaShop(shop, options, { url: url.href });
    closing.push(() => second.close());
    return { second, proxy };
  }

  it('goes on if a firewall has dropped all connections silently', async () => {
    const { second, proxy } = await behindProxy();
    const gids = Array.from({ length: 5 }, newGid);
    const send = (op: string) => Promise.all(gids.map((gid) => second.order(op, gid, ['tea', 1])));
    await send('try');
    proxy.forget();
    let answers: readonly { status: number }[] = [];
    const confirmed = send('confirm').then((given) => {
      answers = given;
    });
    // Sooner than the silence after which the pool closes a connection.
    await until('all calls are answered', () => answers.length > 0);
    await confirmed;
    expect(answers.map(({ status }) => status)).toEqual([204, 204, 204, 204, 204]);
  });

  it('has answered none of its calls if the service is killed before the commit, and repeats take effect once', async () => {
    let isKilled = false;
    // Without its connections a process can neither commit nor learn anything.
    const hit = (name: string) => {
      if (name === 'barrier.before-commit' && isKilled) proxy.goAway();
    };
    const { second, proxy } = await behindProxy({ failpoints: { hit, isArmed: () => true } });
    second.log.before = async (movements) => {
      isKilled ||= movements.length > 1;
    };
    const gids = Array.from({ length: 20 }, newGid);
    const calls = gids.map((gid) => [gid, 'try', () => second.order('try', gid, ['tea', 1])] as const);
    expect(new Set((await inOneGroup(second, calls)).map(({ status }) => status))).toEqual(new Set([500]));
    expect(await shop.stock('tea')).toEqual([100, 0, 0]);
    isKilled = false;
    second.log.before = async () => undefined;
    proxy.heal();
    const repeat = (gid: string, at: TeaShop) =>
      until('the call succeeds', async () => (await at.order('try', gid, ['tea', 1])).status === 204);
    await Promise.all(gids.flatMap((gid) => [repeat(gid, shop), repeat(gid, second)]));
    expect(await shop.stock('tea')).toEqual([80, 20, 0]);
  });
});
