/**
 * Builds the list that a grouped handler receives, and notices a handler that was written for one call and takes it for its payload. Such
 * a handler reads `undefined`, which TypeORM 0.3 accepts in a condition. Loggers also ask the list for members such as `method`, so that
 * is a mistake only if the handler has used no call.
 */
import { inspect } from 'node:util';
import type { GroupedCall } from '../contract/grouped.js';

/** The indexes of an array, and the names that `await` and `JSON.stringify` look up in any object. */
const ALWAYS_READABLE = /^(?:\d+|then|toJSON)$/;

export class CallList {
  readonly calls: GroupedCall[];
  private strayMember: string | undefined;
  private hasUsedCall = false;

  constructor(calls: readonly GroupedCall[]) {
    this.calls = calls.map((call) => this.watched({ ...call }));
    const payloads = calls.map(({ payload }) => payload);
    this.noteMembers(namesIn(payloads), this.calls);
  }

  /** The first member of a payload that the handler has looked for in the wrong place, unless it has also used a call. */
  get mistakenMember(): string | undefined {
    return this.hasUsedCall ? undefined : this.strayMember;
  }

  private watched(plain: GroupedCall): GroupedCall {
    const call = { ...plain };
    // If the payload is a list too, a handler in its single form takes each call for one of its elements.
    const ofElements = namesIn(Array.isArray(plain.payload) ? plain.payload : []);
    // A cancel may need only the gids.
    for (const name of ofElements.has('gid') ? (['payload'] as const) : (['gid', 'payload'] as const)) {
      const get = () => {
        this.hasUsedCall = true;
        return plain[name];
      };
      const set = (value: unknown) => void Reflect.set(plain, name, value);
      Object.defineProperty(call, name, { get, set });
    }
    const unwatched = { value: () => withValuesOf(call, plain), writable: true, configurable: true };
    Object.defineProperties(call, { toJSON: unwatched, [inspect.custom]: unwatched });
    this.noteMembers(ofElements, call);
    return call;
  }

  private noteMembers(names: ReadonlySet<string>, target: object): void {
    for (const name of names) {
      if (name in target || ALWAYS_READABLE.test(name)) continue;
      const get = () => {
        this.strayMember ??= name;
        return undefined;
      };
      const set = (value: unknown) => void Object.defineProperty(target, name, { value, writable: true, enumerable: true });
      Object.defineProperty(target, name, { get, set, configurable: true });
    }
  }
}

function namesIn(values: readonly unknown[]): ReadonlySet<string> {
  return new Set(values.flatMap((value) => (typeof value === 'object' ? Object.keys(value ?? {}) : [])));
}

/** Copies a call without running its getters, so that serializing or inspecting it does not count as using it. */
function withValuesOf(call: object, plain: object): object {
  const current = (name: string): unknown => Reflect.getOwnPropertyDescriptor(call, name)?.value ?? Reflect.get(plain, name);
  return Object.fromEntries(Object.keys(call).map((name) => [name, current(name)]));
}
