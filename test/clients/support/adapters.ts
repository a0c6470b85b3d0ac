/** The adapters that the library ships, on PostgreSQL and MariaDB. docs/guides/database-clients.md quotes these lines. */
import { PrismaClient as MysqlPrismaClient } from '@generated/mysql';
import { PrismaClient } from '@generated/postgresql';
import { PrismaMariaDb } from '@prisma/adapter-mariadb';
import { PrismaPg } from '@prisma/adapter-pg';
import { type Database, drizzleDatabase, guardPool, kyselyDatabase, poolDatabase, prismaDatabase } from 'assent/participant/standalone';
import { sql } from 'drizzle-orm';
import { drizzle as drizzleOnMysql } from 'drizzle-orm/mysql2';
import { drizzle } from 'drizzle-orm/node-postgres';
import { CompiledQuery, Kysely, MysqlDialect, PostgresDialect } from 'kysely';
import * as mariadb from 'mariadb';
import { createPool } from 'mysql2';
import mysql from 'mysql2/promise';
import pg from 'pg';
import { mariadb as mariadbServer, postgres } from '../../support/databases.js';
import { POOL_SIZE, type Stack, stack } from './stack.js';

/** `end` resolves before the sockets have closed, so dropping the database may still end one of them with an error. */
export function pgPool(connectionString: string): pg.Pool {
  return guardPool(new pg.Pool({ connectionString, max: POOL_SIZE }).on('error', () => undefined));
}

function mysqlPool(uri: string): mysql.Pool {
  return guardPool(mysql.createPool({ uri, connectionLimit: POOL_SIZE }));
}

function mariadbPool(anyUrl: string): mariadb.Pool {
  const url = anyUrl.replace('mysql:', 'mariadb:');
  const pool = guardPool(mariadb.createPool(`${url}?connectionLimit=5&prepareCacheLength=0`), { size: 5 });
  return pool;
}

/** Adds the level that MariaDB has by default. */
function atUsualLevel<Tx>(database: Database<Tx>): Database<Tx> {
  return { ...database, isolationLevel: 'REPEATABLE READ' };
}

export function openPrisma(url: string) {
  const pool = pgPool(url);
  const prisma = new PrismaClient({ adapter: new PrismaPg(pool) });
  const database = { ...prismaDatabase(prisma, pool), isolationLevel: 'READ COMMITTED' as const };
  return { database, client: prisma, close: () => prisma.$disconnect().then(() => pool.end()) };
}

export function openPrismaOnMariadb(url: string) {
  const pool = mariadbPool(url);
  // The adapter pins an older version of the driver, whose types differ.
  const adapter = new PrismaMariaDb(pool as unknown as ConstructorParameters<typeof PrismaMariaDb>[0]);
  const prisma = new MysqlPrismaClient({ adapter });
  return { database: atUsualLevel(prismaDatabase(prisma, pool)), client: prisma, close: () => prisma.$disconnect().then(() => pool.end()) };
}

export function openDrizzle(url: string) {
  const pool = pgPool(url);
  const db = drizzle(pool);
  const database = { ...drizzleDatabase(db, pool), isolationLevel: 'READ COMMITTED' as const };
  return { database, client: db, close: () => pool.end() };
}

export const adapters: readonly Stack[] = [
  stack({ name: 'Prisma', server: postgres, open: openPrisma, execute: (tx, text) => tx.$executeRawUnsafe(text) }),
  stack({ name: 'Prisma', server: mariadbServer, open: openPrismaOnMariadb, execute: (tx, text) => tx.$executeRawUnsafe(text) }),
  stack({ name: 'Drizzle', server: postgres, open: openDrizzle, execute: (tx, text) => tx.execute(sql.raw(text)) }),
  stack({
    name: 'Drizzle',
    server: mariadbServer,
    open(url) {
      const pool = mysqlPool(url);
      const db = drizzleOnMysql(pool);
      return { database: atUsualLevel(drizzleDatabase(db, pool)), client: db, close: () => pool.end() };
    },
    execute: (tx, text) => tx.execute(sql.raw(text)),
  }),
  stack({
    name: 'Kysely',
    server: postgres,
    open(url) {
      const pool = pgPool(url);
      const db = new Kysely({ dialect: new PostgresDialect({ pool }) });
      const database = { ...kyselyDatabase(db, pool), isolationLevel: 'READ COMMITTED' as const };
      return { database, client: db, close: () => db.destroy() };
    },
    execute: (tx, text) => tx.executeQuery(CompiledQuery.raw(text)),
  }),
  stack({
    name: 'Kysely',
    server: mariadbServer,
    open(uri) {
      const pool = guardPool(createPool({ uri, connectionLimit: POOL_SIZE }));
      const db = new Kysely({ dialect: new MysqlDialect({ pool }) });
      return { database: atUsualLevel(kyselyDatabase(db, pool)), client: db, close: () => db.destroy() };
    },
    execute: (tx, text) => tx.executeQuery(CompiledQuery.raw(text)),
  }),
  stack({
    name: 'mariadb',
    server: mariadbServer,
    open(url) {
      const pool = mariadbPool(url);
      return { database: atUsualLevel(poolDatabase(pool)), client: pool, close: () => pool.end() };
    },
    execute: (tx, text) => tx.query(text),
  }),
];

/** Their conformance tests are part of the library's own suites, because they need no further packages. */
export const drivers: readonly Stack[] = [
  stack({
    name: 'pg',
    server: postgres,
    open(url) {
      const pool = pgPool(url);
      const database = { ...poolDatabase(pool), isolationLevel: 'READ COMMITTED' as const };
      return { database, client: pool, close: () => pool.end() };
    },
    execute: (tx, text) => tx.query(text),
  }),
  stack({
    name: 'mysql2',
    server: mariadbServer,
    open(url) {
      const pool = mysqlPool(url);
      return { database: atUsualLevel(poolDatabase(pool)), client: pool, close: () => pool.end() };
    },
    execute: (tx, text) => tx.query(text),
  }),
];
