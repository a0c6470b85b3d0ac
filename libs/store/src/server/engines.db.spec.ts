/** MariaDB and PostgreSQL stand in for the other engines, by reporting their versions or by imitating their catalogs. */
import { describeOn, mariadb, mysqlServer, postgres, type TestServer } from '../../../../test/support/databases.js';
import { startMariadb } from '../../../../test/support/mariadb.js';
import { queryOnce } from '../../../../test/support/sql-connection.js';
import { inspectDatabase, openTransactionStore } from '../open.js';

const open = async (url: string) => (await openTransactionStore({ url, leaseMs: 5_000 })).store.close();

async function expectRefusal(url: string, words: string): Promise<void> {
  const text: unknown = expect.stringContaining(words);
  await expect(open(url)).rejects.toMatchObject({ name: 'UnusableServerError', message: text });
  expect(await inspectDatabase(url, 5_000)).toContainEqual(expect.objectContaining({ state: 'problem', detail: text }));
}

async function withDatabase(server: TestServer, use: (url: string) => Promise<void>): Promise<void> {
  const database = await server.createDatabase();
  await use(database.url).finally(() => database.drop());
}

describeOn(mariadb, 'a coordinator', () => {
  it('refuses TiDB before it creates its database', async () => {
    const server = await startMariadb({ args: ['--version=8.0.11-TiDB-v8.5.6'] });
    await expectRefusal(`${server.url}/assent`, 'is TiDB').finally(() => server.stop());
  });
});

describeOn([mariadb, mysqlServer], 'a coordinator', (server) => {
  it('refuses a table of its own that has no transactions', () =>
    withDatabase(server, async (url) => {
      await queryOnce(url, 'CREATE TABLE notes (id INT) ENGINE=MyISAM');
      await open(url);
      await queryOnce(url, 'ALTER TABLE coordinator_node ENGINE=MyISAM');
      await expectRefusal(url, 'coordinator_node uses the engine MyISAM');
    }));
});

describeOn(postgres, 'a coordinator', (server) => {
  it('refuses an unlogged table, a table of Citus, and CockroachDB', () =>
    withDatabase(server, async (url) => {
      await open(url);
      await queryOnce(url, 'ALTER TABLE outbox SET UNLOGGED');
      await expectRefusal(url, 'outbox is unlogged');
      await queryOnce(url, "ALTER TABLE outbox SET LOGGED; CREATE TABLE pg_dist_partition AS SELECT 'pg_am'::regclass AS logicalrelid");
      await open(url);
      await queryOnce(url, "INSERT INTO pg_dist_partition VALUES ('global_transaction')");
      await expectRefusal(url, 'global_transaction is distributed by Citus');
      await queryOnce(url, "CREATE FUNCTION public.version() RETURNS text RETURN 'CockroachDB CCL v26.1.0'");
      await queryOnce(url, `ALTER DATABASE ${new URL(url).pathname.slice(1)} SET search_path = public, pg_catalog`);
      await expectRefusal(url, 'is CockroachDB');
    }));
});
