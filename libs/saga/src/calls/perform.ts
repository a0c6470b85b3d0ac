/** Starts a run of a saga function in the context of its transaction, in which the function may neither write nor send commands. */

import { performance } from 'node:perf_hooks';
import { BusinessRejection, isErrorOf, rejectionJson, runInContext, runRepeatable } from '@assent/context';
import { requireVersion } from '../api/options.js';
import { doubtAboutSuccessor } from '../decide/successor.js';
import type { PayloadSchema, SagaCall } from '../read/history.js';
import { type Input, inputOf } from '../read/input.js';
import type { RunEnd, TimedCall } from '../run/purpose.js';
import type { Run } from './run.js';

/** A run ends this many milliseconds before the coordinator stops waiting. */
const MARGIN_MS = 100;

/** Adds the time by which the response to a call must be ready, on the clock of `performance.now`. */
export function withEnd(call: SagaCall): TimedCall {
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
    input = await inputOf(history, run.rules, call);
  } catch (error) {
    if (isErrorOf(BusinessRejection, error)) return { kind: 'rejected', ...rejectionJson(error) };
    throw error;
  }
  const { gid, traceparent } = call;
  const end = runInContext({ gid, traceparent, role: 'branch' }, () => runRepeatable(() => run.start(input)));
  return call.schema === undefined ? end : withCheckedSuccessor(await end, run, call.schema);
}

/** A successor applies the schema again, which must not change the state that the function passes on. */
async function withCheckedSuccessor(end: RunEnd, { successor, warnings }: Run, schema: PayloadSchema): Promise<RunEnd> {
  const doubt = successor === undefined ? undefined : await doubtAboutSuccessor(successor, schema);
  const refusal = doubt === undefined ? undefined : warnings.raise('successor', doubt);
  if (refusal !== undefined) throw refusal;
  return end;
}
