import type { DataSourceOptions } from 'typeorm';
import { type ClusterDatabase, createClusterDatabase, galera } from '../../../../../test/support/clusters.js';
import { describeOn } from '../../../../../test/support/databases.js';
import { migrations } from '../../../test/support/data-sources.js';
import { openDataSource } from '../../index.js';

describeOn(galera, 'migrations of a service', () => {
  let database: ClusterDatabase;
  const open = async (url: string) => {
    const options: DataSourceOptions = { type: 'mariadb', url, migrations };
    return openDataSource(options);
  };

  beforeEach(async () => {
    database = await createClusterDatabase();
  });
  afterEach(() => database.drop());

  it('run once if instances start together at several nodes', async () => {
    const dataSources = await Promise.all([...database.urls, database.urls[0]].map(open));
    const recorded = await dataSources[0]?.query('SELECT name FROM migrations');
    expect(recorded).toHaveLength(migrations.length);
    for (const dataSource of dataSources) await dataSource.destroy();
  });
});
