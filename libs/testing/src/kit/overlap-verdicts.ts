/** Compares the state after an overlap with those of the runs without overlap (docs/guides/isolation.md#find-isolation-bugs). */
import { errorOf } from '@assent/context';
import { isRefused, nameOfScript, otherThan, type Played, rejectionsOf, type Script, SIDES, type Side } from './overlap-script.js';
import type { SerialRuns } from './serial-runs.js';

/** The differences that a correct application can cause too. */
export const DOUBTS = {
  unchanged: 'A request has changed nothing during an overlap. If it was refused, make it throw. Otherwise its write is lost.',
  succeeded: 'The data is as if a refused request had succeeded. If "meanwhile" cancels "run", replace "state" with "check".',
  fallback:
    'A step was rejected because of a request that was undone later, and its saga went on. If that is right, replace "state" with "check".',
} as const;

export type Verdict = 'equal' | 'different' | keyof typeof DOUBTS;

const MAX_EXPECTED = 3;

export function verdictOn(played: Played, references: readonly Played[], serial: SerialRuns): Verdict {
  const text = serial.textOf(played);
  const equal = references.filter((one) => isComparable(one, played) && serial.textOf(one) === text);
  const alike = equal.filter((one) => endsAlike(one, played));
  if (alike.length > 0 && alike.every((one) => serial.hasErased(one))) return 'different';
  if (alike.length > 0) return alike.every(hasFallback) ? 'fallback' : 'equal';
  const [first, second] = played.script.sides as [Side, Side];
  const isIdle = played.isUnchangedByGap === true && played[second].transactions.length === 0;
  if (isIdle && equal.some((one) => isRefused(one[second]) && isRefused(one[first]) === isRefused(played[first]))) return 'unchanged';
  return equal.some((one) => SIDES.every((side) => isRefused(played[side]) || !isRefused(one[side]))) ? 'succeeded' : 'different';
}

/**
 * The scripts without overlap in which the same calls are rejected. A request can be refused because of a step that is undone later, and
 * then leaves traces that no other run without overlap has, such as an order with the status "sold out".
 */
export function imitationsOf(played: Played, references: readonly Played[]): Script[] {
  // If both have succeeded, a rejection that no order explains was swallowed.
  if (!SIDES.some((side) => isRefused(played[side]))) return [];
  const rejections = SIDES.flatMap((side) => rejectionsOf(played, side));
  const abortOf = (side: Side) => {
    const { calls, transactions } = played[side];
    const isLockedOut = calls.size === 0 && transactions[0]?.status === 'aborted';
    return isLockedOut ? references.flatMap((one) => [...one[side].calls.values()])[0] : played.script.aborts?.[side];
  };
  const aborts = { run: abortOf('run'), meanwhile: abortOf('meanwhile') };
  return SIDES.map((side) => ({ sides: [side, otherThan(side)], aborts, rejections }));
}

/** Describes how the sides have ended, the state, and the states that would have been correct. */
export function describeStates(played: Played, references: readonly Played[], serial: SerialRuns): string[] {
  const comparable = references.filter((one) => isComparable(one, played) && !hasFallback(one) && !serial.hasErased(one));
  const alike = comparable.filter((one) => endsAlike(one, played));
  const hasSameAborts = ({ script }: Played) => SIDES.every((side) => script.aborts?.[side] === played.script.aborts?.[side]);
  const twins = comparable.filter((one) => one.script.sides.length === 2 && hasSameAborts(one));
  const candidates = alike.length === 0 ? twins : [...twins.filter((one) => alike.includes(one)), ...alike];
  const texts = candidates.map((one) => serial.textOf(one));
  const shown = candidates.filter((_, index) => texts.indexOf(texts[index]!) === index).slice(0, MAX_EXPECTED);
  const states = shown.flatMap((one) => {
    const [actual, expected] = serial.contrast(played, one);
    const ends = alike.length === 0 ? `: ${endsOf(one)}` : '';
    return [`  With this overlap: ${actual}`, `  Without overlap:   ${expected} (${nameOfScript(one.script)}${ends})`];
  });
  return [`  ${endsOf(played)}${alike.length === 0 ? ', which never happens without overlap' : ''}.`, ...new Set(states)];
}

function endsOf(played: Played): string {
  const endOf = (side: Side) => {
    const { end, transactions } = played[side];
    if (transactions[0]?.status === 'aborted') return `aborted with ${transactions[0].rejection?.code}`;
    return end?.hasThrown === true ? `threw ${String(errorOf(end.error)).split('\n')[0]}` : 'succeeded';
  };
  return SIDES.map((side) => `"${side}" ${endOf(side)}`).join(' and ');
}

function endsAlike(one: Played, other: Played): boolean {
  return SIDES.every((side) => isRefused(one[side]) === isRefused(other[side]));
}

/** The abort of a side's later transaction does not refuse that side, and must not excuse an overlap that has lost its effect. */
function isComparable(reference: Played, played: Played): boolean {
  const hasAbort = (one: Played, side: Side) => one[side].transactions.some(({ status }) => status === 'aborted');
  const isExcuse = (side: Side) => reference.script.aborts?.[side] !== undefined && hasAbort(reference, side) && !hasAbort(played, side);
  return reference.failure === undefined && SIDES.every((side) => isRefused(reference[side]) || !isExcuse(side));
}

function hasFallback(reference: Played): boolean {
  return reference.script.rejections?.some(({ side }) => !isRefused(reference[side])) === true;
}
