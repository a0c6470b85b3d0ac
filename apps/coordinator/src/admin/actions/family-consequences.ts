/** Tells an operator which child sagas an action reaches, and which it does not. */
import type { ActionEffect, DescendantEffect, FamilyEffect } from '@assent/engine';
import { durationInWords, initiatorBranch } from '@assent/protocol';

/** Maximum number of items that a description names. A longer list ends with a count of the remaining items. */
export const MAX_NAMED = 5;

const CHANGES: Readonly<Partial<Record<FamilyEffect['action'], string>>> = {
  retry: 'Retried in child sagas, with the retry limit reset',
  pause: 'This pauses the child sagas',
  resume: 'This resumes the child sagas',
  abort: 'These child sagas abort now',
  wake: 'These child sagas are woken',
  'change-policy': 'These child sagas get the policy',
};

const OTHERS: Readonly<Record<Exclude<DescendantEffect['treatment'], 'changed'>, string>> = {
  follows: 'These child sagas abort too',
  not_included: 'These child sagas are not affected, unless you set "children"',
  own_pause: 'These child sagas stay paused, because they were paused separately',
  cannot_abort: 'These child sagas are not affected and keep running, because they or their parents can no longer abort',
  policy_unfit: 'These child sagas are not affected, because the policy does not fit them',
};

const GOING_ON = 'These independent child sagas are not affected and keep running, unless you abort with "children"';

export function familyInWords({ family = [] }: ActionEffect): readonly string[] {
  return family.flatMap(({ action, descendants, isComplete }) => {
    const openings = { changed: CHANGES[action], ...OTHERS, ...(action === 'abort' && { not_included: GOING_ON }) };
    const sentences = Object.entries(openings).flatMap(([treatment, opening]) => {
      const named = descendants.filter((one) => one.treatment === treatment).map((one) => descendantInWords({ action, descendants }, one));
      return named.length === 0 ? [] : [`${opening}: ${listOf(named)}.`];
    });
    const kept = descendants.flatMap(({ path, effect }) =>
      (effect?.kept ?? []).filter((id) => !effect?.code?.children.has(id)).map((id) => [...path, id].join('/')),
    );
    if (kept.length > 0) sentences.push(`These of their steps stay in effect, because they have no compensation: ${listOf(kept)}.`);
    return isComplete ? sentences : [...sentences, 'There are more child sagas, and a dry run covers all of them.'];
  });
}

function descendantInWords(
  { action, descendants }: Omit<FamilyEffect, 'isComplete'>,
  { gid, path, effect, treatment }: DescendantEffect,
): string {
  const name = path.join('/') || gid;
  if (treatment === 'follows') return descendants.length === 1 ? gid : name;
  if (effect === undefined) return `${name} (${gid})`;
  if (action === 'retry') return `${name} (${listOf(effect.calls.map(callInWords))}${effect.isPaused ? ', once it is resumed' : ''})`;
  const woken = effect.code?.woken.map(({ id, earlyByMs }) => `"${id}" ends ${durationInWords(earlyByMs)} early`) ?? [];
  return woken.length === 0 ? name : `${name} (${listOf(woken)})`;
}

export function callInWords({ branch, op }: ActionEffect['calls'][number]): string {
  return branch === initiatorBranch ? 'the saga function' : `${op} of ${branch}`;
}

export function listOf(items: readonly string[]): string {
  const named = items.slice(0, MAX_NAMED).join(', ');
  return items.length > MAX_NAMED ? `${named} and ${items.length - MAX_NAMED} more` : named;
}
