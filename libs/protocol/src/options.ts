/**
 * Validates the options that are passed to the libraries (client, participant, transport and others). An error states the option, its value
 * and the allowed values. Without validation, an invalid option would surface much later: a timer set to `Infinity` fires at once.
 */

/** The longest delay of a Node.js timer, in milliseconds: 24.8 days. */
export const MAX_TIMER_MS = 2_147_483_647;

/** The validation rule for one option. With `isSecret`, errors omit the value. With `isRequired`, the option must be set. */
export interface OptionRule {
  /** Completes the sentence "it must be ...". */
  readonly allowed: string;
  readonly accepts: (value: unknown) => boolean;
  readonly isSecret?: boolean;
  readonly isRequired?: boolean;
}

export class OptionError extends Error {
  override readonly name = 'OptionError';
}

/** Both bounds are inclusive. */
export function wholeNumberFrom(min: number, max: number): OptionRule {
  return {
    allowed: `a whole number from ${min} to ${max}`,
    accepts: (value) => Number.isInteger(value) && isWithin(value, min, max),
  };
}

export function numberFrom(min: number, max: number): OptionRule {
  return { allowed: `a number from ${min} to ${max}`, accepts: (value) => isWithin(value, min, max) };
}

export function oneOf(...values: readonly string[]): OptionRule {
  return { allowed: values.map((value) => `"${value}"`).join(' or '), accepts: (value) => values.includes(value as string) };
}

export const trueOrFalse: OptionRule = { allowed: 'true or false', accepts: (value) => typeof value === 'boolean' };

/** `allowed` describes the pattern in words and completes "it must be ...". */
export function textLike(pattern: RegExp, allowed: string): OptionRule {
  return { allowed, accepts: (value) => typeof value === 'string' && pattern.test(value) };
}

export function required(rule: OptionRule): OptionRule {
  return { ...rule, isRequired: true };
}

/** A list with at least `min` elements that all follow `rule`. */
export function listOf(rule: OptionRule, min: number): OptionRule {
  return {
    ...rule,
    allowed: `a list${min === 0 ? '' : ` of at least ${min}`}, each ${rule.allowed}`,
    accepts: (value) => Array.isArray(value) && value.length >= min && value.every(rule.accepts),
  };
}

/** An option that is itself an object of options. Its members are checked separately. */
export const optionGroup: OptionRule = {
  allowed: 'an object with options',
  accepts: (value) => typeof value === 'object' && value !== null && !Array.isArray(value),
};

export function nullOr(rule: OptionRule): OptionRule {
  return { ...rule, allowed: `null or ${rule.allowed}`, accepts: (value) => value === null || rule.accepts(value) };
}

/** An HTTP URL without credentials, query and fragment. */
export const baseUrl = textLike(/^https?:\/\/[^\s/?#@]+(\/[^\s?#]*)?$/i, 'a base URL such as http://127.0.0.1:4100');

/** An API key or a token: a valid value of an HTTP header. */
export const credential: OptionRule = {
  ...textLike(/^[!-~](?:[ -~]{0,8190}[!-~])?$/, '1 to 8192 ASCII characters without line breaks or surrounding spaces'),
  isSecret: true,
};

/** Throws one `OptionError` that lists all invalid options, prefixed with `owner`. An option that is `undefined` counts as not set. */
export function checkOptions<Options extends object>(
  owner: string,
  options: Options,
  rules: { readonly [Name in keyof Options]?: OptionRule },
): void {
  const problems: string[] = [];
  for (const name in rules) {
    const { allowed, accepts, isSecret, isRequired } = rules[name]!;
    const value: unknown = options[name];
    if (value === undefined ? isRequired !== true : accepts(value)) continue;
    problems.push(`${name} ${isSecret === true && value !== undefined ? '' : `is ${shown(value)}, but `}must be ${allowed}`);
  }
  if (problems.length > 0) throw new OptionError(`${owner}: ${problems.join('; ')}`);
}

/** Merges the options into their defaults. Unlike a spread, it ignores options that are `undefined`. */
export function withDefaults<Options extends object>(defaults: Options, options: Partial<Options>): Options {
  const given = Object.entries(options).filter(([, value]) => value !== undefined);
  return { ...defaults, ...Object.fromEntries(given) };
}

function isWithin(value: unknown, min: number, max: number): boolean {
  return typeof value === 'number' && value >= min && value <= max;
}

const MAX_SHOWN_LENGTH = 80;

/** Formats a value for an error message. Strings are quoted to distinguish "5000" from 5000, and credentials in URLs are masked. */
function shown(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(shown).join(', ')}]`.slice(0, MAX_SHOWN_LENGTH);
  const text = typeof value === 'string' ? JSON.stringify(value.replaceAll(/\/\/[^/]*@/g, '//...@')) : String(value);
  return text.slice(0, MAX_SHOWN_LENGTH);
}
