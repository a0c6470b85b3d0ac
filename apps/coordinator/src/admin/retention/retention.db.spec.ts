import { inChunks, type OpenedStore, openTransactionStore } from '@assent/store';
import { begin } from '../../../../../libs/store/src/mysql/sql/transactions.js';
import { aBegin, bits63 } from '../../../../../test/contract/support/rows.js';
import { createTestDatabase, describeOn, mariadb, type TestDatabase } from '../../../../../test/support/databases.js';
import { Retention } from './retention.js';

const BATCH = 100;
const EVENTS = 20_000;

describeOn(mariadb, 'a batch of the retention', () => {
  let database: TestDatabase;
  let opened: OpenedStore;

  beforeAll(async () => {
    database = await createTestDatabase();
    // One connection, so that the test reads the counters of the one that is measured.
    opened = await openTransactionStore({ url: database.url, leaseMs: 5_000, poolSize: 1 });
    const incarnation = bits63();
    await opened.store.enter({ incarnation, name: 'a' });
    const gids = Array.from({ length: EVENTS }, (_, place) => `tx-${String(place).padStart(5, '0')}`);
    for (const chunk of inChunks(gids, 1_000)) {
      const rows = chunk.map((gid) => aBegin(gid, null, { status: 'committed', createdAtMs: 1 }));
      await opened.dataSource.query(begin(rows, bits63(), incarnation));
    }
    await opened.dataSource.query('UPDATE global_transaction SET finished_at = 1');
    const event = "gid, 1, 'checkout', 'committed', '{}', 1";
    await opened.dataSource.query(
      `INSERT INTO outbox (gid, version, name, status, body, created_at, incarnation) SELECT ${event}, 1 FROM global_transaction`,
    );
    await opened.dataSource.query(
      `INSERT INTO outbox_refused (gid, version, name, status, body, created_at, cause, tried_at) SELECT ${event}, '', 1 FROM global_transaction`,
    );
    await opened.dataSource.query('ANALYZE TABLE global_transaction, outbox, outbox_refused');
  });
  afterAll(async () => {
    await opened.store.close();
    await database.drop();
  });

  it('reads only the events of its transactions, however many wait to be published', async () => {
    const { dataSource } = opened;
    await dataSource.query('FLUSH STATUS');
    const purged = await new Retention(dataSource, { keepFinishedMs: 1, retentionMs: 1 }).purge('delete', BATCH);
    const counters = await dataSource.query<{ Value: string }[]>("SHOW SESSION STATUS LIKE 'Handler_read%'");
    expect(purged).toMatchObject({ examined: BATCH, deleted: 0 });
    expect(counters.reduce((sum, { Value: value }) => sum + Number(value), 0)).toBeLessThan(10 * BATCH);
  });
});
