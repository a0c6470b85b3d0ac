/** Mutants of locks. The simulator detects overlaps and lost wake-ups, and suites check the order and the SQL. */
const locks = 'libs/engine/src/driver/locks.ts';
const suite = 'libs/engine/src/driver/locks.spec.ts';
const starts = 'libs/participant/src/features/outbox/locked-starts.ts';
const startsSuite = 'libs/participant/src/features/outbox/locked-starts.db.spec.ts';

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const lockMutants = [
  {
    name: 'takes a lock from a holder that is still running',
    file: locks,
    original: "state.holderIs !== 'ended' ||",
    mutated: "state.holderIs === 'queued' ||",
  },
  {
    name: 'calls the branches of a transaction that lacks its lock',
    file: 'libs/protocol/src/model/op-states.ts',
    original: '!waits && !lacksLock(tx)',
    mutated: '!waits',
  },
  {
    name: 'calls the function of a saga that lacks its lock',
    file: 'libs/protocol/src/model/journal.ts',
    original: 'if (lacksLock(tx)) return false;',
    mutated: '',
  },
  {
    name: 'gives the waiters of a lock no tickets',
    file: locks,
    original: 'if (waiting.length > 0) await locks.enqueue(id, waiting, lastTicket);',
    mutated: '',
  },
  {
    name: 'grants a lock although another node has won the race for it',
    file: locks,
    original: 'if (await locks.move(id, state.holder, holder))',
    mutated: 'if ((await locks.move(id, state.holder, holder)) !== null)',
    suite,
  },
  {
    name: 'never tells a waiter that a crashed node has given it the lock',
    file: locks,
    original: "if (holderIs === 'queued' || (",
    mutated: 'if ((',
    suite,
  },
  {
    name: 'frees a lock at the decision, before the compensations',
    file: 'libs/store/src/lock-store.ts',
    original: "g.status NOT IN ('committed', 'aborted')",
    mutated: "g.status = 'active'",
    suite: 'test/contract/locks.db.spec.ts',
  },
  {
    name: 'refuses the waiters of a lock that is not overloaded',
    file: 'libs/engine/src/driver/lock-loads.ts',
    original: 'load === undefined || nowMs >= load.overloadedUntilMs',
    mutated: 'load === undefined',
  },
  {
    name: 'starts every waiter of an overloaded lock',
    file: locks,
    original: "{ kind: 'lock', lock, holder, needs }",
    mutated: "{ kind: 'lock', lock, holder }",
    suite: 'libs/engine/src/driver/lock-loads.spec.ts',
  },
  {
    name: 'takes a slow holder for the sign of an overloaded lock',
    file: 'libs/engine/src/driver/lock-loads.ts',
    original: 'acquiredAtMs - createdAtMs <= deadlineMs / 2',
    mutated: 'false',
    suite: 'libs/engine/src/driver/lock-loads.spec.ts',
  },
  {
    name: 'learns nothing about an overloaded lock until a saga commits',
    file: 'libs/engine/src/driver/lock-loads.ts',
    original: 'missed.length < MIN_MISSES ? 0 : Math.max(...missed)',
    mutated: '0',
    suite: 'libs/engine/src/driver/lock-loads.spec.ts',
  },
  {
    name: 'lets the outbox send a start before the previous one of its lock has a ticket',
    file: starts,
    original: "if (delivery.kind !== 'sent' && delivery.kind !== 'failed') return { delivered };",
    mutated: '',
    suite: startsSuite,
  },
  {
    name: 'undoes the first run of a resent saga that has missed its lock',
    file: 'libs/protocol/src/reconciliation/differences.ts',
    original: 'if (lacksLock(tx)) return',
    mutated: 'if (false) return',
    suite: 'libs/protocol/src/reconciliation/differences.spec.ts',
  },
];
