/**
 * Copies the arguments of a statement that has to wait for its turn. A driver may read them before its method returns, so callers reuse
 * them, as in a loop that advances one `Date`.
 */

/** The methods through which a value converts itself. It may need members that a copy would lack. */
const CONVERTERS = ['toJSON', 'toPostgres', 'toSqlString'];

/** Copies arrays, plain objects, dates and buffers, and keeps instances of other classes. `copies` ends the recursion at a cycle. */
export function copyOf(value: unknown, copies = new Map<object, object>()): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Date.prototype) return new Date(value as Date);
  if (prototype === Buffer.prototype) return Buffer.from(value as Buffer);
  const isPlain = prototype === Array.prototype || (prototype === Object.prototype && !hasHiddenMembers(value));
  if (!isPlain || CONVERTERS.some((name) => name in value)) return value;
  return copies.get(value) ?? copyMembers(value, copies);
}

function hasHiddenMembers(value: object): boolean {
  return Object.getOwnPropertyNames(value).length > Object.keys(value).length;
}

function copyMembers(value: object, copies: Map<object, object>): object {
  if (Array.isArray(value)) {
    const elements: unknown[] = [];
    copies.set(value, elements);
    for (const element of value) elements.push(copyOf(element, copies));
    return elements;
  }
  const members: Record<string, unknown> = { ...value };
  copies.set(value, members);
  for (const name of Object.keys(members)) members[name] = copyOf(members[name], copies);
  return members;
}
