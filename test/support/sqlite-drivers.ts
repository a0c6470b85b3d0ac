/** The SQLite drivers of this test run. Before Node 22.14, better-sqlite3 has to be compiled, which only the system tier does. */
import { type SqliteDriverName, sqliteDriver } from '@assent/database/sqlite';

export const defaultSqliteDriver: SqliteDriverName = sqliteDriver() === sqliteDriver('libsql') ? 'libsql' : 'better-sqlite3';

export const sqliteDrivers: readonly SqliteDriverName[] = [...new Set([defaultSqliteDriver, 'libsql'] as const)];
