/** What `commitWith` and the application's local transactions do beside other transactions, with any client on a database server. */
import type { GlobalTransactionOptions } from '@assent/client';
import type { TestCoordinator } from '@assent/testing';
import type { DataSource } from 'typeorm';
import { until } from '../../../../test/support/until.js';
import type { LocalTransactionOptions } from '../../src/index.js';

type Work<Tx> = (tx: Tx) => Promise<unknown>;

/** A participant with the level SERIALIZABLE, a short `lockWaitMs` and a table `shelf` with ten units of tea. */
export interface ClosureShop<Tx> {
  readonly isPostgres: boolean;
  readonly coordinator: TestCoordinator;
  /** Has other connections than the participant. */
  observer(): DataSource;
  execute(tx: Tx, sql: string): PromiseLike<unknown>;
  /** Reserves at the stub `stock.reserve`, and then calls `commitWith`. */
  order(work: Work<Tx>, options?: LocalTransactionOptions, global?: GlobalTransactionOptions): Promise<unknown>;
  run(work: Work<Tx>, options?: LocalTransactionOptions): Promise<unknown>;
}

export const ONCE = { isolationLevel: 'READ COMMITTED' } as const;
export const SELL = "UPDATE shelf SET units = units - 1 WHERE sku = 'tea'";

/** Procedures and DO would bring the library's checks around them into play, so a function raises the error of a deadlock. */
export function conflictFunction(isPostgres: boolean): string {
  return isPostgres
    ? "CREATE FUNCTION lose_conflict() RETURNS int LANGUAGE plpgsql AS $$ BEGIN RAISE 'deadlock' USING ERRCODE = '40P01'; END $$"
    : "CREATE FUNCTION lose_conflict() RETURNS INT NO SQL BEGIN SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213; RETURN 0; END";
}

export const LOSE_CONFLICT = 'SELECT lose_conflict()';

/** Locks a row of the table `shelf`, until the returned function is called. */
export async function lockRow(observer: DataSource, sku: string): Promise<() => Promise<void>> {
  const runner = observer.createQueryRunner();
  await runner.startTransaction();
  await runner.query(`SELECT units FROM shelf WHERE sku = '${sku}' FOR UPDATE`);
  return async () => {
    if (runner.isReleased) return;
    await runner.rollbackTransaction();
    await runner.release();
  };
}

function inspect<Tx>({ coordinator, observer, isPostgres }: ClosureShop<Tx>) {
  return {
    deadlock: { driverError: isPostgres ? { code: '40P01' } : { errno: 1213 } },
    units: async () => (await observer().query<{ units: number }[]>("SELECT units FROM shelf WHERE sku = 'tea'"))[0]?.units,
    async branches() {
      await coordinator.settle();
      return coordinator.calls.filter(({ contract, op }) => contract === 'stock.reserve' && op !== 'try').map(({ op }) => op);
    },
  };
}

export function testClosures<Tx>(shop: ClosureShop<Tx>): void {
  beforeAll(() => shop.observer().query(conflictFunction(shop.isPostgres)));
  testConflicts(shop);
  testLevels(shop);
  describe('beside a locked row', () => testLockWaits(shop));
}

function testConflicts<Tx>(shop: ClosureShop<Tx>): void {
  const { deadlock, units, branches } = inspect(shop);
  const losingOnce = () => {
    const work = jest.fn(async (tx: Tx): Promise<unknown> => {
      await shop.execute(tx, SELL);
      // Applications wrap the errors that they catch.
      const lose = async () => shop.execute(tx, LOSE_CONFLICT);
      if (work.mock.calls.length === 1) await lose().catch(() => Promise.reject(new Error('Could not save')));
      return true;
    });
    return work;
  };

  it('aborts an order after a conflict without running its work again, and frees its key', async () => {
    const work = losingOnce();
    const place = () => shop.order(work, ONCE, { idempotencyKey: 'order-1' });
    await expect(place()).rejects.toMatchObject({ code: 'local_busy', cause: deadlock });
    expect(work).toHaveBeenCalledTimes(1);
    expect(await branches()).toEqual(['cancel']);
    await place();
    expect(await branches()).toEqual(['cancel', 'confirm']);
    expect(await units()).toBe(9);
  });

  it("throws the driver's error after a conflict in a local transaction", async () => {
    const work = losingOnce();
    await expect(shop.run(work, ONCE)).rejects.toMatchObject(deadlock);
    expect(work).toHaveBeenCalledTimes(1);
    expect(await units()).toBe(10);
  });

  it.each(['order', 'run'] as const)('runs the work of %s again if the call asks for that', async (method) => {
    const work = losingOnce();
    await shop[method](work, { retry: true });
    expect(work).toHaveBeenCalledTimes(2);
    expect(await units()).toBe(9);
  });
}

