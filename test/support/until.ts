/** Waits for a condition with a deadline. Tests, benchmarks and fault scenarios all poll through this file. */

export interface Polling {
  /** The deadline. The default of three minutes leaves room for a slow machine. */
  readonly withinMs?: number;
  /** A fixed interval, for waits that are measured. By default, a long wait polls less often and leaves the CPU to the awaited work. */
  readonly everyMs?: number;
  /** Returns more text for the error, such as the output of a process. */
  readonly details?: () => string;
}

type Condition = () => boolean | Promise<boolean>;

const WITHIN_MS = 180_000;

/** Suites that move `Date.now` or `performance.now` forward must not move the deadline closer. */
const nowMs = () => process.uptime() * 1_000;

/** Returns whether the condition came true before the deadline. An error of the condition ends the wait. */
export async function comesTrue(condition: Condition, { withinMs = WITHIN_MS, everyMs }: Polling = {}): Promise<boolean> {
  const startMs = nowMs();
  while (!(await condition())) {
    const waitedMs = nowMs() - startMs;
    if (waitedMs > withinMs) return false;
    await new Promise((resolve) => setTimeout(resolve, everyMs ?? Math.min(200, 5 + waitedMs / 50)));
  }
  return true;
}

/** Waits until the condition is true, and throws at the deadline. `what` completes the sentence "Timed out waiting until …". */
export async function until(what: string, condition: Condition, polling: Polling = {}): Promise<void> {
  if (await comesTrue(condition, polling)) return;
  const details = polling.details ? `\n${polling.details()}` : '';
  throw new Error(`Timed out after ${polling.withinMs ?? WITHIN_MS} ms waiting until ${what}${details}`);
}
