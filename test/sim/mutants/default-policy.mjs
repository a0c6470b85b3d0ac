/** Mutants of the sagas whose start names no policy. */
const adoption = 'libs/protocol/src/step/declared-limits.ts';

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const defaultPolicyMutants = [
  {
    name: 'leaves a saga without a policy on the default although its function declares another',
    seed: 17,
    file: adoption,
    original: 'hasDefaultPolicy(definition) ? declared.policy : undefined;',
    mutated: 'undefined;',
  },
  {
    name: 'lets a saga without a policy call a step after the deadline that it has adopted',
    file: adoption,
    original: 'done(isLate ? applyDeadline(adopted, event.atMs) : adopted)',
    mutated: 'done(adopted)',
  },
  {
    name: 'admits every saga without a policy to an overloaded node',
    file: 'libs/engine/src/commands/commands.ts',
    original: 'patienceMsOf(definition, policy)',
    mutated: 'patienceMsOf({ ...definition, isPolicyUnnamed: undefined }, policy)',
  },
];
