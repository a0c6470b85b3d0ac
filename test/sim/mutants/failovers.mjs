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
];
