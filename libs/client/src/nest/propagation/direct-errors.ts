/**
 * Tells on which way an error would have reached a message's exception filter without our interceptors. Before version 12.6, Nest reads a
 * filter's plain value differently on each:
 *
 * | way | taken by | a plain object from the filter |
 * |---|---|---|
 * | direct | the exception of a guard, or that of a pipe or handler without any interceptor | is sent as a success |
 * | stream | an error behind an interceptor, or in the Observable that a handler has returned | makes the message fail |
 */
import { types } from 'node:util';
import { Scope } from '@assent/context';
import { editGlobalInterceptors, hasOtherGlobalWrappers, interceptorsOf, watchResults } from '@assent/runtime/nest-internals';
import type { ExecutionContext, NestInterceptor } from '@nestjs/common';
import type { ApplicationConfig } from '@nestjs/core';
import { isObservable, Observable } from 'rxjs';

interface HandlerRun {
  readonly handler: object;
  hasReturnedStream: boolean;
}

/** The classes and instances of the library's interceptors. */
const ours = new WeakSet<object>();
/** The messages that an outer interceptor of ours is following, or has found to need no help. */
const decided = new WeakSet<ExecutionContext>();
const runs = new Scope<HandlerRun>();
let isNeeded = false;
let isPassingDirectOutcome = false;

export function asLibraryInterceptor<Interceptor extends object>(interceptor: Interceptor): Interceptor {
  ours.add(interceptor);
  return interceptor;
}

/** Until a filter or a custom transport needs the answer, no message pays for it. */
export function beginFollowingErrors(): void {
  isNeeded = true;
}

/** True while an error or a result is being passed on that only our interceptors have moved from the direct way into a stream. */
export function isDiverted(): boolean {
  return isPassingDirectOutcome;
}

/** Looks at the list whenever Nest binds it, because a hybrid application's handlers do not get the interceptors that are added later. */
export function watchGlobalInterceptors(config: ApplicationConfig): void {
  const unfollowed = (interceptor: NestInterceptor): NestInterceptor => ({
    intercept(execution, next) {
      decided.add(execution);
      return interceptor.intercept(execution, next);
    },
  });
  editGlobalInterceptors(config, (interceptors) => {
    if (interceptors.every(isOurs) && !hasOtherGlobalWrappers(config)) return interceptors;
    return interceptors.map((interceptor) => (isOurs(interceptor) ? unfollowed(interceptor) : interceptor));
  });
}

/** Wraps an interceptor of ours that can be the outermost one, from which an error reaches the filter synchronously. */
export function followingErrors(execution: ExecutionContext, intercept: () => Observable<unknown>): Observable<unknown> {
  if (!isNeeded || execution.getType() !== 'rpc' || decided.has(execution)) return intercept();
  decided.add(execution);
  const handler = execution.getHandler();
  if (![execution.getClass(), handler].flatMap(interceptorsOf).every(isOurs)) return intercept();
  watchResults(handler, noteResult);
  const run = { handler, hasReturnedStream: false };
  const responses = runs.withLabel(run, intercept);
  return new Observable((subscriber) => {
    const pass = (notify: () => void) => {
      isPassingDirectOutcome = !run.hasReturnedStream;
      notify();
      isPassingDirectOutcome = false;
    };
    const observer = {
      next: (response: unknown) => pass(() => subscriber.next(response)),
      error: (error: unknown) => pass(() => subscriber.error(error)),
      complete: () => subscriber.complete(),
    };
    return runs.withLabel(run, () => responses.subscribe(observer));
  });
}

function noteResult(handler: object, result: unknown): void {
  const run = runs.label;
  if (run?.handler !== handler) return;
  const note = (value: unknown) => {
    run.hasReturnedStream = isObservable(value);
  };
  if (types.isPromise(result)) result.then(note, () => undefined);
  else note(result);
}

function isOurs(interceptor: unknown): boolean {
  const candidate = Object(interceptor) as object;
  return ours.has(candidate) || ours.has(candidate.constructor);
}
