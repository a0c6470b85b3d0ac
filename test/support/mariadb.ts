/**
 * A private MariaDB on a free port with its data in a temporary folder, for tests, the benchmark and fault scripts.
 * No network beyond loopback, no password, nothing of the system's own server is touched.
 */
import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePort } from './ports.ts';
import { findProgram } from './programs.ts';
import { firstOptions, folderOptions, runSqlServer, type SqlServer, type SqlServerOptions } from './sql-server.ts';

export type MariadbServer = SqlServer;
export type MariadbOptions = SqlServerOptions;

/** True when this machine can run a private MariaDB. */
export function mariadbIsInstalled(): boolean {
  return findProgram('mariadbd') !== null && findProgram('mariadb-install-db') !== null;
}

/** Starts a server and waits until it answers. Throws when MariaDB is not installed or does not come up. */
export async function startMariadb(options: MariadbOptions = {}): Promise<MariadbServer> {
  const program = findProgram('mariadbd');
  const installer = findProgram('mariadb-install-db');
  if (program === null || installer === null) throw new Error('MariaDB is not installed');
  const dataDir = options.dataDir ?? mkdtempSync(join(tmpdir(), 'assent-mariadb-'));
  if (!existsSync(join(dataDir, 'mysql'))) {
    const [noDefaults = '', ...user] = firstOptions;
    const install = [noDefaults, ...folderOptions(dataDir), '--auth-root-authentication-method=normal', '--skip-test-db', ...user];
    await promisify(execFile)(installer, install);
  }
  return runSqlServer({ title: 'MariaDB', program, args: options.args ?? [], port: options.port ?? (await freePort()), dataDir });
}
