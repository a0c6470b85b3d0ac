/**
 * Implicit propagation of a transaction: `@GlobalTransaction()` runs a method as a global transaction, and `assentFetch` passes the current
 * transaction on to another service.
 */

import { createHash } from 'node:crypto';
import { types } from 'node:util';
import type { ContractMap } from '@assent/context';
import { contextHeaders, currentContext, fetchService, refuseInRepeatableWork } from '@assent/context';
import { header, isLegalId } from '@assent/protocol';
import { AssentClient } from './assent-client.js';
import type { GlobalTransactionOptions, GlobalTransaction as RunningTransaction } from './global-transaction.js';
import { checkWaiting } from './requests.js';

/**
 * A running TCC transaction, which `client.globalTransaction` passes to its callback. The name `GlobalTransaction` refers to both this type
 * and the `@GlobalTransaction()` decorator.
 */
export type GlobalTransaction<C extends ContractMap<C>> = RunningTransaction<C>;

export interface GlobalTransactionMethodOptions extends Omit<GlobalTransactionOptions, 'gid' | 'key'> {
  /** The name of the transaction. Defaults to the name of the method. */
  readonly name?: string;
  /** The name of the class property that holds the client. It can be omitted if exactly one property holds an `AssentClient`. */
  readonly client?: string;
}

type Method = (this: object, ...parameters: unknown[]) => Promise<unknown>;

/**
 * Runs the decorated method in a TCC transaction, with this service as the initiator. The transaction is started before the method runs,
 * and the coordinator is asked to commit it when the method returns, or to abort it if the method throws. If the method is called inside
 * another global transaction, it joins that transaction instead.
 *
 * Only controllers in an application with `AssentModule` join the transaction of a calling service. Elsewhere, such as in a guard or a
 * GraphQL resolver, the method starts its own transaction, which stays committed if the caller aborts.
 *
 * Add branches with `client.try`, either in the method or in services that it calls with `assentFetch`. The
 * caller receives the method's return value after the decision to commit, unless the `wait` option specifies otherwise.
 *
 * The commit can still fail after the method has returned, so do not respond through `@Res()` inside it. The commit does not wait for a
 * returned Observable, and an abort does not undo the method's own database writes.
 *
 * @example
 * ```ts
 * class Transfers {
 *   constructor(private readonly assent: AssentClient) {}
 *
 *   @GlobalTransaction({ wait: 'final' })
 *   async transfer(from: string, to: string, amount: number) {
 *     await this.assent.try('bank-a.debit', { account: from, amount });
 *     await this.assent.try('bank-b.credit', { account: to, amount });
 *   }
 * }
 * ```
 */
export function GlobalTransaction(options: GlobalTransactionMethodOptions = {}): MethodDecorator {
  return (_prototype, methodName, descriptor) => {
    const { name = String(methodName), client: property, ...transactionOptions } = options;
    checkWaiting(transactionOptions);
    const method = descriptor.value as Method | undefined;
    if (typeof method !== 'function')
      throw new Error(`@GlobalTransaction() can only decorate methods, but "${String(methodName)}" is not one`);
    const wrapped: Method = async function (...parameters) {
      const role = currentContext()?.role;
      if (role === 'initiator' || role === 'joined') return method.apply(this, parameters);
      const client = clientOf(this, property);
      const { value } = await client.globalTransaction(name, () => method.apply(this, parameters), transactionOptions);
      return value;
    };
    copyMetadata(method, wrapped);
    descriptor.value = wrapped as typeof descriptor.value;
  };
}

/** The part of the reflect-metadata API that this file uses. The methods may be missing in an application without Nest. */
interface Metadata {
  getOwnMetadataKeys?(target: object): readonly unknown[];
  getOwnMetadata(key: unknown, target: object): unknown;
  defineMetadata(key: unknown, value: unknown, target: object): void;
}

/** Copies the metadata that other decorators have put on the method to its wrapper, so that its Nest route and guards still apply. */
function copyMetadata(method: Method, wrapped: Method): void {
  const metadata = Reflect as unknown as Metadata;
  for (const key of metadata.getOwnMetadataKeys?.(method) ?? [])
    metadata.defineMetadata(key, metadata.getOwnMetadata(key, method), wrapped);
  Object.defineProperty(wrapped, 'name', { value: method.name, configurable: true });
}

function clientOf(object: object, property: string | undefined): AssentClient {
  const candidates = property === undefined ? Object.values(object) : [(object as Record<string, unknown>)[property]];
  const clients = candidates.filter((candidate): candidate is AssentClient => candidate instanceof AssentClient);
  const [client] = clients;
  if (client !== undefined && clients.length === 1) return client;
  const where = property === undefined ? 'exactly one property' : `the property "${property}"`;
  throw new Error(
    `@GlobalTransaction() needs an AssentClient in ${where} of ${object.constructor.name}. Name the property with the option "client".`,
  );
}

const READ_METHODS: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS']);

/**
 * Works like `fetch`, but adds headers that propagate the current transaction and trace, so that the called service can add branches to the
 * transaction. That service's response lists the branches that succeeded, and the initiator (the service that started the transaction)
 * includes them in its commit request.
 *
 * Each request carries a sequence number. If you retry a failed request, it gets the same number, so the called service retries the
 * branches that it has already added instead of adding new ones. A `FormData`, `Blob` or stream body always counts as a new request.
 *
 * Call only services that you trust, because the headers permit them to change the transaction.
 *
 * Inside a local database transaction, a request with an HTTP method other than GET, HEAD or OPTIONS throws `RepeatableWorkError`, because
 * a retry of that transaction would repeat the request, and a rollback could not reverse it.
 *
 * @example
 * ```ts
 * const response = await assentFetch('http://points:4200/grants', { method: 'POST', body: JSON.stringify({ points }) });
 * if (!response.ok) throw new Error(`Granting points failed with status ${response.status}`);
 * ```
 */
export async function assentFetch(input: string | URL, init: RequestInit = {}): Promise<Response> {
  if (!READ_METHODS.has((init.method ?? 'GET').toUpperCase())) refuseInRepeatableWork('send a request that modifies another service');
  const context = currentContext();
  if (context?.gid === undefined) return send(input, init, contextHeaders(context));
  const call = { kind: '', content: contentOf(input, init) };
  const number = context.calls.take(call);
  let response: Response | null = null;
  try {
    response = await send(input, init, contextHeaders(context, number));
  } finally {
    if (response?.ok !== true) context.calls.giveBack(call, number);
  }
  if (response.ok) {
    for (const branch of (response.headers.get(header.branches) ?? '').split(',')) {
      if (isLegalId(branch)) context.branches.add(branch);
    }
  }
  return response;
}

function send(input: string | URL, init: RequestInit, context: Readonly<Record<string, string>>): Promise<Response> {
  const headers = new Headers(init.headers);
  for (const [name, value] of Object.entries(context)) headers.set(name, value);
  return fetchService(input, { ...init, headers });
}

/** Returns a key that identifies retries of a request. It is `null` if the body cannot be compared, so such a request is always new. */
function contentOf(input: string | URL, { method = 'GET', body }: RequestInit): string | null {
  const keyOf = (content: unknown) => JSON.stringify([method, String(input), content]);
  if (body === undefined || body === null || typeof body === 'string') return keyOf(body);
  if (body instanceof URLSearchParams) return keyOf(body.toString());
  const bytes = types.isArrayBuffer(body) ? new Uint8Array(body) : body;
  return types.isArrayBufferView(bytes) ? keyOf({ sha256: createHash('sha256').update(bytes).digest('hex') }) : null;
}
