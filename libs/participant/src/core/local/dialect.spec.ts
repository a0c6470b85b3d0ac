import { openDataSource } from '../../index.js';

it('names the supported databases, and what to do for another one', async () => {
  const opened = openDataSource({ type: 'mssql', host: 'localhost' });
  await expect(opened).rejects.toThrow(
    /^Assent cannot use a data source of the type mssql\. Set `type` to mysql, mariadb, postgres or better-sqlite3, or implement .*any-language\.md describes\.$/,
  );
});
