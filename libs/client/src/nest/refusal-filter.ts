/** Keeps the errors that `AssentModule` turns into 4xx responses out of Nest's error log, where its own 4xx exceptions do not appear either. */

import { addLastFilter } from '@assent/runtime/nest-internals';
import { type ArgumentsHost, Catch, HttpException, Inject, Optional } from '@nestjs/common';
import { ApplicationConfig, BaseExceptionFilter } from '@nestjs/core';

const mapped = new WeakSet<object>();

/** Marks an error that has been given a `statusCode`. It keeps its class, by which the application's own filters select it. */
export function markAsMapped(error: Error): void {
  mapped.add(error);
}

/** Nest selects a filter with `instanceof`, so this class stands for the marked errors with a 4xx status. */
abstract class Refusal extends Error {
  abstract readonly statusCode: number;

  static override [Symbol.hasInstance](thrown: { readonly expose?: boolean }): boolean {
    return mapped.has(thrown) && thrown.expose === true;
  }
}

@Catch(Refusal)
export class RefusalFilter extends BaseExceptionFilter {
  /** `config` is missing if a linked package has its own copy of Nest. The errors are then answered in the same way, but logged. */
  constructor(@Optional() @Inject(ApplicationConfig) config?: ApplicationConfig) {
    super();
    // As an APP_FILTER, this one would take precedence over those of the root module.
    if (config) addLastFilter(config, this);
  }

  override catch({ statusCode, message }: Refusal, host: ArgumentsHost): void {
    super.catch(new HttpException(message, statusCode), host);
  }
}
