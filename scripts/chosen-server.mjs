/** The SQL server that `npm run faults` and `npm run bench` run on. */
import { provideOrExit } from './programs/provide.mjs';
import { giveUp } from './say.mjs';

/** With PostgreSQL as the coordinator's database, the services of the shop still use MariaDB. */
const servers = { mariadb: ['mariadb'], mysql: ['mysql'], postgres: ['postgres', 'mariadb'] };

/** Reads `--server mariadb|mysql|postgres` from `args`, provides that server, and passes its name in the environment. */
export function provideChosenServer(speaker, args) {
  const at = args.findIndex((arg) => /^--server(=|$)/.test(arg));
  const name = at < 0 ? 'mariadb' : (args[at].split('=')[1] ?? args[at + 1]);
  if (!Object.hasOwn(servers, name)) giveUp(speaker, '--server must be mariadb, mysql or postgres');
  process.env.ASSENT_SQL_SERVER = name;
  for (const server of servers[name]) provideOrExit(speaker, server);
}