function testLevels<Tx>(shop: ClosureShop<Tx>): void {
  /** MySQL does not tell the level of a transaction, but locks what a serializable one has read. */
  async function isSerializable(method: 'order' | 'run', options: LocalTransactionOptions): Promise<boolean> {
    const observer = shop.observer();
    let isLocked = false;
    const ofPostgres = "UPDATE shelf SET units = (current_setting('transaction_isolation') = 'serializable')::int";
    await shop[method](async (tx) => {
      await shop.execute(tx, shop.isPostgres ? ofPostgres : 'SELECT units FROM shelf');
      if (!shop.isPostgres) await observer.query('SELECT units FROM shelf FOR UPDATE NOWAIT').catch(() => (isLocked = true));
    }, options);
    return isLocked || (await inspect(shop).units()) === 1;
  }

  it.each(['order', 'run'] as const)("runs %s at the participant's level, unless the call has its own", async (method) => {
    expect(await isSerializable(method, ONCE)).toBe(false);
    expect(await isSerializable(method, { retry: false })).toBe(true);
    expect(await isSerializable(method, { ...ONCE, retry: true })).toBe(false);
    expect(await isSerializable(method, { retry: true })).toBe(true);
  });

  it.each(['order', 'run'] as const)('refuses %s without an option under SERIALIZABLE', async (method) => {
    const work = jest.fn();
    const message = expect.stringMatching(/isolationLevel.*'READ COMMITTED' on PostgreSQL and 'REPEATABLE READ' on MySQL.*retry: true/s);
    await expect(shop[method](work)).rejects.toMatchObject({ name: 'OptionError', message });
    expect(work).not.toHaveBeenCalled();
    expect(await inspect(shop).branches()).toEqual(method === 'order' ? ['cancel'] : []);
  });
}

function testLockWaits<Tx>(shop: ClosureShop<Tx>): void {
  const { units, branches } = inspect(shop);
  const selling = () => jest.fn(async (tx: Tx) => void (await shop.execute(tx, SELL)));
  let unlock: () => Promise<void>;

  beforeEach(async () => {
    unlock = await lockRow(shop.observer(), 'tea');
  });
  afterEach(() => unlock());

  it.each(['order', 'run'] as const)('lets a single run of %s outwait the lock timeout of retried work', async (method) => {
    const [once, retried] = [selling(), selling()];
    const calls = [shop[method](once, ONCE)];
    await until('the work has begun', () => once.mock.calls.length === 1);
    calls.push(shop.run(retried, { ...ONCE, retry: true }));
    await until('retried work has timed out', () => retried.mock.calls.length >= 2);
    await unlock();
    await Promise.all(calls);
    expect(once).toHaveBeenCalledTimes(1);
    expect(await units()).toBe(8);
  });

  it('gives up at the deadline, also in the queue for the lock and in that for a connection', async () => {
    const orders = await Promise.allSettled(Array.from({ length: 6 }, () => shop.order(selling(), ONCE, { deadlineMs: 2_000 })));
    expect(orders).toMatchObject(Array(6).fill({ reason: { code: 'local_busy', cause: expect.anything() } }));
    await unlock();
    expect(await branches()).toEqual(Array(6).fill('cancel'));
    expect(await units()).toBe(10);
  });
}
