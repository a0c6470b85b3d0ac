/** Streaming replication between private PostgreSQL servers, with the steps that a cluster manager takes. */
import { execFile } from 'node:child_process';
import { chownSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type PostgresOptions, type PostgresServer, startPostgres } from './postgres.ts';
import { findUnprivileged, unprivileged } from './programs.ts';
import { queryOnce } from './sql-connection.ts';

/** On a busy machine. */
const WITHIN_MS = 120_000;

/** Copies `primary`, starts the copy as its asynchronous standby, and waits until it streams. */
export async function startStandby(primary: PostgresServer, options: Omit<PostgresOptions, 'folder'> = {}): Promise<PostgresServer> {
  const folder = mkdtempSync(join(tmpdir(), 'assent-standby-'));
  if (unprivileged.uid !== undefined) chownSync(folder, unprivileged.uid, unprivileged.gid);
  const args = ['-d', primary.url, '-D', join(folder, 'data'), '--write-recovery-conf', '--checkpoint=fast', '--no-sync'];
  await promisify(execFile)(findUnprivileged('pg_basebackup'), args, { ...unprivileged, cwd: folder });
  const standby = await startPostgres({ ...options, folder });
  await untilFound(primary, "SELECT FROM pg_stat_replication WHERE state = 'streaming'");
  return standby;
}

/** Makes commits wait for the standby, and returns when the standby has everything that was committed before. */
export async function makeSynchronous(primary: PostgresServer): Promise<void> {
  await changeSetting(primary, 'synchronous_standby_names', '*');
  await untilFound(primary, "SELECT FROM pg_stat_replication WHERE sync_state = 'sync'");
  const [now] = await queryOnce(primary.url, 'SELECT pg_current_wal_flush_lsn() AS lsn');
  await untilFound(primary, `SELECT FROM pg_stat_replication WHERE flush_lsn >= '${String(now?.lsn)}'`);
}

/** Makes the standby a primary that waits for no standby of its own. */
export async function promote(standby: PostgresServer): Promise<void> {
  await changeSetting(standby, 'synchronous_standby_names', '');
  await queryOnce(standby.url, 'SELECT pg_promote(false)');
  await untilFound(standby, 'SELECT WHERE NOT pg_is_in_recovery()');
}

/** Changes a setting of the whole server, and waits until new sessions have it. */
export async function changeSetting(server: PostgresServer, name: string, value: string): Promise<void> {
  await queryOnce(server.url, `ALTER SYSTEM SET ${name} = ?`, [value]);
  await queryOnce(server.url, 'SELECT pg_reload_conf()');
  await untilFound(server, `SELECT WHERE current_setting('${name}') = '${value}'`);
}

async function untilFound({ url }: PostgresServer, sql: string): Promise<void> {
  const deadline = performance.now() + WITHIN_MS;
  while ((await queryOnce(url, sql)).length === 0) {
    if (performance.now() > deadline) throw new Error(`No row within ${WITHIN_MS} ms for: ${sql}`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}
