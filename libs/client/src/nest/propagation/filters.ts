/**
 * Keeps the replies of the application's exception filters as they are without our interceptor. Behind any interceptor, most versions of
 * Nest take the `throwError` of an async filter for a successful reply, and fail on a filter's plain value. The first is corrected
 * even where the application would meet it without us, because a declined order would commit.
 */
import { type FilterHandling, filtersOf, type RpcServer, watchFilters, wrapHandlers } from '@assent/runtime/nest-internals';
import { type ArgumentsHost, type ExceptionFilter, Logger } from '@nestjs/common';
import type { ApplicationConfig, ModulesContainer } from '@nestjs/core';
import { catchError, from, isObservable, mergeMap, of } from 'rxjs';
import { AnswerFilter } from '../answer-filter.js';
import { rpcTargetsIn } from './controllers.js';
import { deliverAs, rejectDelivery } from './custom-servers.js';
import { beginFollowingErrors, isDiverted, watchGlobalInterceptors } from './direct-errors.js';

/** The `catch` functions that this file has created. */
const adapted = new WeakSet<object>();
const warnedClasses = new WeakSet<object>();
/** Nest creates a host for each error, so only the first call with a host is its own. */
const seenHosts = new WeakSet<ArgumentsHost>();

const flatten = mergeMap((reply: unknown) => (isObservable(reply) ? reply : of(reply)));

export function adaptFilters(config: ApplicationConfig, modules: ModulesContainer, handling: FilterHandling): void {
  for (const filter of rpcTargetsIn(modules).flatMap(filtersOf)) adapt(filter, handling);
  watchFilters(config, modules, (filter) => adapt(filter, handling));
  watchGlobalInterceptors(config);
}

/** Changes the instance instead of its class, which other applications and `super.catch` use as well. */
function adapt(candidate: unknown, handling: FilterHandling): void {
  const filter = Object(candidate) as { readonly catch?: ExceptionFilter['catch'] };
  const original = filter.catch;
  if (typeof original !== 'function' || adapted.has(original) || filter instanceof AnswerFilter) return;
  beginFollowingErrors();
  const apply = (_original: unknown, self: unknown, parameters: [unknown, ArgumentsHost]) => {
    const [, host] = parameters;
    const callFilter = (): unknown => original.apply(self, parameters);
    if (host?.getType?.() !== 'rpc' || seenHosts.has(host)) return callFilter();
    seenHosts.add(host);
    return replyOf(callFilter, handling);
  };
  // A proxy keeps the members of a test's spy.
  const value = new Proxy(original, { apply });
  adapted.add(value);
  if (!Reflect.defineProperty(filter, 'catch', { value, configurable: true, writable: true })) warnOf(filter);
}

function replyOf(callFilter: () => unknown, { resolvesResults, replyToFailure }: FilterHandling): unknown {
  const isDirect = isDiverted();
  const noted = (error: unknown) => {
    if (isDirect) rejectDelivery(error);
    return error;
  };
  const rethrow = (error: unknown) => {
    throw noted(error);
  };
  const keepForm = (reply: unknown) => {
    if (isDirect) deliverAs(isObservable(reply) ? 'stream' : 'value');
    return reply;
  };
  let result: unknown;
  try {
    result = callFilter();
  } catch (error) {
    throw noted(error);
  }
  if (!result) return result;
  if (isObservable(result)) return keepForm(result);
  const isAsync = typeof (result as Partial<PromiseLike<unknown>>).then === 'function';
  // These versions of Nest must see the result itself, because they do not take a returned error for a reply.
  if (resolvesResults && isAsync) return Promise.resolve(result).then(keepForm, rethrow);
  if (resolvesResults && result instanceof Error) return result;
  if (!isAsync) return isDirect ? of(result) : result;
  const failed = catchError((error: unknown) => replyToFailure(noted(error)));
  return from(Promise.resolve(result).then(keepForm)).pipe(failed, flatten);
}

function warnOf(filter: object): void {
  if (warnedClasses.has(filter.constructor)) return;
  warnedClasses.add(filter.constructor);
  new Logger('Assent').warn(
    `Assent's interceptor cannot reach the property catch of the exception filter ${filter.constructor.name}. For a message, it must ` +
      'return an Observable and not be async, or Nest may send its error as a successful reply. Otherwise, do not freeze the filter.',
  );
}

/**
 * A hybrid application's microservice can have global filters of its own, which are out of reach. Their errors must stay errors. With
 * `deferInitialization` before Nest 12.6, the plain value of such a filter fails the message, and that of any other filter is a success.
 */
export function flattenReplies(server: RpcServer): void {
  wrapHandlers(server, (handle) => handle().then((replies) => (isObservable(replies) ? replies.pipe(flatten) : replies)));
}
