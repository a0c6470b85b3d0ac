/** The exports with which users connect their database client. */
export { type Database, drizzleDatabase, kyselyDatabase, poolDatabase, prismaDatabase } from './adapters.js';
export { type GuardPoolOptions, guardPool } from './guard-pool.js';
