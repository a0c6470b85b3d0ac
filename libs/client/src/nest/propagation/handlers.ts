/** Runs the handler of a request or message in its caller's transaction, and reports its branches once it has succeeded. */
import { AsyncResource } from 'node:async_hooks';
import { currentContext, type HeaderReader, inTraceOf, readContext, runInContext, type TransactionContext } from '@assent/context';
import { header } from '@assent/protocol';
import { isEventHandler, type RpcContext, readerOfMessage } from '@assent/runtime/nest-internals';
import type { CallHandler, ExecutionContext } from '@nestjs/common';
import { finalize, Observable } from 'rxjs';
import { type Application, currentUnit, PropagationError, runWithoutUnit, Unit } from '../../units/index.js';
import { envelopeOf, WITH_BRANCHES } from './envelope.js';

/** An endless stream with a branch would otherwise fill the memory. */
const MAX_HELD_RESPONSES = 10_000;

interface HttpResponse {
  readonly headersSent?: boolean;
  header(name: string, value: string): unknown;
}

/** Nest passes the same object to all interceptors of a request. */
const seen = new WeakSet<ExecutionContext>();

/** The first call for a request joins the transaction, and each further one opens an inner unit. */
export function handleJoined(execution: ExecutionContext, next: CallHandler, application: Application): Observable<unknown> {
  if (seen.has(execution)) {
    const outer = currentUnit();
    return outer === undefined ? next.handle() : asUnit(() => openHandler(outer), next);
  }
  seen.add(execution);
  const read = readerOf(execution);
  const received = readContext(read);
  if (received === null) return next.handle();
  const { gid, traceparent } = received;
  // Nest binds the rest of the chain to the context in which `handle` is called.
  if (gid === undefined) return currentContext()?.gid === undefined ? runWithoutUnit(traceparent, () => next.handle()) : next.handle();
  const open = () => new Unit(received as TransactionContext, application);
  const name = `${execution.getClass().name}.${execution.getHandler().name}`;
  const traced = { handle: () => inTraceOf(traceparent, name, (end) => next.handle().pipe(finalize(() => end?.()))) };
  return asUnit(open, traced, (responses, unit) => reporting(execution, responses, unit));
}

function openHandler(outer: Unit): Unit {
  const inner: Unit = outer.open({
    name: 'the handler',
    get isIdle() {
      return inner.isIdle;
    },
  });
  return inner;
}

function readerOf(execution: ExecutionContext): HeaderReader {
  if (execution.getType() === 'http') return readerOfRequest(execution);
  if (execution.getType() !== 'rpc') return () => undefined;
  const read = readerOfMessage(execution.switchToRpc().getContext<RpcContext | undefined>());
  // An event may name the transaction that has caused it, but nobody waits for the branches of its handler.
  const isEvent = isEventHandler(execution.getHandler()) && read(header.reply) === undefined;
  return isEvent ? () => undefined : read;
}

export function readerOfRequest(execution: ExecutionContext): HeaderReader {
  const { headers } = execution.switchToHttp().getRequest<{ readonly headers: Readonly<Record<string, unknown>> }>();
  return (name) => {
    const value = headers[name];
    return typeof value === 'string' ? value : undefined;
  };
}

/** Returns what to send for the responses that have waited for the end of a handler. */
function reporting(execution: ExecutionContext, responses: unknown[], { branches }: Unit): unknown[] {
  if (branches.size === 0) return responses;
  const report = [...branches].join(',');
  if (execution.getType() === 'http') {
    const response = execution.switchToHttp().getResponse<HttpResponse>();
    if (response.headersSent !== true) response.header(header.branches, report);
    return responses;
  }
  const isAsked = readerOf(execution)(header.reply) === WITH_BRANCHES;
  return isAsked ? [envelopeOf(report, responses, execution.switchToRpc().getContext())] : responses;
}

/** Runs the rest of the chain as a unit. While that has or may get a branch, its responses wait for its end. */
function asUnit(open: () => Unit, next: CallHandler, finish = (held: unknown[], _unit: Unit) => held): Observable<unknown> {
  // Nest subscribes outside the async context that the application's earlier interceptors have set up for the handler.
  const intercepted = new AsyncResource('assent.handler');
  const outerContext = currentContext() ?? {};
  return new Observable((subscriber) => {
    const unit = open();
    const held: unknown[] = [];
    const fail = (error: unknown) => {
      unit.end();
      subscriber.error(error);
    };
    const respond = (response: unknown) => {
      held.push(response);
      if (unit.isIdle) for (const free of held.splice(0)) subscriber.next(free);
      else if (held.length > MAX_HELD_RESPONSES) fail(tooManyResponses());
    };
    const complete = () => {
      try {
        unit.succeed();
        for (const response of finish(held, unit)) subscriber.next(response);
        subscriber.complete();
      } catch (refusal) {
        fail(refusal);
      }
    };
    // What an earlier interceptor does with the outcome is no part of this unit.
    const observer = {
      next: (response: unknown) => runInContext(outerContext, () => respond(response)),
      error: (error: unknown) => runInContext(outerContext, () => fail(error)),
      complete: () => runInContext(outerContext, complete),
    };
    subscriber.add(() => unit.end());
    return intercepted.runInAsyncScope(() => unit.enter(() => next.handle().subscribe(observer)));
  });
}

function tooManyResponses(): PropagationError {
  return new PropagationError(
    `A handler with branches responds only when it has finished, and this one has more than ${MAX_HELD_RESPONSES} responses. Stream ` +
      'them from a handler without branches.',
  );
}
