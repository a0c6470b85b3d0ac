/** Mutants of the call of a saga function before the first write. The simulator detects those that need no particular request. */
const file = 'libs/engine/src/driver/first-calls.ts';
const suite = 'libs/engine/src/driver/first-calls.spec.ts';

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const firstCallMutants = [
  {
    name: 'stores a saga for the first time when its first call has already decided it',
    file,
    suite,
    original: 'if (onlyAddsEntries(active.current, reply)) return false;',
    mutated: 'if (reply !== null) return false;',
  },
  {
    name: 'keeps a value that a first call has read before the write',
    file: 'libs/engine/src/driver/plain-functions.ts',
    original: "content === 'value' || content === 'end' ?",
    mutated: "content === 'end' ?",
  },
  {
    name: 'sends an early first call to a function that it has never seen',
    file: 'libs/engine/src/driver/plain-functions.ts',
    suite: 'libs/engine/src/driver/plain-functions.spec.ts',
    original: "(functionOf(tx)) === 'plain'",
    mutated: "(functionOf(tx)) !== 'reads'",
  },
  {
    name: 'loses the reply to a first call that had to wait for the write',
    file,
    suite,
    original: 'unstored.heldReply?.();',
    mutated: '',
  },
  {
    name: 'acknowledges a start after the first call, before it is durable',
    file: 'libs/engine/src/commands/commands.ts',
    original: "    return this.beginResult(active, await driver.expectations.expect(active, 0), request, 'accepted');",
    mutated: `    if (waitMs > 0) return { kind: 'accepted', view: active.storedView };
    return this.beginResult(active, await driver.expectations.expect(active, 0), request, 'accepted');`,
  },
  {
    name: 'waits for a slow first call without a limit',
    file,
    suite,
    original: 'Math.min(waitMs, FIRST_CALL_MS)',
    mutated: 'waitMs',
  },
  {
    name: 'lets a command wait for the first call',
    file: 'libs/engine/src/ownership/transaction-loader.ts',
    suite,
    original: 'driver.firstCalls.writeNow(gid);',
    mutated: '',
  },
  {
    name: 'takes the sender of a start for the creator of its gid during the first call',
    file: 'libs/engine/src/requests.ts',
    suite,
    original: 'inMemory?.durable?.createdBy === expected',
    mutated: 'inMemory?.current.createdBy === expected',
  },
];
