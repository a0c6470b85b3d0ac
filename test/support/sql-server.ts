/** What private SQL servers have in common: a process on loopback whose data are in a folder of its own. */
import type { ChildProcess } from 'node:child_process';
import { mkdirSync, rmSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import mysql from 'mysql2/promise';
import { LaunchedProcess, type LaunchOptions } from '../../libs/runtime/src/processes/index.ts';

export interface SqlServer {
  /** `mysql://root@127.0.0.1:port`, without a database. */
  readonly url: string;
  readonly port: number;
  readonly dataDir: string;
  readonly process: ChildProcess;
  /** Sends a signal; after SIGKILL or SIGTERM waits until the server is gone. The data stay. */
  kill(signal?: NodeJS.Signals): Promise<void>;
  /** Ends the server and removes its data. */
  stop(): Promise<void>;
}

export interface SqlServerOptions {
  /** Further server options. */
  readonly args?: readonly string[];
  /** With `dataDir`: restarts an earlier server where it was. */
  readonly port?: number;
  readonly dataDir?: string;
}

/** A server program and the folder and port it is to use; the folder holds the server's system tables already. */
export interface SqlServerProcess {
  readonly title: string;
  readonly program: string;
  readonly args: readonly string[];
  readonly port: number;
  readonly dataDir: string;
  /** For a server that needs another user or environment than the tests. */
  readonly spawning?: Pick<LaunchOptions, 'cwd' | 'env' | 'uid' | 'gid'>;
}

/** `--no-defaults` must be the first option of all. */
export const firstOptions: readonly string[] = ['--no-defaults', ...(userInfo().uid === 0 ? ['--user=root'] : [])];

/**
 * Options that name the server's folders. A server that starts removes all temporary tables of its temporary folder, so two servers must not share one.
 * The dot keeps that folder from being taken for a database.
 */
export function folderOptions(dataDir: string): string[] {
  const temporary = join(dataDir, '.tmp');
  mkdirSync(temporary, { recursive: true });
  return [`--datadir=${dataDir}`, `--tmpdir=${temporary}`];
}

/** Starts the process and waits until it answers. */
export async function runSqlServer({ title, program, args, port, dataDir, spawning }: SqlServerProcess): Promise<SqlServer> {
  const options = [...firstOptions, ...folderOptions(dataDir), ...serverOptions(dataDir, port), ...args];
  const server = new LaunchedProcess(program, options, { ...spawning, name: title, stdio: ['ignore', 'ignore', 'ignore'] });
  const url = `mysql://root@127.0.0.1:${port}`;
  await server.until(() => acceptsConnections(url));
  return {
    url,
    port,
    dataDir,
    process: server.child,
    kill: (signal) => server.kill(signal),
    async stop() {
      await server.kill();
      rmSync(dataDir, { recursive: true, force: true });
    },
  };
}

/** Options that MariaDB and MySQL share. */
function serverOptions(dataDir: string, port: number): string[] {
  return [
    // In the data folder. Its whole path can be longer than the name of a socket may be.
    '--socket=server.sock',
    `--pid-file=${join(dataDir, 'server.pid')}`,
    `--port=${port}`,
    '--bind-address=127.0.0.1',
    '--skip-log-bin',
    '--innodb-flush-log-at-trx-commit=1',
    '--innodb-buffer-pool-size=256M',
    '--max-connections=500',
    '--max-allowed-packet=64M',
    '--character-set-server=utf8mb4',
  ];
}

async function acceptsConnections(url: string): Promise<boolean> {
  const connection = await mysql.createConnection({ uri: url, connectTimeout: 5_000 });
  await connection.end();
  return true;
}
