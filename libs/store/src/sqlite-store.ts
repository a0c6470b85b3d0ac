/** `@assent/store/sqlite`: the SQLite store and its schema. The simulator imports them from here, which loads no driver for a server. */
export { entities, migrations, migrationsTableName } from './schema/index.js';
export { SqliteTransactionStore } from './sqlite/sqlite-transaction-store.js';
