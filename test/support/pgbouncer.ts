/** A private PgBouncer in transaction mode, on loopback, in front of a private PostgreSQL. */
import type { ChildProcess } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { LaunchedProcess } from '../../libs/runtime/src/processes/index.ts';
import { answersQueries, type PostgresServer, postgresIsInstalled } from './postgres.ts';
import { findProgram, findUnprivileged, unprivileged } from './programs.ts';

export interface Pgbouncer {
  readonly process: ChildProcess;
  stop(): Promise<void>;
}

export function pgbouncerIsInstalled(): boolean {
  return postgresIsInstalled() && findProgram('pgbouncer') !== null;
}

/** Serves all databases of `server` at `port`, and waits until it answers. Its files are in the folder of the server. */
export async function startPgbouncer({ folder, port: serverPort }: PostgresServer, port: number): Promise<Pgbouncer> {
  const [settings, users] = [join(folder, 'pgbouncer.ini'), join(folder, 'pgbouncer.users')];
  writeFileSync(users, '"postgres" ""\n');
  // With round robin, consecutive transactions of a client use different sessions whenever the pool has several.
  writeFileSync(
    settings,
    `[databases]
* = host=127.0.0.1 port=${serverPort}
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = ${port}
unix_socket_dir =
auth_type = trust
auth_file = ${users}
pool_mode = transaction
server_round_robin = 1
max_client_conn = 300
`,
  );
  const pooler = new LaunchedProcess(findUnprivileged('pgbouncer'), [settings], {
    ...unprivileged,
    name: 'PgBouncer',
    cwd: folder,
    stdio: ['ignore', 'ignore', 'ignore'],
  });
  await pooler.until(() => answersQueries(`postgresql://postgres@127.0.0.1:${port}/postgres`));
  return { process: pooler.child, stop: () => pooler.kill() };
}
