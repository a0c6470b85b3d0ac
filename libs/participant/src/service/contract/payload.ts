/** Parses the payload of a branch call, and checks it against the schema of its contract. */
import { acceptedFormOf, errorOf, invalidPayload } from '@assent/context';
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { BusinessRejection } from '../../core/barrier/index.js';

/**
 * A validated payload. `value` is the schema's output or, for a rejected payload, the JSON as sent, without keys named `__proto__`.
 * `rejection` is returned instead of thrown, because the schema may have changed since the first call. A duplicate call must still get its
 * stored response, and an op that follows a forward op, such as `confirm` or `compensate`, must still run with `value`.
 */
export type CheckedPayload =
  | { readonly kind: 'fits'; readonly value: unknown }
  | { readonly kind: 'refused'; readonly rejection: BusinessRejection; readonly value: unknown }
  /** The schema could not tell. Only a call that needs its handler fails, so that an empty rollback still succeeds. */
  | { readonly kind: 'failed'; readonly error: Error; readonly value: unknown };

/** Returns the payload for one run of the application's code. */
export type NextPayload = () => CheckedPayload | Promise<CheckedPayload>;

/** Gives each run its own payload. A run that was rolled back may have changed the last one, for example by multiplying a quantity. */
export function freshPayloads(first: CheckedPayload, parseAgain: () => Promise<CheckedPayload>): NextPayload {
  const unused = [first];
  return () => unused.pop() ?? parseAgain();
}

/** Returns the value of a payload that fits its schema, and throws for any other. */
export function fittingValue(payload: CheckedPayload): unknown {
  if (payload.kind === 'fits') return payload.value;
  throw payload.kind === 'failed' ? payload.error : payload.rejection;
}

/** True if the text may contain the key `__proto__`, literally or with JSON escapes. Other payloads need not be searched for it. */
const isSuspicious = (text: string) => text.includes('__proto__') || text.includes('\\u00');

/** Parses a body. If it has keys named `__proto__`, removes them and marks the payload as rejected. Throws SyntaxError for invalid JSON. */
export function parsePayload(text: string): CheckedPayload {
  if (!isSuspicious(text)) return { kind: 'fits', value: JSON.parse(text) };
  let found = 0;
  const value: unknown = JSON.parse(text, (key, inner: unknown) => {
    if (key !== '__proto__') return inner;
    found += 1;
    return undefined;
  });
  return found === 0 ? { kind: 'fits', value } : refused('the payload has a key "__proto__"', value);
}

/** Checks a payload against the schema of its contract. */
export async function checkPayload(schema: StandardSchemaV1 | undefined, parsed: CheckedPayload): Promise<CheckedPayload> {
  if (schema === undefined || parsed.kind === 'refused') return parsed;
  const pending = schema['~standard'].validate(parsed.value);
  const result = pending instanceof Promise ? await pending : pending;
  if (result.issues === undefined) return { kind: 'fits', value: result.value };
  return { kind: 'refused', rejection: invalidPayload(result.issues), value: parsed.value };
}

/**
 * Validates a payload that the forward op has already accepted. The op must run anyway, so a schema that throws only marks it invalid. An
 * accepted form never throws for a broken rule, so its error is worth a retry.
 */
export async function checkAcceptedPayload(schema: StandardSchemaV1 | undefined, parsed: CheckedPayload): Promise<CheckedPayload> {
  const accepted = acceptedFormOf(schema);
  try {
    return await checkPayload(accepted ?? schema, parsed);
  } catch (error) {
    if (accepted !== undefined) return { kind: 'failed', error: errorOf(error), value: parsed.value };
    return refused(errorOf(error).message, parsed.value);
  }
}

function refused(message: string, value: unknown): CheckedPayload {
  return { kind: 'refused', rejection: new BusinessRejection('payload_invalid', message), value };
}
