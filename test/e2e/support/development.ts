/** `assent dev` as a process. */
import { fork } from 'node:child_process';
import { LaunchedProcess } from '../../../libs/runtime/src/processes/index.js';
import { cli } from './built.js';
import type { TestFolder } from './coordinators.js';

export const STARTS_WITHIN_MS = 200_000;

/** Starts `assent dev` with these arguments, and does not wait for it. */
export function develop(folder: TestFolder, args: readonly string[], environment: NodeJS.ProcessEnv = {}): LaunchedProcess {
  const env = { PATH: process.env.PATH, ...environment };
  return new LaunchedProcess(process.execPath, [cli, 'dev', ...args], { name: 'assent dev', cwd: folder.path, env });
}

/** Starts the playground as `assent dev` does, and leaves it alone before it has loaded. Returns its exit code. */
export async function abandonPlayground(folder: TestFolder, port: number): Promise<number | null> {
  const child = fork(cli, ['playground', '--port', String(port)], {
    cwd: folder.path,
    execArgv: [],
    stdio: 'ignore',
  });
  child.disconnect();
  return new Promise((resolve) => child.once('exit', resolve));
}
