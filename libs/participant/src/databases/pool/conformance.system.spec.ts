import { databaseConformance } from '@assent/testing';
import mysql from 'mysql2/promise';
import pg from 'pg';
import {
  describeOn,
  inMatrix,
  mariadb,
  mysqlServer,
  postgres,
  type TestDatabase,
  type TestServer,
} from '../../../../../test/support/databases.js';
import { guardPool, poolDatabase } from './index.js';

function urlOn(server: TestServer): () => string {
  let database: TestDatabase;
  beforeAll(async () => {
    database = await server.createDatabase('assent_pool');
  });
  afterAll(() => database.drop());
  return () => database.url;
}

describeOn(postgres, 'a guarded pool of pg', (server) => {
  const url = urlOn(server);
  databaseConformance({
    open() {
      const pool = guardPool(new pg.Pool({ connectionString: url(), max: 5 }));
      return { database: { ...poolDatabase(pool), isolationLevel: 'READ COMMITTED' }, client: pool, close: () => pool.end() };
    },
    execute: (through, sql) => through.query(sql),
  });
});

describeOn([mariadb, inMatrix(mysqlServer)], 'a guarded pool of mysql2', (server) => {
  const url = urlOn(server);
  databaseConformance({
    open() {
      const pool = guardPool(mysql.createPool({ uri: url(), connectionLimit: 5 }));
      return { database: { ...poolDatabase(pool), isolationLevel: 'REPEATABLE READ' }, client: pool, close: () => pool.end() };
    },
    execute: (through, sql) => through.query(sql),
  });
});
