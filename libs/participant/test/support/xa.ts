/** Calls the barrier of XA branches directly, without a service around it. Several on one database act like several processes. */
import { DataSource, type DataSourceOptions } from 'typeorm';
import type { TestServer } from '../../../../test/support/databases.js';
import { startTcpProxy, type TcpProxy } from '../../../../test/support/tcp-proxy.js';
import { XaBranches } from '../../src/databases/typeorm/xa/xa-branches.js';
import { XaMetrics } from '../../src/index.js';
import { DAY_MS, NOW_MS } from './barriers.js';
import { migrations } from './data-sources.js';

/** Acts as a separate process of the participant, without a coordinator. */
export function openXa(dataSource: DataSource, participant = 'theatre', formerly: readonly string[] = []): Promise<XaBranches> {
  return XaBranches.open(dataSource, {
    participant,
    formerly,
    barrier: { retentionMs: 30 * DAY_MS, now: () => NOW_MS },
    coordinator: { sendSigned: () => Promise.reject(new Error('no coordinator')) },
    metrics: new XaMetrics(participant),
    warn: () => undefined,
  });
}

/** Rolls back what a failed test has left prepared, because its database could not be dropped otherwise. Returns the gids. */
export async function rollBackAll({ database }: XaBranches): Promise<readonly string[]> {
  const left = await database.prepared();
  for (const branch of left) await database.rollBack(branch);
  return left.map(({ gid }) => gid);
}

export interface ProxiedXa {
  readonly dataSource: DataSource;
  readonly proxy: TcpProxy;
  readonly processes: readonly [XaBranches, XaBranches];
  close(): Promise<void>;
}

/** Two processes that reach their database through a proxy. */
export async function openProxiedXa(server: TestServer): Promise<ProxiedXa> {
  const database = await server.reuseDatabase();
  const url = new URL(database.url);
  const proxy = await startTcpProxy(Number(url.port));
  url.host = `127.0.0.1:${proxy.port}`;
  const options = { type: server.type, url: url.href, migrations, migrationsRun: true, poolSize: 10 } as DataSourceOptions;
  const dataSource = await new DataSource(options).initialize();
  const processes = [await openXa(dataSource), await openXa(dataSource)] as const;
  return {
    dataSource,
    proxy,
    processes,
    close: async () => {
      await rollBackAll(processes[0]);
      for (const process of processes) await process.close();
      await dataSource.destroy();
      await proxy.close();
      await database.drop();
    },
  };
}
