/**
 * Finds out whether a saga function does I/O of its own. A promise that waits for a limiter looks like one that waits for a query, but
 * only the query creates an asynchronous resource. Watching these slows the process down, so it starts only once a function is suspected.
 */
import { createHook } from 'node:async_hooks';

const findings = new WeakMap<object, 'suspected' | 'confirmed'>();
const watched = new Set<OutsideWork>();
const hook = createHook({
  init(_id, type) {
    if (type !== 'PROMISE' && type !== 'Microtask') for (const work of watched) work.note();
  },
});

/** The view of one run. `isInFunction` tells whether the calling code belongs to that run's function. */
export class OutsideWork {
  constructor(
    private readonly code: object,
    private readonly isInFunction: () => boolean,
  ) {}

  start(): void {
    if (findings.get(this.code) !== 'suspected') return;
    watched.add(this);
    hook.enable();
  }

  stop(): void {
    if (watched.delete(this) && watched.size === 0) hook.disable();
  }

  /** The finding is permanent, because a later query may only queue for a connection, which creates no resource. */
  note(): void {
    if (this.isInFunction()) findings.set(this.code, 'confirmed');
  }

  /** Returns `unknown` if this run was not watched. The next one is. */
  suspect(): 'some' | 'none' | 'unknown' {
    if (findings.get(this.code) === 'confirmed') return 'some';
    findings.set(this.code, 'suspected');
    return watched.has(this) ? 'none' : 'unknown';
  }
}
