/**
 * Runs a command with a temporary folder of its own, then ends all processes that it has started and removes the folder. The same happens
 * when the pipe from `guarded.mjs` closes, because that process has ended, even by SIGKILL.
 */

import { spawn } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { Socket } from 'node:net';
import { basename, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { descendants } from './processes.mjs';
import { cache } from './programs/provide.mjs';
import { root } from './root.mjs';
import { folderForTests, V8_OPTIONS } from './test-workers.mjs';

/** A process that waits for a device does not end at once when it is killed. */
const MAX_END_MS = 60_000;

const folder = mkdtempSync(join(folderForTests(), 'assent-'));
// For PostgreSQL, which runs as another user if the tests run as root.
chmodSync(folder, 0o711);

const code = await new Promise((resolve) => {
  const stop = () => resolve(1);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, stop);
  new Socket({ fd: 3 }).on('error', stop).on('close', stop).resume();
  const command = spawn(process.execPath, [...V8_OPTIONS, join(root, 'scripts/run.mjs'), ...process.argv.slice(2)], {
    env: { ...process.env, TMPDIR: folder },
    stdio: 'inherit',
  });
  command.once('exit', (exitCode) => resolve(exitCode ?? 1));
});
await endProcesses();
rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
const unfinished = existsSync(cache) ? readdirSync(cache).filter((name) => name.startsWith(basename(folder))) : [];
for (const name of unfinished) rmSync(join(cache, name), { recursive: true, force: true });
process.exit(code);

/** A killed process may have started another one just before, so this looks again until there is none. */
async function endProcesses() {
  const givesUpAtMs = Date.now() + MAX_END_MS;
  for (;;) {
    const left = descendants(`TMPDIR=${folder}`);
    if (left.length === 0 || Date.now() > givesUpAtMs) return;
    for (const { pid } of left) kill(pid);
    await pause(20);
  }
}

function kill(pid) {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // It has ended.
  }
}
