/** Compares what a released build has said with what today's says. */

/**
 * What may change: values that move on by themselves, sentences for people, and the form of an action's parameters, which is a JSON schema
 * since the build 98c74411. The test removes deadlines.
 */
const FREE =
  /^(asOf|deadlineAt|deadlineMs|withoutAction|version|attempts|nextAttemptAt|title|detail|consequence|undo|headline|words|parameters|required)$/;
/** Is allowed only for transactions with a deadline. */
const NEEDS_DEADLINE = 'change-policy';
/** The former names of a policy's intervals, whose removal the changelog announces. */
const REMOVED = ['firstIntervalMs', 'capMs'];
/** Renamed in the build 98c74411. */
const RENAMED: ReadonlyMap<unknown, string> = new Map([['deed', 'action']]);

/** Where `now` says something else than `then`. Further fields are no difference, nor values that were missing before. */
export function differences(then: unknown, now: unknown, path = ''): string[] {
  if (then === null || then === now || (now !== undefined && RENAMED.get(then) === now)) return [];
  if (typeof then !== 'object' || typeof now !== 'object' || now === null)
    return [`${path}: ${JSON.stringify(then)} -> ${JSON.stringify(now)}`];
  if ((then as { readonly name?: unknown }).name === NEEDS_DEADLINE) return [];
  return Object.entries(then).flatMap(([key, value]) =>
    FREE.test(key) || REMOVED.includes(key) ? [] : differences(value, memberOf(now, key, value), `${path}.${key}`),
  );
}

/** An action is found by its name, because further ones have joined the list. */
function memberOf(now: object, key: string, then: unknown): unknown {
  const { name } = Object(then) as { readonly name?: string };
  const named = Array.isArray(now) ? (now as { readonly name?: string }[]).filter((member) => member.name === name) : [];
  return named.length === 1 ? named[0] : (now as Readonly<Record<string, unknown>>)[key];
}
