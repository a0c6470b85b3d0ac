/** Makes a Node process on Linux fail where it would on Windows. Load it with `--import`; `windows.ts` has the option. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { resolve, sep } from 'node:path';

const { cpSync, renameSync, rmSync } = fs;
const { kill } = process;

/** The current folder and the open files of this process. */
function pathsInUse() {
  return ['cwd', ...fs.readdirSync('/proc/self/fd').map((number) => `fd/${number}`)].flatMap((link) => {
    try {
      return [fs.readlinkSync(`/proc/self/${link}`)];
    } catch {
      // The descriptor of the listing itself is closed by now.
      return [];
    }
  });
}

function refuseIfInUse(given) {
  const path = resolve(String(given));
  const used = pathsInUse().find((one) => one === path || one.startsWith(path + sep));
  if (used !== undefined) throw Object.assign(new Error(`EBUSY: resource busy or locked, '${used}'`), { code: 'EBUSY' });
}

fs.rmSync = (path, options) => {
  refuseIfInUse(path);
  rmSync(path, options);
};

fs.renameSync = (from, to) => {
  refuseIfInUse(from);
  renameSync(from, to);
};

// Node's native copy of a folder ends the process without a word if a path is not ASCII.
fs.cpSync = (from, to, options) => {
  const isNative = options?.filter === undefined && fs.statSync(from).isDirectory();
  if (isNative && /\P{ASCII}/u.test(`${from}${to}`)) process.reallyExit(9);
  cpSync(from, to, options);
};

// The parent of a process that kills itself sees the code 1, and no signal.
process.kill = (pid, signal) => (pid === process.pid && signal !== 0 ? process.reallyExit(1) : kill(pid, signal));

syncBuiltinESMExports();
