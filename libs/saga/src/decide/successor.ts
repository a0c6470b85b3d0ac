/** Checks that a successor will see the values that `saga.continueWith` gives it, although it applies the schema to them again. */
import { types } from 'node:util';
import { errorOf } from '@assent/context';
import type { PayloadSchema } from '../read/history.js';
import { outputOf } from '../read/input.js';

/** Describes what the schema does to `payload`, which is JSON text. It may add members, and turn a date's text back into a `Date`. */
export async function doubtAboutSuccessor(payload: string, schema: PayloadSchema): Promise<string | undefined> {
  let output: unknown;
  try {
    output = await outputOf(schema, JSON.parse(payload));
  } catch (error) {
    return `the schema rejects the payload of saga.continueWith, so the successor would abort. Correct the payload or the schema. ${errorOf(error).message}`;
  }
  const change = firstChange(JSON.parse(payload), output, []);
  if (change === undefined) return undefined;
  const member = change.path.length === 0 ? 'the payload' : `"${change.path.join('.')}" in the payload`;
  if (change.isRemoved) return `the schema removes ${member} of saga.continueWith. Correct its name, or add it to the schema`;
  return `the successor applies the schema again, which changes ${member} of saga.continueWith. Move the transform from the schema into the function, or pass the schema's input form and set "strict: false" on this saga`;
}

interface Change {
  readonly path: readonly string[];
  readonly isRemoved: boolean;
}

function firstChange(given: unknown, output: unknown, path: readonly string[]): Change | undefined {
  const json = asJson(output);
  if (typeof given !== 'object' || given === null || typeof json !== 'object' || json === null)
    return given === json || isSameDate(given, output) ? undefined : { path, isRemoved: json === undefined };
  for (const [key, member] of Object.entries(given)) {
    const change = firstChange(member, Reflect.get(json, key), [...path, key]);
    if (change !== undefined) return change;
  }
  const hasGrown = Array.isArray(given) && Array.isArray(json) && json.length > given.length;
  return hasGrown ? { path, isRemoved: false } : undefined;
}

function isSameDate(given: unknown, output: unknown): boolean {
  return types.isDate(output) && (typeof given === 'string' || typeof given === 'number') && new Date(given).getTime() === output.getTime();
}

/** The form in which a function would pass this value to `saga.continueWith`. */
function asJson(value: unknown): unknown {
  if (typeof value === 'bigint') return String(value);
  if (types.isSet(value)) return [...value];
  if (types.isMap(value)) return Object.fromEntries(value);
  const { toJSON } = Object(value) as { readonly toJSON?: unknown };
  return typeof toJSON === 'function' ? Reflect.apply(toJSON, value, []) : value;
}
