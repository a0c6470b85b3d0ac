/** The functions that the services' handlers run. A request names one by its number. */
import type { AssentClient } from '@assent/client';
import type { ExceptionFilter } from '@nestjs/common';
import type { Observable } from 'rxjs';

/** Receives the client of the called service, and its HTTP request, its gRPC call or the context of its message. */
export type Handler = (assent: AssentClient, received: never) => unknown;
type Around = (responses: Observable<unknown>) => Observable<unknown>;
type Filter = (error: unknown) => unknown;

export interface Job {
  readonly job: number;
}

export const jobs: { readonly handler: Handler; readonly around: Around; readonly filter?: Filter }[] = [];

/** Returns a payload whose receiver runs `handler`, inside an interceptor that applies `around`. */
export function job(handler: Handler, around: Around = (responses) => responses): Job {
  return { job: jobs.push({ handler, around }) - 1 };
}

/** Returns a payload for a message or a unary gRPC call, whose errors go to `filter`. */
export function filteredJob(handler: Handler, filter: Filter): Job {
  return { job: jobs.push({ handler, around: (responses) => responses, filter }) - 1 };
}

export const filterOfJob: ExceptionFilter = { catch: (error, host) => jobs[host.getArgByIndex<Job>(0).job]!.filter?.(error) };
