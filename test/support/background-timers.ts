/**
 * Tracks the timers of a worker, so that those which do not keep it alive can end with their suite. The timers of an application that has
 * failed to start would otherwise write to the logger of a later suite, or schedule more on its fake clock.
 */
import timers from 'node:timers';

/** undici drives all of its timeouts with one timer, which it never replaces. */
const UNDICI_CALLBACK = 'onTick';

/** The references are weak, so that a timer that has fired keeps nothing in memory. */
const started: WeakRef<NodeJS.Timeout>[] = [];

for (const name of ['setTimeout', 'setInterval'] as const) {
  const tracking = new Proxy(timers[name], {
    apply(start, _, args: [() => void, number?]) {
      const timer = start(...args);
      if (args[0].name !== UNDICI_CALLBACK) started.push(new WeakRef(timer));
      return timer;
    },
  });
  for (const owner of [globalThis, timers]) Object.assign(owner, { [name]: tracking });
}

/** Leaves the timers that keep the process alive, because some belong to Jest. `OpenHandles` reports the rest. */
export function endBackgroundTimers(): void {
  for (const reference of started.splice(0)) {
    const timer = reference.deref();
    if (timer?.hasRef() === false) timer.close();
  }
}
