/** Checks that the internals of an installed TypeORM still behave as their accessors assume. */
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import type { Pool as MysqlPool, PoolCluster } from 'mysql2';
import type { Pool as PgPool } from 'pg';
import type * as TypeOrm from 'typeorm';
import { describeOn, type TestDatabase, type TestServer } from '../../../test/support/databases.js';
import { until } from '../../../test/support/until.js';
import { openConnectionsOf, poolsOfCluster } from '../src/mysql/index.js';
import { clientsOf } from '../src/postgres/index.js';
import {
  closePostgresConnection,
  connectionOf,
  delayPostgresRelease,
  driverOf,
  hasAskedForConnection,
  markReleased,
  moveToDriver,
  poolsOf,
  presentConnectionOf,
  setTransactionDepth,
  transactionDepthOf,
  withPoolsOf,
} from '../src/typeorm/index.js';

/** `folder` returns that of the project which has installed TypeORM and the server's driver. */
export function describeTypeOrmInternals(server: TestServer, folder: () => string): void {
  const isPostgres = server.type === 'postgres';
  const connectionsOf = ({ driver }: TypeOrm.DataSource) =>
    isPostgres ? clientsOf(poolsOf<PgPool>(driver).master!) : openConnectionsOf(poolsOf<MysqlPool>(driver).pool!);

  describeOn(server, 'the internals of TypeORM', () => {
    const opened: TypeOrm.DataSource[] = [];
    let database: TestDatabase;
    let dataSource: TypeOrm.DataSource;
    let runner: TypeOrm.QueryRunner;

    async function open(address: object = { url: database.url }): Promise<TypeOrm.DataSource> {
      const { DataSource } = createRequire(resolve(folder(), 'package.json'))('typeorm') as typeof TypeOrm;
      const initialized = await new DataSource({ type: server.type, ...address }).initialize();
      opened.push(initialized);
      return initialized;
    }

    beforeAll(async () => {
      database = await server.createDatabase();
      dataSource = await open();
    });
    beforeEach(() => {
      runner = dataSource.createQueryRunner();
    });
    afterEach(() => runner.release());
    afterAll(async () => {
      await Promise.all(opened.map((one) => one.destroy()));
      await database.drop();
    });

    it('show the connection of a runner without taking one', async () => {
      expect(await connectionOf(runner)).toBeNull();
      expect(hasAskedForConnection(runner)).toBe(false);
      const connecting = runner.connect();
      expect(hasAskedForConnection(runner)).toBe(true);
      expect(presentConnectionOf(runner)).toBeUndefined();
      expect(await connectionOf(runner)).toBe(await connecting);
      expect(presentConnectionOf(runner)).toBe(await connecting);
    });

    it('count nested transactions, and end the whole transaction once the count is reset', async () => {
      await runner.startTransaction();
      await runner.startTransaction();
      expect(transactionDepthOf(runner)).toBe(2);
      const query = jest.spyOn(runner, 'query');
      setTransactionDepth(runner, 1);
      await runner.commitTransaction();
      expect(query.mock.calls).toEqual([['COMMIT']]);
      expect(transactionDepthOf(runner)).toBe(0);
    });

    it('refuse the statements of a runner that is marked as released', async () => {
      markReleased(runner);
      await expect(runner.query('SELECT 1')).rejects.toThrow('already released');
    });

    it('move a runner to the pool of another data source', async () => {
      const other = await open();
      expect(driverOf(runner)).toBe(dataSource.driver);
      const connection: unknown = await moveToDriver(runner, withPoolsOf(other.driver, dataSource.driver)).connect();
      expect(connectionsOf(other)).toContain(connection);
    });

    it('have a pool for each replica, which on MySQL precede that of the primary', async () => {
      const { url } = database;
      const { driver } = await open({ replication: { master: { url }, slaves: [{ url }] } });
      const { slaves, poolCluster } = poolsOf<PgPool, PoolCluster>(driver);
      runner = driver.createQueryRunner('slave');
      const connection: unknown = await runner.connect();
      const ofReplica = isPostgres ? clientsOf(slaves![0]!) : openConnectionsOf(poolsOfCluster(poolCluster!)[0]!);
      expect(ofReplica).toContain(connection);
    });

    if (!isPostgres) return;

    it('close a connection, but only after the given wait', async () => {
      const connection: unknown = await runner.connect();
      let mayClose = false;
      delayPostgresRelease(runner, () => until('the connection may close', () => mayClose));
      await closePostgresConnection(runner, new Error('unfit'));
      expect(connectionsOf(dataSource)).toContain(connection);
      mayClose = true;
      await until('the pool has dropped it', () => connectionsOf(dataSource).every((one) => one !== connection));
    });
  });
}
