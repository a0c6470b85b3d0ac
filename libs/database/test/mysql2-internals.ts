/** Checks that the internals of an installed mysql2 still behave as their accessors assume. */
import { createRequire } from 'node:module';
import { Socket } from 'node:net';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import type * as Mysql2 from 'mysql2';
import { describeOn, mariadb } from '../../../test/support/databases.js';
import { until } from '../../../test/support/until.js';
import {
  beforeResult,
  hasTypeCastFunction,
  idleConnectionsOf,
  idleMsOf,
  isPoolClosed,
  isRunningCommand,
  openConnectionsOf,
  poolsOfCluster,
  reportsSessionChange,
  restoreFailedNodes,
  socketOf,
  usageOf,
} from '../src/mysql/internals.js';

/** `folder` is that of the project which has installed the driver. */
export function describeMysql2Internals(folder: string): void {
  const mysql = createRequire(resolve(folder, 'package.json'))('mysql2') as typeof Mysql2;

  describeOn(mariadb, 'the internals of mysql2', () => {
    let uri: string;
    let pool: Mysql2.Pool;
    const take = () => promisify(pool.getConnection.bind(pool))();

    beforeEach(async () => {
      uri = await mariadb.start();
      pool = mysql.createPool({ uri, connectionLimit: 1 });
    });
    afterEach(async () => {
      jest.restoreAllMocks();
      await pool.promise().end();
    });

    it('count and list the connections of a pool', async () => {
      const connection = await take();
      const waiting = take();
      expect(usageOf(pool)).toEqual({ open: 1, idle: 0, waiting: 1 });
      expect(openConnectionsOf(pool)).toContain(connection);
      expect(idleConnectionsOf(pool)).toEqual([]);
      connection.release();
      (await waiting).release();
      expect(usageOf(pool)).toEqual({ open: 1, idle: 1, waiting: 0 });
      expect(idleConnectionsOf(pool)).toContain(connection);
    });

    it('tell whether a pool is closed, and whether it has a typeCast function', async () => {
      const other = mysql.createPool({ uri, typeCast: (_, next) => next() });
      await other.promise().end();
      expect([pool, other].map(isPoolClosed)).toEqual([false, true]);
      expect([pool, other].map(hasTypeCastFunction)).toEqual([false, true]);
    });

    it('show the socket of a connection, and whether a statement is running', async () => {
      const connection = await take();
      expect(socketOf(connection)).toBeInstanceOf(Socket);
      const answered = connection.promise().query('SELECT 1');
      expect(isRunningCommand(connection)).toBe(true);
      await answered;
      expect(isRunningCommand(connection)).toBe(false);
    });

    it('measure idle time from the last release', async () => {
      const connection = await take();
      const now = jest.spyOn(Date, 'now').mockReturnValue(1_000);
      connection.release();
      now.mockReturnValue(1_250);
      expect(idleMsOf(connection)).toBe(250);
    });

    it('show each result before its callback, with the report of a changed session', async () => {
      const connection = await take();
      await connection.promise().query('SET SESSION session_track_state_change = ON');
      const seen: unknown[] = [];
      for (const sql of ['DO 0', 'SET SESSION sql_select_limit = 5']) {
        const command = connection.query(sql, () => seen.push('callback'));
        beforeResult(command, (_, result) => seen.push(reportsSessionChange(result)));
      }
      await connection.promise().ping();
      expect(seen).toEqual([false, 'callback', true, 'callback']);
    });

    it('list the pools of a cluster in order, and keep a server that has failed', async () => {
      const cluster = mysql.createPoolCluster({ removeNodeErrorCount: 1, canRetry: false });
      cluster.add('replica', { uri, database: 'missing', connectionLimit: 2 });
      cluster.add('primary', { uri, connectionLimit: 3 });
      restoreFailedNodes(cluster, 1_000);
      const answered = jest.fn();
      cluster.getConnection('replica', answered);
      await until('the replica has failed', () => answered.mock.calls.length > 0);
      const limits = poolsOfCluster(cluster).map(({ config }) => config.connectionLimit);
      cluster.end();
      expect(answered.mock.calls[0][0]).toMatchObject({ code: 'ER_BAD_DB_ERROR' });
      expect(limits).toEqual([2, 3]);
    });
  });
}
