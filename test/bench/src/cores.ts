/** Gives measured processes a processor core of their own. */
import { type ChildProcess, execFile } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { promisify } from 'node:util';

const run = promisify(execFile);

/**
 * Does `work` while these processes have the first core for themselves, and this one and its other children share the rest: a load on the same machine would
 * otherwise take the time that is measured. With a single core, or without the programs of Linux, they share all.
 */
export async function withOwnCore<Result>(measured: readonly ChildProcess[], work: () => Promise<Result>): Promise<Result> {
  const last = availableParallelism() - 1;
  if (last === 0) return work();
  const own = measured.map(({ pid }) => String(pid));
  const listed = await run('pgrep', ['-P', String(process.pid)]).catch(() => ({ stdout: '' }));
  const others = [String(process.pid), ...listed.stdout.split('\n')].filter((other) => other !== '' && !own.includes(other));
  const place = (pids: readonly string[], cores: string) =>
    // `pgrep` has listed itself, too, and has ended.
    Promise.all(pids.map((one) => run('taskset', ['-acp', cores, one]).catch(() => undefined)));
  await Promise.all([place(own, '0'), place(others, `1-${last}`)]);
  try {
    return await work();
  } finally {
    await place([...own, ...others], `0-${last}`);
  }
}
