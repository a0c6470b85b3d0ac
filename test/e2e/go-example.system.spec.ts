/** The participant in Go (examples/go) with its SQLite file. Every run has the same tests for the one in Python. */
import { join } from 'node:path';
import { sqliteDriver } from '@assent/database/sqlite';
import { describeInMatrix } from '../support/databases.js';
import { captureWarnings } from '../support/warnings.js';
import { canRunGo, prepareGo } from './support/hotel-process.js';
import { type Example, hotelSuite } from './support/hotel-suite.js';

async function prepare(folder: string): Promise<Example> {
  const file = join(folder, 'hotel.sqlite');
  const sql = (statement: string): string => {
    const database = new (sqliteDriver())(file, { timeout: 30_000 });
    try {
      const prepared = database.prepare(statement);
      if (!prepared.reader) return String(prepared.run().changes);
      return prepared
        .all()
        .flatMap((row) => Object.values(row as object))
        .join('\n');
    } finally {
      database.close();
    }
  };
  return { command: await prepareGo(folder), environment: { DATABASE_FILE: file }, sql, stop: () => Promise.resolve() };
}

(canRunGo ? describeInMatrix : describe.skip)('the example in Go', () => {
  captureWarnings('does not serve dry-run-', 'does not serve "deliver"');
  hotelSuite(prepare, { age: "UPDATE branch_barrier SET written_at = unixepoch('now', '-40 days')" });
});
