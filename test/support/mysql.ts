/** A private MySQL, as `mariadb.ts` has a private MariaDB. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { cp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { freePort } from './ports.ts';
import { cache, findProgram } from './programs.ts';
import { firstOptions, folderOptions, runSqlServer, type SqlServer, type SqlServerOptions } from './sql-server.ts';

/** True when this machine can run a private MySQL. */
export function mysqlIsInstalled(): boolean {
  return findMysql() !== null;
}

/** Starts a server and waits until it answers. Throws when there is no MySQL or it does not come up. */
export async function startMysql(options: SqlServerOptions = {}): Promise<SqlServer> {
  const found = findMysql();
  if (found === null) throw new Error('MySQL is not installed');
  const dataDir = options.dataDir ?? mkdtempSync(join(tmpdir(), 'assent-mysql-'));
  // `auto.cnf` has the UUID of the server, which the members of a group must not share.
  const filter = (path: string) => basename(path) !== 'auto.cnf';
  if (!existsSync(join(dataDir, 'mysql'))) await cp(emptyData(found), dataDir, { recursive: true, filter });
  const args = ['--mysqlx=OFF', '--secure-file-priv=NULL', ...(options.args ?? [])];
  return runSqlServer({ title: 'MySQL', program: found.program, args, port: options.port ?? (await freePort()), dataDir });
}

interface Program {
  readonly program: string;
  readonly version: string;
}

/** Debian's `mysqld` is MariaDB. */
function findMysql(): Program | null {
  const program = findProgram('mysqld');
  if (program === null) return null;
  const version = /Ver (\S+)/.exec(execFileSync(program, ['--no-defaults', '--version'], { encoding: 'utf8' }))?.[1];
  return version === undefined || version.includes('MariaDB') ? null : { program, version };
}

/** The data of a new server, made once for each version: MySQL takes seconds for it. */
function emptyData({ program, version }: Program): string {
  const folder = join(cache, `mysql-data-${version}`);
  if (existsSync(folder)) return folder;
  mkdirSync(cache, { recursive: true });
  // The name lets `scripts/guardian.mjs` remove it after an interrupted run.
  const work = mkdtempSync(join(cache, `${basename(tmpdir())}-`));
  execFileSync(program, [...firstOptions, ...folderOptions(work), '--innodb-redo-log-capacity=8M', '--initialize-insecure'], {
    stdio: 'ignore',
  });
  try {
    renameSync(work, folder);
  } catch (failed) {
    // Another run has made it in the meantime.
    rmSync(work, { recursive: true, force: true });
    if (!existsSync(folder)) throw failed;
  }
  return folder;
}
