/** Restores the PostgreSQL dump of a service with an embedded coordinator, and runs the library's migrations on it. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { schemaStatements } from '@assent/participant/schema';
import type { TestDatabase } from '../support/databases.js';
import { queryOnce } from '../support/sql-connection.js';

export function dumpIn(file: string): string {
  return gunzipSync(readFileSync(join(__dirname, file))).toString();
}

/** Call this in a `describeOn`. Each test can then restore one dump, whose tables have `schemaVersion`, and gets its database's URL. */
export function restoringOn(server: { createDatabase(): Promise<TestDatabase> }) {
  let database: TestDatabase;
  beforeEach(async () => {
    database = await server.createDatabase();
  });
  afterEach(() => database.drop());

  return async (dump: string, schemaVersion: number): Promise<string> => {
    await queryOnce(database.url, dump);
    const migrations = await schemaStatements({ database: 'postgres', from: schemaVersion });
    await queryOnce(`${database.url}?schema=public`, migrations.join(';'));
    return database.url;
  };
}
