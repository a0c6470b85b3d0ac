/** Mutants of operator actions on a saga with children. */
const commands = 'libs/engine/src/commands';
const actions = `${commands}/family-actions.spec.ts`;
const doubts = `${commands}/rerun-doubts.spec.ts`;
const reruns = `${commands}/reruns.spec.ts`;
const previews = 'apps/coordinator/src/admin/actions/family-consequences.spec.ts';

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const familyMutants = [
  {
    name: 'passes an action on to the children of a family, but not to its grandchildren',
    file: `${commands}/descendants.ts`,
    original: '...linksOf(visited, link)',
    mutated: '...[]',
  },
  {
    name: 'leaves the children of a family paused after a resume',
    file: `${commands}/descendants.ts`,
    original: "spec.kind === 'pause' || spec.kind === 'resume' ||",
    mutated: "spec.kind === 'pause' ||",
  },
  {
    name: 'starts a child that the pause of its family has missed',
    file: 'libs/engine/src/driver/children.ts',
    original: 'return current.paused !== null || ',
    mutated: 'return ',
    suite: actions,
  },
  {
    name: 'reports an action as done although it has missed a part of the family',
    file: `${commands}/family-actions.ts`,
    original: 'tally.failures.length > 0',
    mutated: 'false',
    suite: actions,
  },
  {
    name: 'does not pass on to its family a pause that was applied after a takeover',
    file: `${commands}/executor.ts`,
    original: '>= UNATTENDED_MS',
    mutated: '>= MAX_LIFE_MS',
    suite: actions,
  },
  {
    name: 'resumes a part of a family that was paused separately',
    file: `${commands}/descendants.ts`,
    original: "return exemption === 'own_pause' || ",
    mutated: 'return ',
    suite: actions,
  },
  {
    name: 'lets one operator abort a family by resolving a step as failed',
    file: `${commands}/previews.ts`,
    original: 'effect.code?.fails !== undefined',
    mutated: 'false',
    suite: previews,
  },
  {
    name: 'ignores the children of a family in the check for an approval',
    file: `${commands}/family-previews.ts`,
    original: 'own.aborts || changed.some((one) => one.aborts)',
    mutated: 'own.aborts',
    suite: previews,
  },
  {
    name: 'needs no approval for a shorter deadline',
    file: `${commands}/previews.ts`,
    original: '(than.deadlineMs ?? Number.POSITIVE_INFINITY)) return true;',
    mutated: '0) return true;',
    suite: previews,
  },
  {
    name: 'lets concurrent reruns of two sagas with one key both start',
    file: `${commands}/rerun-rivals.ts`,
    original: 'rerunGidAfter(newest ?? own)',
    mutated: 'rerunGidAfter(own)',
    suite: reruns,
  },
  {
    name: 'starts a second rerun after a crash before the link',
    file: `${commands}/rerun-rivals.ts`,
    original: 'definition.rerunOf === own.gid',
    mutated: 'false',
    suite: reruns,
  },
  {
    name: 'takes another order with the same key for a repetition',
    file: `${commands}/rerun-rivals.ts`,
    original: 'rivals.find(isEqual)',
    mutated: 'rivals[0]',
    suite: doubts,
  },
  {
    name: 'gives a rerun a new place in the order of its lock',
    file: `${commands}/rerun-rivals.ts`,
    original: 'later.has(source)',
    mutated: 'true',
    suite: doubts,
  },
  {
    name: 'overlooks the steps that a child has left in effect',
    file: `${commands}/rerun-leftovers.ts`,
    original: 'stored.definition.code?.parent?.isDetached',
    mutated: 'stored.definition.code?.parent',
    suite: doubts,
  },
  {
    name: 'reruns a detached child that its parent can still start again',
    file: `${commands}/reruns.ts`,
    original: '(await this.refusalByAncestors(own)) ?? ',
    mutated: '',
    suite: doubts,
  },
];
