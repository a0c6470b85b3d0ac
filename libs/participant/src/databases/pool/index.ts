/** Local transactions on a connection pool that the library shares with any database client (docs/database-clients.md). */
export { openPool } from './open-pool.js';
export * from './public.js';
