/** Keeps the errors that `AssentModule` turns into 4xx responses out of Nest's error log, where its own 4xx exceptions do not appear either. */
import { type ArgumentsHost, Catch, HttpException, Inject } from '@nestjs/common';
import { ApplicationConfig, BaseExceptionFilter } from '@nestjs/core';

const refusals = new WeakSet<object>();

/** Marks an error that has been given a 4xx `statusCode`. It keeps its class, by which the application's own filters select it. */
export function markAsRefusal(error: Error): void {
  refusals.add(error);
}

/** Nest selects a filter with `instanceof`, so this class stands for the marked errors. */
abstract class Refusal extends Error {
  abstract readonly statusCode: number;

  static override [Symbol.hasInstance](thrown: object): boolean {
    return refusals.has(thrown);
  }
}

@Catch(Refusal)
export class RefusalFilter extends BaseExceptionFilter {
  constructor(@Inject(ApplicationConfig) config: ApplicationConfig) {
    super();
    // Nest tries the first global filter last. As an APP_FILTER, this one would take precedence over those of the root module.
    config.getGlobalFilters().unshift(this);
  }

  override catch({ statusCode, message }: Refusal, host: ArgumentsHost): void {
    super.catch(new HttpException(message, statusCode), host);
  }
}
