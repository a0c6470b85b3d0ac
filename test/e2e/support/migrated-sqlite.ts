/** SQLite files that already have a coordinator's tables. To create those takes a third of a start, and most tests start a coordinator. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { openTransactionStore } from '@assent/store';

/** The suites of one worker share the content of the first such file. */
const CONTENT = Symbol.for('assent.test.migrated-sqlite');

/** Does nothing if the file exists. */
export async function createMigrated(file: string): Promise<void> {
  if (existsSync(file)) return;
  const migrated = Reflect.get(globalThis, CONTENT) as Buffer | undefined;
  if (migrated !== undefined) return writeFileSync(file, migrated, { mode: 0o600 });
  const { store } = await openTransactionStore({ url: `sqlite:${file}`, leaseMs: 30_000 });
  await store.close();
  Reflect.set(globalThis, CONTENT, readFileSync(file));
}
