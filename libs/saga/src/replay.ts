/** Starts a run of a saga function in the context of its transaction, in which the function may neither write nor send commands. */
import { performance } from 'node:perf_hooks';
import { setTimeout } from 'node:timers';
import { BusinessRejection, isErrorOf, runInContext, runRepeatable } from '@assent/context';
import type { SagaAnswer } from './answer.js';
import type { SagaFunction } from './context.js';
import type { SagaCall, SagaHistory } from './history.js';
import { type Input, inputOf } from './input.js';
import { requireVersion } from './options.js';
import { type Purpose, Run, type RunEnd } from './run.js';
import { warnAboutHistory } from './warnings.js';

/** A run ends this many milliseconds before the coordinator stops waiting. */
const MARGIN_MS = 100;
/** The pause before a run is repeated, after which `Date.now` returns another value. */
const CLOCK_TICK_MS = 3;

/**
 * Replays a saga function to find its next steps (a `next` call). A rejection is returned as the response. `SagaChangedError` and all other
 * errors from the function are thrown.
 */
export function replay(code: SagaFunction, history: SagaHistory, call: SagaCall): Promise<SagaAnswer> {
  warnAboutHistory(code, history, call);
  return answer(code, history, call, { kind: 'respond', askedMs: new Map() });
}

async function answer(code: SagaFunction, history: SagaHistory, call: SagaCall, purpose: Purpose): Promise<SagaAnswer> {
  const timed = withEnd(call);
  for (let fresh = history; ; fresh = history.source?.copy() ?? history) {
    const end = await perform(new Run(code, fresh, timed, purpose));
    if (end.kind !== 'repeat') return end as SagaAnswer;
    const afterMs = Math.min(end.afterMs ?? 0, Math.max(0, timed.endsAtMs - performance.now()) / 2);
    await new Promise((resolve) => setTimeout(resolve, afterMs + CLOCK_TICK_MS));
  }
}

/** Like `replay`, but only checks that the function matches the history. It calls no `saga.value` callback after the end of the history. */
export function checkHistory(code: SagaFunction, history: SagaHistory, call: SagaCall): Promise<SagaAnswer> {
  return answer(code, history, call, { kind: 'check' });
}

/** Adds the time by which the response to a call must be ready, on the clock of `performance.now`. */
export function withEnd(call: SagaCall): Run['call'] {
  return Object.assign({}, call, { endsAtMs: performance.now() + call.remainingMs - MARGIN_MS });
}

/**
 * Runs the saga function, and forbids it to write data or change other services. The restriction ends with the run, even for callbacks that
 * the function has registered, because a connection that the function has opened may later serve other code.
 */
export async function perform(run: Run): Promise<RunEnd> {
  const { history, call } = run;
  requireVersion(history.version, call);
  const lost = Object.keys(history.steps).find((id) => history.steps[id]?.resultLeftOut);
  if (lost !== undefined)
    return {
      kind: 'rejected',
      code: 'saga_too_large',
      message: `the result of step "${lost}" exceeds the maximum row size of the database`,
    };
  let input: Input;
  try {
    input = await inputOf(history, call);
  } catch (error) {
    if (isErrorOf(BusinessRejection, error)) return { kind: 'rejected', code: error.code, message: error.message };
    throw error;
  }
  const { gid, traceparent } = call;
  return runInContext({ gid, traceparent, role: 'branch' }, () => runRepeatable(() => run.start(input)));
}
