/** Mutants of the protection of participants: breakers, throttles, pauses, and loading after them. */
const engine = 'libs/engine/src';

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const dispatchMutants = [
  {
    name: 'sends queued calls to a participant that was paused meanwhile',
    seed: 311,
    file: `${engine}/driver/calls.ts`,
    original: 'this.stalled.mustWait || isHeldBack(submitted)) return false;',
    mutated: 'this.stalled.mustWait) return false;',
  },
  {
    name: 'sends calls to a paused participant',
    seed: 12064,
    file: `${engine}/dispatch/gate.ts`,
    original: 'if (this.isPausedFor(lane)) return false;\n    // A contract',
    mutated: '// A contract',
  },
  {
    name: 'loses transactions that wait at a gate',
    file: `${engine}/dispatch/gate.ts`,
    original: '      lane.wait(transaction, attempt, begunAtMs);\n',
    mutated: '',
  },
  {
    name: 'counts the probes of a gateway as attempts',
    file: `${engine}/driver/calls.ts`,
    original: 'return { isUncounted: true, ...(keepsTime',
    mutated: 'return { ...(keepsTime',
  },
  {
    name: 'lets the probes of a gateway postpone the next attempt',
    file: `${engine}/driver/calls.ts`,
    original: '...(keepsTime && { retryAtMs })',
    mutated: '',
  },
  {
    name: 'wakes no call when a service behind a gateway is back',
    file: `${engine}/dispatch/dispatch.ts`,
    original: "else if (wasDown) this.host.expedite(participant, 'recovered');",
    mutated: '',
  },
  {
    name: 'takes every run of timeouts for a backlog',
    file: `${engine}/dispatch/lane.ts`,
    original: 'const hasBacklog = this.isServedSlowly && ',
    mutated: 'const hasBacklog = ',
  },
  {
    name: 'keeps new orders at the end of the queue in a run of timeouts',
    file: `${engine}/dispatch/lane.ts`,
    original: "this.waiting.order = this.isServedSlowly ? 'backlog' : 'hanging';",
    mutated: 'return;',
  },
  {
    name: 'feeds a backlog in a run of timeouts',
    file: `${engine}/dispatch/lane.ts`,
    original: 'if (hasQueue && hasBacklog)',
    mutated: 'if (false)',
  },
];
