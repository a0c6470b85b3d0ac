/** Lets the exception of a framework stand for an error of the library, so that a filter with `@Catch(BranchRejectedError)` selects it. */
import { shared } from './scope.js';

/** For each such exception, the error for which it stands. */
export const originalErrors = shared('original-errors.v1', () => new WeakMap<object, Error>());

/** Makes `instanceof` look at the original error, for this class and its subclasses. */
export function matchOriginalErrors(type: object): void {
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, thrown: object): boolean {
      return Function.prototype[Symbol.hasInstance].call(this, originalErrors.get(thrown) ?? thrown);
    },
  });
}
