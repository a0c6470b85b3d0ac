/** A table in a data source that the library watches, to which the handlers of a test write outside any branch. */
import { LocalTransactions } from '@assent/participant';
import type { DataSource } from 'typeorm';
import { type OpenDatabase, openDataSource, openSqlite } from '../../../libs/participant/test/support/data-sources.js';

/** The table is empty at the start of each test of the enclosing `describe`. */
export function useLedger(open: OpenDatabase = openSqlite()) {
  let dataSource: DataSource;
  let close: () => Promise<void>;
  const warnings: string[] = [];

  beforeAll(async () => {
    ({ dataSource, close } = await openDataSource(open));
    LocalTransactions.of(dataSource, { isolationLevel: 'READ COMMITTED' });
    await dataSource.query('CREATE TABLE ledger (id INT)');
  });
  beforeEach(async () => {
    await dataSource.query('DELETE FROM ledger');
    warnings.length = 0;
    jest.spyOn(process, 'emitWarning').mockImplementation((warning) => void warnings.push(String(warning)));
  });
  afterEach(() => jest.restoreAllMocks());
  afterAll(() => close());

  return {
    warnings,
    write: () => dataSource.query<unknown>('INSERT INTO ledger VALUES (1)').then(() => ['written']),
    rows: async () => (await dataSource.query<unknown[]>('SELECT id FROM ledger')).length,
    /** Lasts until the end of the test. */
    inProduction: () => void jest.replaceProperty(process, 'env', { ...process.env, NODE_ENV: 'production' }),
  };
}
