/** Mutants of continuations. Each needs an order of events that is rare in the simulator, or code that it does not run. */
const rules = 'libs/protocol/src/continuation.ts';
const engine = { file: 'libs/engine/src/driver/continuations.ts', suite: 'libs/engine/src/driver/continuations.spec.ts' };
const library = { file: 'libs/saga/src/calls/continuation.ts', suite: 'libs/client/src/continuations.spec.ts' };

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const continuationMutants = [
  {
    name: 'uses a continuation although the journal has grown',
    file: 'libs/engine/src/driver/calls.ts',
    original: ' && isAsInvited(invitation, before, active.current)',
    mutated: '',
    suite: engine.suite,
  },
  {
    name: 'uses a continuation although a timer has ended together with its step',
    file: rules,
    original: 'added.length === 1',
    mutated: 'added.length >= 1',
    suite: engine.suite,
  },
  {
    name: 'uses a continuation of a version that an operator has withdrawn',
    file: rules,
    original: 'before.definition !== definition || ',
    mutated: '',
    suite: engine.suite,
  },
  {
    name: 'invites a continuation again after a call has timed out',
    file: rules,
    original: " && forward.state.kind !== 'retrying'",
    mutated: '',
    suite: engine.suite,
  },
  {
    name: 'uses the continuation of a paused participant',
    ...engine,
    original: ' || ports.dispatch.gateTo(next.endpoint).pause !== null',
    mutated: '',
  },
  {
    name: 'applies a continuation without checking the limits',
    ...engine,
    original: "this.checked(active, { kind: 'pending', named }, atMs)",
    mutated: "{ kind: 'pending', named }",
  },
  {
    name: 'keeps a continuation whose result was discarded',
    file: 'libs/transport/src/outcomes.ts',
    original: ' && outcome.result === result',
    mutated: '',
    suite: 'libs/transport/src/continuations.spec.ts',
  },
  {
    name: 'computes a continuation without the result of its step',
    ...library,
    original: 'withResult(text, step, result))',
    mutated: 'withResult(text, step, null))',
    suite: 'test/sim/sagas/differential.system.spec.ts',
  },
  {
    name: 'sends a continuation of any size',
    ...library,
    original: '> MAX_CONTINUATION_BYTES ? success',
    mutated: '< 0 ? success',
  },
];
