/** The clients for which users write the adapter themselves, on PostgreSQL. docs/guides/database-clients.md quotes these lines. */
import { type EntityManager as MikroManager, MikroORM, type Options } from '@mikro-orm/postgresql';
import { type Database, guardPool } from 'assent/participant/standalone';
import createKnex, { type Knex } from 'knex';
import type pg from 'pg';
import { Sequelize, Transaction } from 'sequelize';
import { postgres } from '../../support/databases.js';
import { pgPool } from './adapters.js';
import { POOL_SIZE, type Stack, stack } from './stack.js';

function openKnex(url: string) {
  const pool = pgPool(url);
  const knex = createKnex({ client: 'pg', connectionPool: pool });
  const database: Database<Knex.Transaction> = { pool, isolationLevel: 'READ COMMITTED', transaction: (work) => knex.transaction(work) };
  return { database, client: knex, close: () => knex.destroy().then(() => pool.end()) };
}

function sequelizeDatabase(sequelize: Sequelize, size: number): Database<Transaction> {
  const manager = sequelize.connectionManager;
  const acquire = manager.getConnection.bind(manager);
  const [giveBack, close] = [manager.releaseConnection.bind(manager), manager.destroyConnection.bind(manager)];
  const connect = async () => {
    const connection = await acquire({ type: 'write' });
    const release = (destroy?: boolean) => (destroy ? void close(connection) : giveBack(connection));
    return Object.assign(connection, { release });
  };
  const pool = guardPool({ connect }, { size });
  manager.getConnection = () => pool.connect();
  manager.releaseConnection = (connection) => (connection as pg.PoolClient).release();
  manager.destroyConnection = async (connection) => (connection as pg.PoolClient).release(true);
  return { pool, isolationLevel: 'READ COMMITTED', transaction: (work) => sequelize.transaction(work) };
}

function mikroDatabase(orm: MikroORM, size: number): Database<MikroManager> {
  const client = orm.em.getKnex().client as Knex.Client;
  const [acquire, giveBack] = [client.acquireConnection.bind(client), client.releaseConnection.bind(client)];
  const connect = async () => {
    const connection = (await acquire()) as pg.Client;
    const release = (destroy?: boolean) => {
      if (destroy) void Object.assign(connection, { __knex__disposed: true }).end();
      void giveBack(connection);
    };
    return Object.assign(connection, { release });
  };
  const pool = guardPool({ connect }, { size });
  client.acquireConnection = () => pool.connect();
  client.releaseConnection = async (connection: pg.PoolClient) => connection.release();
  return { pool, isolationLevel: 'READ COMMITTED', transaction: (work) => orm.em.fork().transactional(work) };
}

export async function openMikro(clientUrl: string, entities: Options['entities'] = []) {
  const discovery = { warnWhenNoEntities: false };
  const orm = await MikroORM.init({ clientUrl, entities, discovery, pool: { min: 0, max: POOL_SIZE } });
  return { database: mikroDatabase(orm, POOL_SIZE), client: orm.em.fork(), close: () => orm.close() };
}

/** Sequelize runs a statement in a transaction through the instance that the transaction belongs to. */
type SequelizeTransaction = Transaction & { readonly sequelize: Sequelize };

export const recipes: readonly Stack[] = [
  stack({ name: 'Knex', server: postgres, open: openKnex, execute: (tx, sql) => tx.raw(sql) }),
  stack({
    name: 'Sequelize',
    server: postgres,
    open(url) {
      const sequelize = new Sequelize(url.replace('postgresql:', 'postgres:'), { logging: false, pool: { max: POOL_SIZE } });
      return { database: sequelizeDatabase(sequelize, POOL_SIZE), client: sequelize, close: () => sequelize.close() };
    },
    execute: (tx, sql) =>
      tx instanceof Transaction ? (tx as SequelizeTransaction).sequelize.query(sql, { transaction: tx }) : tx.query(sql),
  }),
  stack({ name: 'MikroORM', server: postgres, open: (url) => openMikro(url), execute: (em, sql) => em.execute(sql) }),
];
