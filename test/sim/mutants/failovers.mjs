/** Mutants of what a node does after its writer has lost the connection. */
const engine = 'libs/engine/src';

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const failoverMutants = [
  {
    name: 'retries calls from memory after a lost connection',
    file: `${engine}/driver/stalled-calls.ts`,
    original: ' || !this.ports.writer.continuity.isProven',
    mutated: '',
  },
  {
    name: 'notices a lost connection only at its next flush',
    file: `${engine}/node-session.ts`,
    original: 'this.ports.store.watchWriter?.(() => this.writer.connectionLost());',
    mutated: '',
  },
  {
    name: 'sends queued calls after a lost connection',
    seed: 7273,
    file: `${engine}/driver/calls.ts`,
    original: 'this.stalled.mustWait || isHeldBack(submitted)) return false;',
    mutated: '!this.ports.lease.isValid() || isHeldBack(submitted)) return false;',
  },
  {
    name: 'counts the wait for a lost connection towards the deadline',
    file: `${engine}/driver/stalled-calls.ts`,
    original: "kind: 'stalled', forMs,",
    mutated: "kind: 'stalled', forMs: 0,",
  },
  {
    name: 'counts the wait for a lost connection towards the timeouts',
    file: 'libs/protocol/src/step/stall.ts',
    original: 'momentAfter(one.untilMs, forMs)',
    mutated: 'one.untilMs',
  },
  {
    name: 'lets a reply end the timeouts of steps that wait for a lost connection',
    file: `${engine}/driver/driver.ts`,
    original: 'this.calls.stalled.excuse(active);',
    mutated: ';',
  },
  {
    name: "counts a child's wait for a lost connection against its parent",
    seed: 7273,
    file: `${engine}/driver/stalled-calls.ts`,
    original: 'this.add(parent);',
    mutated: ';',
  },
  {
    name: "counts a child's wait for a lost connection against a parent that is elsewhere",
    file: `${engine}/driver/stall-notices.ts`,
    original: 'this.tell(code.parent.gid, forMs);',
    mutated: ';',
  },
  {
    name: "counts a holder's wait for a lost connection against the waiters for its lock",
    file: `${engine}/driver/stall-notices.ts`,
    original: 'of waiters) this.tell(gid, forMs);',
    mutated: 'of waiters);',
  },
  {
    name: "counts a try's wait for a lost connection against its caller",
    file: `${engine}/driver/registration.ts`,
    original: 'driver.calls.stalled.lostMs(active, branch)',
    mutated: '0',
  },
];
