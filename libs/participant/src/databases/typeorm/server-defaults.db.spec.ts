/** A service on servers whose defaults for sessions are unusual. */

import { noFailpoints } from '@assent/protocol';
import mysql from 'mysql2/promise';
import type { DataSource } from 'typeorm';
import { describeOn, inMatrix, mariadb, mysqlServer } from '../../../../../test/support/databases.js';
import { startMariadb } from '../../../../../test/support/mariadb.js';
import { startMysql } from '../../../../../test/support/mysql.js';
import type { SqlServer } from '../../../../../test/support/sql-server.js';
import { aCall, answer, effectsOf, newBarrier } from '../../../test/support/barriers.js';
import { migrations } from '../../../test/support/data-sources.js';
import { outcomeMigrations } from '../../bindings/nest-typeorm/outcomes.js';
import { EventRows } from '../../features/outbox/event-rows.js';
import { SqlAppender } from '../../features/outbox/index.js';
import { Outbox } from '../../features/outbox/outbox.js';
import { LocalTransactions, openDataSource, outboxMigrations } from '../../index.js';
import { CommitListener } from './commit-listener.js';
import { storageOf } from './storage.js';

const HARMLESS = 'ANSI_QUOTES,PIPES_AS_CONCAT,NO_BACKSLASH_ESCAPES,HIGH_NOT_PRECEDENCE,PAD_CHAR_TO_FULL_LENGTH,NO_AUTO_VALUE_ON_ZERO';

/** A server of its own, because its defaults are for all suites. */
describeOn(
  [mariadb, inMatrix(mysqlServer)],
  'a service whose sessions are read-only, without autocommit and in another SQL mode by default',
  ({ type }) => {
    let server: SqlServer;
    let dataSource: DataSource;

    beforeAll(async () => {
      server = await (type === 'mariadb' ? startMariadb : startMysql)();
      const admin = await mysql.createConnection({ uri: server.url });
      await admin.query('CREATE DATABASE shop');
      await admin.query(`SET GLOBAL sql_mode = '${HARMLESS}${type === 'mariadb' ? ',ORACLE,EMPTY_STRING_IS_NULL' : ''}'`);
      await admin.query('SET GLOBAL autocommit = OFF');
      await admin.query('SET GLOBAL TRANSACTION READ ONLY');
      await admin.end();
      const all = [...migrations, ...outboxMigrations, ...outcomeMigrations];
      dataSource = await openDataSource({
        type: type === 'mariadb' ? 'mariadb' : 'mysql',
        url: `${server.url}/shop`,
        migrations: all,
        poolSize: 1,
      });
    });
    afterAll(async () => {
      await dataSource.destroy();
      await server.stop();
    });

    it('handles calls, and keeps each text as it is', async () => {
      const barrier = newBarrier(dataSource);
      expect([await answer(barrier, aCall('try', 'g-1')), await answer(barrier, aCall('confirm', 'g-1'))]).toMatchObject([
        { kind: 'succeeded' },
        { kind: 'succeeded' },
      ]);
      expect(await effectsOf(dataSource, 'g-1')).toEqual(['try', 'confirm']);
      const names = ['', "it's \\", '"tea"'];
      for (const name of names) await dataSource.query('INSERT INTO seat (name) VALUES (?)', [name]);
      const rows = await dataSource.query<{ name: string }[]>('SELECT name FROM seat');
      expect(rows.map(({ name }) => name).sort()).toEqual([...names].sort());
    });

    it('publishes events', async () => {
      const transactions = LocalTransactions.of(dataSource);
      const parts = { commits: new CommitListener(() => undefined), now: Date.now, hasCoordinator: false, hasEvents: true };
      const outbox = new Outbox({ ...parts, appender: new SqlAppender(transactions.dialect, parts), failpoints: noFailpoints });
      dataSource.subscribers.push(parts.commits);
      await transactions.run((manager) => outbox.publish(manager, 'order.placed', { id: 'e1', note: '' }));
      const rows = new EventRows(transactions, Date.now);
      expect(await rows.takeLease('a', 1_000)).toBe(true);
      expect(await rows.read(10)).toMatchObject([{ topic: 'order.placed', key: null }]);
    });

    it('keeps its connections', async () => {
      const read = () => LocalTransactions.of(dataSource).run((manager) => manager.query<object[]>('SELECT CONNECTION_ID() AS id'));
      expect(await read()).toEqual(await read());
    });

    it('is told which modes its statements cannot rely on', async () => {
      const modes = (await storageOf(dataSource).findRisks()).map((risk) => /sql_mode has (\w+)/.exec(risk)?.[1]);
      expect(modes).toEqual(type === 'mariadb' ? ['ORACLE', 'EMPTY_STRING_IS_NULL'] : []);
    });
  },
);
