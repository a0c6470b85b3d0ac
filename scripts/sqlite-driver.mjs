/**
 * Provides better-sqlite3 before Node 22.14 for tests and measurements; without it everything runs on libsql. Version 12 is no dependency, because npm compiles it
 * where its binaries cannot be downloaded, also for those who install Assent. Newer versions of Node have version 13, an optional dependency.
 */
import { cpSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { runNpm } from './npm.mjs';
import { cache } from './programs/provide.mjs';
import { root } from './root.mjs';
import { giveUp, say } from './say.mjs';

const PACKAGE = 'better-sqlite3@12.11.1';
const BINARY = 'build/Release/better_sqlite3.node';
/** See libs/database/src/sqlite/driver.ts. */
const NODE_API = 10;
/** SQLite is one huge file, which takes minutes with the package's own `-O3`. */
const QUICK_COMPILATION = '-O1';

export function provideSqliteDriver(speaker) {
  if (Number(process.versions.napi) >= NODE_API) return;
  const folder = join(root, 'node_modules/better-sqlite3');
  if (existsSync(join(folder, BINARY))) return;
  const cached = join(cache, `${PACKAGE}-${process.versions.modules}-${process.arch}`);
  if (!existsSync(cached)) install(speaker, cached);
  rmSync(folder, { recursive: true, force: true });
  // The binary is copied last, because it marks the copy as complete.
  cpSync(cached, folder, { recursive: true, verbatimSymlinks: true, filter: (path) => path !== join(cached, 'build') });
  cpSync(join(cached, BINARY), join(folder, BINARY));
}

/** The folder gets its name when it is complete, so that an interrupted compilation is repeated. */
function install(speaker, cached) {
  say(speaker, `installing ${PACKAGE} for Node ${process.versions.node}`);
  mkdirSync(cache, { recursive: true });
  const work = mkdtempSync(join(cache, `${basename(tmpdir())}-`));
  writeFileSync(join(work, 'package.json'), JSON.stringify({ allowScripts: { 'better-sqlite3': true } }));
  const args = ['install', '--prefix', '.', '--install-strategy=shallow', '--no-audit', '--no-fund', '--loglevel=error', PACKAGE];
  const { status, stderr } = runNpm(args, { cwd: work, env: { CFLAGS: QUICK_COMPILATION, ...process.env } });
  if (status === 0 && !existsSync(cached)) renameSync(join(work, 'node_modules/better-sqlite3'), cached);
  rmSync(work, { recursive: true, force: true });
  if (status !== 0) giveUp(speaker, `npm ${args.join(' ')} failed:\n${stderr}`);
}

if (process.argv[1] === fileURLToPath(import.meta.url)) provideSqliteDriver('test');
