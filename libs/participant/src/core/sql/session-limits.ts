/** The timeouts that one transaction changes in its session on MySQL and MariaDB. One statement sets them all, and one restores them. */

export interface SessionLimits {
  /** How long a `commitWith` may take, on whose locked records the reservations of other services wait. */
  readonly decidesWithinMs?: number | undefined;
  readonly lockWaitMs?: number | undefined;
}

/** The server ends a session that is idle for this much longer than its transaction may take. */
const SILENCE_MARGIN_MS = 5_000;

/** Returns the two statements, or `undefined` if nothing changes. */
export function statementsFor({ decidesWithinMs, lockWaitMs }: SessionLimits): { set: string; restore: string } | undefined {
  const values = Object.entries({
    ...(decidesWithinMs !== undefined && silenceAfter(decidesWithinMs)),
    ...(lockWaitMs !== undefined && lockWaitsOf(lockWaitMs)),
  });
  if (values.length === 0) return undefined;
  // A guarded pool keeps the application's timeouts in variables of its own.
  const set = values.map(([name, value]) => `@assent_former_${name} = @@SESSION.${name}, SESSION ${name} = ${value}`);
  const restore = values.map(([name]) => `SESSION ${name} = @assent_former_${name}`);
  return { set: `SET ${set.join(', ')}`, restore: `SET ${restore.join(', ')}` };
}

/**
 * Ends the session of a machine that has vanished, which by default keeps its locks for eight hours. On PostgreSQL, every local transaction
 * has such a limit.
 */
function silenceAfter(limitMs: number) {
  const seconds = Math.ceil((Math.max(0, limitMs) + SILENCE_MARGIN_MS) / 1_000);
  // MySQL does not take the result of LEAST for an integer.
  return { wait_timeout: `CAST(LEAST(@@SESSION.wait_timeout, ${seconds}) AS UNSIGNED)` };
}

function lockWaitsOf(waitMs: number) {
  const seconds = Math.ceil(waitMs / 1_000);
  return { innodb_lock_wait_timeout: seconds, lock_wait_timeout: seconds };
}
