/** Runs a command under a guardian, which leaves no process and no temporary file behind, however this process ends. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { root } from './root.mjs';

/** A signal to npm ends only npm, which is noticed within this time. */
const LOOK_EVERY_MS = 500;

/** Runs a command of `scripts/commands`, and exits with its code. */
export function runGuarded(command, args) {
  // package.json sets `npm_pid`, because npm can end before this line.
  const { npm_pid: parent = process.ppid, ...env } = process.env;
  const guardian = spawn(process.execPath, [join(root, 'scripts/guardian.mjs'), command, ...args], {
    cwd: root,
    env,
    stdio: ['inherit', 'inherit', 'inherit', 'pipe'],
    // Neither Ctrl-C nor a closed terminal reaches another session.
    detached: true,
  });
  const stop = () => guardian.stdio[3].destroy();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, stop);
  setInterval(() => process.ppid !== Number(parent) && stop(), LOOK_EVERY_MS).unref();
  guardian.once('exit', (code) => process.exit(code ?? 1));
}
