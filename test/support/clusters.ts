/** Databases on a private Galera cluster, for what may depend on the node that an instance uses. */
import { type TestDatabase, testServer } from './databases.js';
import { administer } from './mysql-client.js';

export const galera = testServer('Galera', 'mariadb', 'ASSENT_TEST_GALERA');

export interface ClusterDatabase extends Pick<TestDatabase, 'name' | 'drop'> {
  /** The URLs of the database at each node. */
  readonly urls: readonly [string, string, string];
}

/** Creates an empty database, and returns when all nodes have it. */
export async function createClusterDatabase(): Promise<ClusterDatabase> {
  const { name, url, drop } = await galera.createDatabase();
  const at = (node: number) => Object.assign(new URL(url), { port: String(Number(new URL(url).port) + node) }).href;
  const urls = [at(0), at(1), at(2)] as const;
  for (const node of urls) await administer(node.replace(`/${name}`, ''), 'SET SESSION wsrep_sync_wait = 1; SELECT 1');
  return { name, urls, drop };
}
