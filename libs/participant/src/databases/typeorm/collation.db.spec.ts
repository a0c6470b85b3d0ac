import { describeOn, mariadb, mysqlServer } from '../../../../../test/support/databases.js';
import { openDataSource, openOn } from '../../../test/support/data-sources.js';
import { LocalTransactions } from '../../index.js';

describeOn([mariadb, mysqlServer], 'the collation of the connections', (server) => {
  it.each([
    ['utf8mb4_unicode_ci', 'utf8mb4_unicode_ci'],
    ['utf8mb4_bin', 'utf8mb4_bin'],
    ['utf8_unicode_ci', 'utf8mb4_unicode_ci'],
    [undefined, 'utf8mb4_unicode_ci'],
    ['latin1_swedish_ci', expect.stringMatching(/^utf8mb4_/)],
  ])('follows the charset %s of the data source', async (charset, collation) => {
    const { dataSource, close } = await openDataSource(openOn(server), charset === undefined ? {} : { charset });
    const read = "SELECT @@collation_connection AS name, '🍵' AS text";
    const inside = await LocalTransactions.of(dataSource).run((manager) => manager.query<unknown>(read));
    const outside = await dataSource.query<unknown>(read);
    await close();
    expect([inside, outside]).toEqual(Array(2).fill([{ name: collation, text: '🍵' }]));
  });
});
