import { execFile } from 'node:child_process';
import { resolve } from 'node:path';

/** For installations and compilers, on a machine that is five times slower. */
export const COMMAND_WITHIN_MS = 600_000;
/** TypeScript 7, which takes a fifth of the time. The tutorial's project, and the matrix, compile with TypeScript 6. */
export const NATIVE_TSC = resolve('node_modules/@typescript/native/bin/tsc');
const MAX_OUTPUT_BYTES = 64 * 1_048_576;

/**
 * Runs a command and returns its standard output. Throws an Error with all output if it fails.
 */
export function runCommand(
  command: string,
  args: readonly string[],
  options: { readonly cwd?: string; readonly env?: NodeJS.ProcessEnv } = {},
): Promise<string> {
  return new Promise((succeed, reject) => {
    execFile(command, args, { ...options, timeout: COMMAND_WITHIN_MS, maxBuffer: MAX_OUTPUT_BYTES }, (error, stdout, stderr) => {
      if (error === null) succeed(stdout);
      else reject(new Error(`${[command, ...args].join(' ')} failed:\n${stdout}${stderr}`, { cause: error }));
    });
  });
}
