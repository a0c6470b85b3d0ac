/** Records the CPU time of suites, because their durations also depend on their waits and on the suites beside them. */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';

const STAT = '/proc/self/stat';
const TICKS_PER_SECOND = 100;

/** Returns a function that appends a line to the file in `ASSENT_TEST_CPU_FILE`, if that is set: seconds since now, and the suite. */
export function cpuRecorderOf(suite: string): () => void {
  const file = process.env.ASSENT_TEST_CPU_FILE;
  if (!file) return () => undefined;
  const before = cpuSeconds();
  return () => appendFileSync(file, `${(cpuSeconds() - before).toFixed(1)} ${suite}\n`);
}

/** Of this process, and on Linux also of its children that have ended. The shared servers are not among them. */
function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  // The fields `cutime` and `cstime` of proc(5).
  const ofChildren = existsSync(STAT) ? readFileSync(STAT, 'utf8').split(') ').at(-1)!.split(' ').slice(13, 15) : [];
  return ofChildren.reduce((sum, ticks) => sum + Number(ticks) / TICKS_PER_SECOND, (user + system) / 1e6);
}
