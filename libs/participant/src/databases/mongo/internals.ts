/**
 * The private members of MongoDB's driver and of Mongoose that the library uses, and the wrapping of their methods
 * (docs/internals/architecture.md#the-internals-of-other-libraries).
 */
import { currentAttempt, Scope, shared, withoutScopes } from '@assent/context';
import type { Client, Db, MongooseConnection } from './driver.js';

export type Send = (given: unknown[]) => unknown;

const state = shared('mongo-wrappers.v1', () => ({ wrapped: new WeakSet<object>(), inDriver: new Scope<true>() }));

/** Returns the client of a collection, a database or a client. Without the member, no transaction could begin. */
export function clientOf(owner: object): Client {
  return (owner as { readonly client?: Client }).client ?? (owner as Client);
}

/** False once the application has closed the client. Without the member, the service would refuse all calls. */
export function isConnected(client: Client): boolean {
  return Reflect.get(client, 'topology') !== undefined;
}

/** True for the options with which the driver starts a session for a single operation. Without it, a saga function could drop a collection. */
export function isImplicit(options: unknown): boolean {
  return Reflect.get(Object(options) as object, 'explicit') === false;
}

/** Calls `built` for each document that Mongoose builds or loads. Without that method, handlers could save no document. */
export function onDocument({ prototype }: MongooseConnection['base']['Model'], built: (document: object) => void): void {
  wrap(prototype as object, '$__buildDoc', (send, given, document) => {
    built(document);
    return send(given);
  });
}

/** Returns the prototypes behind a database, unless a copy of this library has asked for them before. */
export function unwrappedPrototypesOf(db: Db): Readonly<Record<'collection' | 'database' | 'client', object>> | undefined {
  const prototypeOf = (one: object) => Object.getPrototypeOf(one) as object;
  const collection = prototypeOf(db.collection('branch_barrier'));
  return isUnwrapped(collection) ? { collection, database: prototypeOf(db), client: prototypeOf(clientOf(db)) } : undefined;
}

/** Returns true at the first call for an object. */
export function isUnwrapped(target: object): boolean {
  if (state.wrapped.has(target)) return false;
  state.wrapped.add(target);
  return true;
}

/** Runs operations that need no check. The driver's methods call each other, and its sockets must not inherit a handler's context. */
export function inDriver<T>(step: () => T): T {
  return withoutScopes(() => state.inDriver.withLabel(true, step));
}

/** Does nothing if this version lacks the method. Calls from `inDriver` bypass `around`. */
export function wrap(owner: object, name: string, around: (send: Send, given: unknown[], self: object) => unknown): void {
  const method: unknown = Reflect.get(owner, name);
  if (typeof method !== 'function') return;
  Reflect.set(owner, name, function (this: object, ...given: unknown[]) {
    const send: Send = (parameters) => Reflect.apply(method, this, parameters);
    return state.inDriver.label === true && currentAttempt() === undefined ? send(given) : around(send, given, this);
  });
}
