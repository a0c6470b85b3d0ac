/** Mutants of the tries in sagas. */
const folder = 'libs/protocol/src';

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const tryMutants = [
  {
    name: 'starts a step after the pivot before the tries are confirmed',
    seed: 1000000524,
    file: `${folder}/plan.ts`,
    original: 'if (isConfirming && tx.graph.isAfterPivot[index]) continue;',
    mutated: '',
  },
  {
    name: 'does not wait for the tries of a child',
    seed: 1000000014,
    file: `${folder}/model/tries.ts`,
    original: 'tcc === true || holdsTries === true',
    mutated: 'tcc === true',
  },
  {
    name: 'does not wait for the tries of a grandchild',
    seed: 1000000023,
    file: `${folder}/step/children.ts`,
    original: 'hasTries(child)',
    mutated: 'child.definition.branches.some(({ tcc }) => tcc)',
  },
  {
    name: 'forgets at a takeover that a child holds tries',
    seed: 1000000023,
    file: `${folder}/step/children.ts`,
    original: '{ definition, definitionText: definitionTextOf(definition) }',
    mutated: '{ definition }',
  },
  {
    name: 'commits a saga without confirming its tries',
    seed: 1000000524,
    file: `${folder}/model/facts.ts`,
    original: 'const pattern = patternAt(tx, index);',
    mutated: "const pattern = decision === 'commit' ? patternOf(tx) : patternAt(tx, index);",
  },
  {
    name: 'aborts a saga without cancelling its tries',
    seed: 1000000001,
    file: `${folder}/model/facts.ts`,
    original: 'return isIrreversible ? null',
    mutated: 'return isIrreversible || branch.tcc ? null',
  },
  {
    name: 'repairs lost tries without confirming them',
    seed: 1000000006,
    file: `${folder}/reconciliation/differences.ts`,
    original: "const commit = endOpOf(tx, index, 'commit');",
    mutated: "const commit = tx.definition.branches[index].tcc ? null : endOpOf(tx, index, 'commit');",
  },
];
