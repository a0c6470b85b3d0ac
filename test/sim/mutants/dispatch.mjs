/** Mutants of the protection of participants: breakers, throttles, pauses, and loading after them. */
const engine = 'libs/engine/src';

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const dispatchMutants = [
  {
    name: 'sends queued calls to a participant that was paused meanwhile',
    file: `${engine}/driver/calls.ts`,
    original: '!this.ports.lease.isValid() || isHeldBack(submitted)) return false;',
    mutated: '!this.ports.lease.isValid()) return false;',
  },
  {
    name: 'sends calls to a paused participant',
    file: `${engine}/dispatch/gate.ts`,
    original: 'if (this.isPausedFor(lane)) return false;\n    // A contract',
    mutated: '// A contract',
  },
  {
    name: 'loses transactions that wait at a gate',
    file: `${engine}/dispatch/gate.ts`,
    original: '      lane.wait(transaction, attempt);\n',
    mutated: '',
  },
];
