/**
 * Prisma 7 collects the queries of one tick, and sends them all in the async context of the first. The guard would then block a request's
 * write as if it were a handler's, or let a handler's write pass. Prisma has no public hook at that point, so its batcher is patched.
 */
import { captureScopes, shared, withoutScopes } from '@assent/context';
import { currentNesting } from '../../core/local/index.js';

interface Loaders {
  batchBy: (request: object) => string | undefined;
  singleLoader: (request: object) => unknown;
  batchLoader: (requests: readonly [object]) => unknown;
}

interface Batcher {
  readonly options: Loaders;
  request: (this: Batcher, request: object) => unknown;
}

const patched = shared('prisma-batchers.v1', () => new WeakSet<object>());
const scopesOf = new WeakMap<object, ReturnType<typeof captureScopes>>();

/** If `tx` belongs to Prisma, makes all its clients send each batch in the scopes of the code that has issued it. */
export function bindPrismaBatches(tx: unknown): void {
  const batcher = (tx as { readonly _requestHandler?: { readonly dataloader?: Partial<Batcher> } } | undefined)?._requestHandler
    ?.dataloader;
  if (typeof batcher?.options?.batchLoader !== 'function') return;
  freeDisconnect(tx as object);
  const prototype = Object.getPrototypeOf(batcher) as Batcher;
  if (patched.has(prototype)) return;
  patched.add(prototype);
  const enqueue = prototype.request;
  prototype.request = function (request) {
    if (!patched.has(this.options)) bindLoaders(this.options);
    scopesOf.set(request, captureScopes());
    return enqueue.call(this, request);
  };
}

/** `$disconnect` rolls back all open transactions. If a handler calls it, that must not count as the handler's own ROLLBACK statement. */
function freeDisconnect({ _originalClient: client = {} }: { readonly _originalClient?: object }): void {
  let owner: object | null = client;
  while (owner !== null && !Object.hasOwn(owner, '$disconnect')) owner = Reflect.getPrototypeOf(owner);
  const disconnect: unknown = owner === null ? undefined : Reflect.get(owner, '$disconnect');
  if (owner === null || typeof disconnect !== 'function' || patched.has(disconnect)) return;
  const freed = new Proxy(disconnect, { apply: (...call) => withoutScopes((): unknown => Reflect.apply(...call)) });
  patched.add(freed);
  Reflect.defineProperty(owner, '$disconnect', { value: freed });
}

function bindLoaders(loaders: Loaders): void {
  patched.add(loaders);
  const { singleLoader, batchLoader, batchBy } = loaders;
  // Prisma would put the queries of a nested transaction into one batch with those that run in parallel with it.
  loaders.batchBy = (request) => {
    const [key, nesting] = [batchBy(request), currentNesting()];
    return key?.startsWith('itx-') === true && nesting !== undefined ? `${key}-${nesting.id}` : key;
  };
  loaders.singleLoader = (request) => inScopesOf(request, () => singleLoader(request));
  loaders.batchLoader = (requests) => inScopesOf(requests[0], () => batchLoader(requests));
}

function inScopesOf(request: object, load: () => unknown): unknown {
  const inScopes = scopesOf.get(request);
  return inScopes === undefined ? load() : inScopes(load);
}
