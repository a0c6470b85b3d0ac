/** dtm in its default configuration, on a MariaDB server of its own. It is built from its Go module, which needs Go. */
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { LaunchedProcess } from '../../../libs/runtime/src/processes/index.js';
import { startMariadb } from '../../support/mariadb.js';
import { freePort } from '../../support/ports.js';
import { queryOnce } from '../../support/sql-connection.js';
import type { Ground } from './ground.js';

const MODULE = 'github.com/dtm-labs/dtm@v1.19.0';

/** Returns the URL of the server. */
export async function startDtm(ground: Ground): Promise<string> {
  const cwd = ground.folder();
  buildIn(cwd);
  const { url } = ground.started(await startMariadb());
  for (const sql of readFileSync(join(cwd, 'sqls/dtmsvr.storage.mysql.sql'), 'utf8').split(/;\s*$/m))
    if (sql.trim() !== '') await queryOnce(url, sql);
  const { hostname, port, username, password } = new URL(url);
  const Store = { Driver: 'mysql', Host: hostname, Port: Number(port), User: username, Password: password };
  const ports = { HttpPort: await freePort(), GrpcPort: await freePort() };
  writeFileSync(join(cwd, 'bench.yml'), JSON.stringify({ Store, ...ports }, null, 1));
  const server = new LaunchedProcess('./dtm', ['-c', 'bench.yml'], { name: 'dtm', cwd, env: {}, stdio: ['ignore', 'ignore', 'ignore'] });
  ground.started({ stop: () => server.kill() });
  const baseUrl = `http://127.0.0.1:${ports.HttpPort}`;
  await server.untilOk(`${baseUrl}/api/dtmsvr/newGid`);
  return baseUrl;
}

function buildIn(cwd: string): void {
  const go = (...args: readonly string[]) => execFileSync('go', args, { cwd, encoding: 'utf8' });
  cpSync((JSON.parse(go('mod', 'download', '-json', MODULE)) as { readonly Dir: string }).Dir, cwd, { recursive: true });
  execFileSync('chmod', ['-R', 'u+w', cwd]);
  // dtm has no setting for its address, and would accept transactions from the whole network.
  const listeners = join(cwd, 'dtmsvr/svr.go');
  writeFileSync(listeners, readFileSync(listeners, 'utf8').replaceAll('Sprintf(":%d"', 'Sprintf("127.0.0.1:%d"'));
  go('build', '-trimpath', '-o', 'dtm', '.');
}
