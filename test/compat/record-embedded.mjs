/**
 * The part of `record.mjs` that runs inside the work tree of a released build whose program embeds the coordinator. It calls `leaveEmbedded`
 * on a private PostgreSQL and dumps the database while the program still runs, which gives the state after a crash. The arguments are the
 * paths of the program and of the dump.
 */
import { execFileSync } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';

const [program, dump] = process.argv.slice(2);
const { findProgram } = await import('../support/programs.ts');
const { startPostgres } = await import(`${process.cwd()}/test/support/postgres.ts`);

async function until(what, condition) {
  const deadline = Date.now() + 60_000;
  while (!(await condition())) {
    if (Date.now() > deadline) throw new Error(`Timed out waiting until ${what}`);
    await pause(50);
  }
}

const server = await startPostgres();
const tables = execFileSync(process.execPath, ['dist/apps/coordinator/src/cli.js', 'schema', 'postgres']);
execFileSync(findProgram('psql'), [server.url], { input: tables });
await (await import(program)).leaveEmbedded({ database: server.url, logger: console, until });
execFileSync(findProgram('pg_dump'), ['--inserts', '--no-owner', '--file', dump, server.url]);
// The program's connections break when the server stops.
process.on('uncaughtException', () => undefined);
await server.stop();
process.exit(0);
