/** Waits for a condition. */
import { setTimeout as pause } from 'node:timers/promises';

export async function until(what: string, isTrue: () => Promise<boolean>, { withinMs = 180_000, everyMs = 100 } = {}): Promise<void> {
  const deadlineMs = Date.now() + withinMs;
  while (!(await isTrue())) {
    if (Date.now() > deadlineMs) throw new Error(`The example has waited in vain until ${what}.`);
    await pause(everyMs);
  }
}
