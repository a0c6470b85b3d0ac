/** Injects faults into the requests that handlers send to a fake of an external provider (docs/testing.md#providers). */
import { types } from 'node:util';
import { noteOutsideRead, Scope } from '@assent/context';
import type { LoggedCall } from './call-log.js';
import type { Fault } from './faults.js';

/** The call that a handler is serving, and the fault that has hit it. */
export const serving = new Scope<{ readonly logged: LoggedCall; readonly fault: Fault | undefined }>();

/** Functions that have returned a promise, and must therefore fail with one. */
const asynchronous = new WeakSet<object>();

/**
 * Wraps the fake of a provider, so that `underEveryFault` also makes each request to it fail, both before and after it has taken effect.
 * The fake is a function, or an object whose methods may be nested, as in `stripe.refunds.create`.
 *
 * @example
 * ```ts
 * const charges = new Map<string, number>();
 * const payments = unreliable({ charge: async (key: string, cents: number) => void charges.set(key, cents) });
 * await payments.charge('a', 500);
 * ```
 */
export function unreliable<Fake extends object>(fake: Fake): Fake {
  return wrap(fake, undefined);
}

/** Methods run on the fake itself, so that its private fields work and its own calls are not counted as requests. */
function wrap<Part extends object>(part: Part, owner: object | undefined): Part {
  return new Proxy(part, {
    get(target, key) {
      const value: unknown = Reflect.get(target, key);
      const isFixed = Object.getOwnPropertyDescriptor(target, key)?.writable === false;
      return isFixed || key === 'constructor' || typeof target === 'function' || !isApi(value) ? value : wrap(value, target);
    },
    apply: (target, _this, given) => request(target, () => Reflect.apply(target as () => unknown, owner, given) as unknown),
  });
}

/** Arrays, maps and other built-in objects are the fake's records, which the test reads. */
function isApi(value: unknown): value is object {
  return typeof value === 'function' || Object.prototype.toString.call(value) === '[object Object]';
}

function request(method: object, send: () => unknown): unknown {
  noteOutsideRead();
  const { logged, fault } = serving.value ?? {};
  const kind = logged !== undefined && logged.providerRequests++ === (fault?.request ?? 0) ? fault?.kind : undefined;
  const fail = (): never => {
    throw Object.assign(new Error(`The test has injected ${kind}`), { code: kind === 'provider_down' ? 'ECONNREFUSED' : 'ETIMEDOUT' });
  };
  if (kind === 'provider_down') return types.isAsyncFunction(method) || asynchronous.has(method) ? Promise.resolve().then(fail) : fail();
  const result = send();
  if (types.isPromise(result)) asynchronous.add(method);
  if (kind !== 'provider_timeout') return result;
  return types.isPromise(result) ? result.then(fail, fail) : fail();
}
