/** What a two-step saga costs the database server when 1, 2, 4 and 8 nodes share it. Each node gets the same number of sagas in flight. */
import { Pool } from 'undici';
import type { SqlConnection } from '../../../support/sql-connection.js';
import { closedLoop } from '../closed-loop.js';
import { familyCpuUs, serverWrites } from '../gauges.js';
import { transactionWork, twoStepSaga, type Work } from '../load/index.js';
import { type Bench, FULL_LOAD, noOpNames, type Scenario } from './scenario.js';

const NODE_COUNTS = [1, 2, 4, 8];

export const scaling: Scenario = {
  name: 'scaling',
  title: "the database's CPU time, commits and bytes for each saga, with 1, 2, 4 and 8 nodes",
  async run(bench) {
    const { ground, figures, say } = bench;
    const { url, connection } = await ground.database();
    const participants = noOpNames(await ground.noOpParticipant());
    const works: Work[] = [];
    for (const count of NODE_COUNTS) {
      say(`nodes: ${count}`);
      while (works.length < count) {
        const pool = new Pool((await ground.coordinator(url, participants)).baseUrl, { connections: FULL_LOAD });
        ground.started({ stop: () => pool.destroy() });
        works.push(transactionWork(pool, twoStepSaga));
      }
      await measure(bench, connection, works);
    }
    figures.add('scaling.stored_bytes', 'bytes', await storedBytesPerRow(connection));
  },
};

async function measure({ ground, settings, figures }: Bench, connection: SqlConnection, works: readonly Work[]): Promise<void> {
  const { pid } = (await ground.server()).process;
  const load = (durationMs: number) => Promise.all(works.map((work) => closedLoop(FULL_LOAD, durationMs, work)));
  const costs = async () => ({ ...(await serverWrites(connection)), cpuUs: familyCpuUs(pid) });
  await load(settings.warmUpMs);
  const before = await costs();
  const nodes = await load(settings.rounds * settings.roundMs);
  const after = await costs();
  const sum = (key: 'count' | 'perSecond' | 'failures') => nodes.reduce((total, node) => total + node[key], 0);
  const perSaga = (key: keyof typeof before) => (after[key] - before[key]) / sum('count');
  const name = `scaling.${works.length}`;
  figures.add(`${name}.tx_per_s`, 'per second', sum('perSecond'));
  figures.add(`${name}.cpu_us`, 'us', perSaga('cpuUs'));
  figures.add(`${name}.commits`, 'ratio', perSaga('commits'));
  figures.add(`${name}.log_bytes`, 'bytes', perSaga('redoBytes'));
  figures.add(`${name}.tx_per_core_s`, 'per second', 1_000_000 / perSaga('cpuUs'));
  figures.add(`${name}.failures`, 'count', sum('failures'));
}

/** The size of the table with its indexes and its free space, divided by its rows. */
async function storedBytesPerRow(connection: SqlConnection): Promise<number> {
  if (connection.dialect === 'mysql') await connection.query('ANALYZE TABLE global_transaction');
  const size =
    connection.dialect === 'postgres'
      ? "pg_total_relation_size('global_transaction')"
      : "(SELECT data_length + index_length FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = 'global_transaction')";
  const [[row]] = await connection.query(`SELECT ${size} / COUNT(*) AS bytes FROM global_transaction`);
  return Number(row?.bytes);
}
