/** The branches of an XA transaction prepare one after another, so its deadline must cover the sum of those calls. */
import type { Policy } from '@assent/protocol';
import { parseBegin, parseOutcome } from './script.js';
import { Stage } from './stage.js';

const BRANCHES = Array.from({ length: 20 }, (_, n) => `bank${10 + n}`);

/** Lets the first `answered` branches prepare in 700 ms each, and returns the decision after a further minute. */
function decisionAfter(answered: number, chosen: { readonly policy?: Partial<Policy>; readonly deadlineMs?: number } = {}) {
  const { definition, policy } = parseBegin(`begin xa  ${BRANCHES.map((name) => `${name}.book`).join('  ')}  policy xa`);
  const opening = { definition: { ...definition, deadlineMs: chosen.deadlineMs }, policy: { ...policy, ...chosen.policy } };
  const stage = new Stage(opening, 'flushes complete');
  for (const branch of BRANCHES.slice(0, answered)) {
    stage.wait(700);
    stage.apply({ kind: 'replied', branch, op: 'prepare', attempt: 1, atMs: stage.nowMs, outcome: parseOutcome('succeeded'), random: 0 });
  }
  stage.wait(60_000);
  return stage.decision;
}

const abortWith = (message: RegExp) => ({ kind: 'abort', reason: { code: 'deadline', message: expect.stringMatching(message) as string } });

describe('an XA transaction with twenty slow branches', () => {
  it('commits under the built-in policy', () => {
    expect(decisionAfter(20)).toMatchObject({ kind: 'commit' });
  });

  it('holds its locks no longer than its progress justifies', () => {
    expect(decisionAfter(3)).toMatchObject(abortWith(/^not decided within 10000 ms/));
    expect(decisionAfter(15)).toMatchObject(abortWith(/^not decided within 12800 ms/));
  });

  it.each([{ deadlineMs: 10_000 }, { policy: { version: 2 } }])('keeps the deadline of %j, and says what to change', (chosen) => {
    expect(decisionAfter(20, chosen)).toMatchObject(abortWith(/within 10000 ms.*14 of 20 branches.*a deadline that covers their sum/));
  });
});
