/** The helpers with which checks compare the values that `observe` returns. */
import { inspect, isDeepStrictEqual } from 'node:util';
import { quoted } from './reply.js';

/** Matches numeric strings, because databases return decimals and sums as text. */
const NUMBER = /^-?\d{1,15}(\.\d{1,15})?$/;
/** The precision to which differences are rounded, in order to hide floating-point errors. */
const DIGITS = 12;

/**
 * Returns the change between two observations: the difference for numbers and lengths, `changed` for other values, and `null` if nothing
 * changed. The same operation therefore gives the same result from any starting state.
 */
export function changeBetween(before: unknown, after: unknown): unknown {
  if (isDeepStrictEqual(before, after)) return null;
  const [from, to] = [numberIn(before), numberIn(after)];
  if (from !== null && to !== null) return Number((to - from).toPrecision(DIGITS));
  if (Array.isArray(before) && Array.isArray(after) && before.length !== after.length) return after.length - before.length;
  if (!isObject(before) || !isObject(after)) return 'changed';
  const keys = new Set([...Object.keys(before), ...Object.keys(after)]);
  const changes = [...keys].map((key) => [key, changeBetween(before[key], after[key])] as const);
  return Object.fromEntries(changes.filter(([, change]) => change !== null));
}

/**
 * True if only some fields changed, and each of them is a number that grew or a timestamp. Such fields may be versions or modification
 * times, which a rollback does not restore.
 */
export function mayBeVersion(before: unknown, after: unknown): boolean {
  const change = changeBetween(before, after);
  if (!isObject(change) || Object.keys(change).length === Object.keys(after as object).length) return false;
  return Object.entries(change).every(([key, by]) => (typeof by === 'number' ? by > 0 : isTime((after as Record<string, unknown>)[key])));
}

function isTime(value: unknown): boolean {
  return value instanceof Date || (typeof value === 'string' && /^\d{4}-\d\d-\d\d[T ]\d\d:/.test(value));
}

export function isSame(one: unknown, other: unknown): boolean {
  return isDeepStrictEqual(one, other);
}

/** Formats an observation or a change for an error message. */
export function shown(value: unknown): string {
  return quoted(inspect(value, { depth: 4, breakLength: Number.POSITIVE_INFINITY }));
}

function numberIn(value: unknown): number | null {
  if (typeof value === 'number') return value;
  return typeof value === 'bigint' || (typeof value === 'string' && NUMBER.test(value)) ? Number(value) : null;
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null;
}
