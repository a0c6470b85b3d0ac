/** Counts the rows and index entries that a database server reads for some work. The data source must have only one connection. */
import type { DataSource } from 'typeorm';

const OF_POSTGRES = `SELECT (SELECT SUM(seq_tup_read) FROM pg_stat_user_tables) + (SELECT SUM(idx_tup_read) FROM pg_stat_user_indexes) AS "Value"`;
/** MariaDB counts the index entries that it rejects inside the storage engine separately. */
const OF_MYSQL = "SHOW SESSION STATUS WHERE Variable_name LIKE 'Handler_read%' OR Variable_name = 'Handler_icp_attempts'";

async function readSoFar(dataSource: DataSource): Promise<number> {
  const isPostgres = dataSource.options.type === 'postgres';
  if (isPostgres) await dataSource.query('SELECT pg_stat_force_next_flush()');
  const counters = await dataSource.query<{ readonly Value: string }[]>(isPostgres ? OF_POSTGRES : OF_MYSQL);
  return counters.reduce((sum, { Value }) => sum + Number(Value), 0);
}

export async function rowsReadBy(dataSource: DataSource, work: () => Promise<unknown>): Promise<number> {
  const before = await readSoFar(dataSource);
  await work();
  return (await readSoFar(dataSource)) - before;
}
