/**
 * Handles the `run` and `undo` calls of an inline step. The saga function is replayed up to its call of `saga.run`, which provides the
 * callbacks. Inline steps have no barrier, so the callbacks rely on the idempotency keys of the external provider.
 */
import { performance } from 'node:perf_hooks';
import { clearTimeout, setTimeout } from 'node:timers';
import { BusinessRejection, errorOf, isErrorOf, resultText, runInContext } from '@assent/context';
import { RESULT_INVALID } from '@assent/protocol';
import type { SagaAnswer } from '../api/answer.js';
import type { SagaFunction } from '../api/context.js';
import { SagaChangedError } from '../api/errors.js';
import { hashOf } from '../read/entries.js';
import type { SagaCall, SagaHistory } from '../read/history.js';
import type { Rules } from '../read/rules.js';
import type { InlineStep } from '../run/requests.js';
import { perform, withEnd } from './perform.js';
import { Run } from './run.js';

/** The length of an idempotency key: 128 bits in hexadecimal, which the common payment providers accept. */
const KEY_LENGTH = 32;

export type InlineOp = 'run' | 'undo';

export function isInlineOp(op: string): op is InlineOp {
  return op === 'run' || op === 'undo';
}

/**
 * Replays the function up to the inline step `id`, and returns a function that performs one of its operations. The two are separate
 * because the replay may only read, whereas the callbacks may write. Throws `SagaChangedError` if the function does not reach the step.
 */
export async function findInlineStep(
  code: SagaFunction,
  history: SagaHistory,
  call: SagaCall,
  id: string,
): Promise<(op: InlineOp) => Promise<SagaAnswer>> {
  const timed = withEnd(call);
  const run = new Run(code, history, timed, { kind: 'find', id });
  const end = await perform(run);
  // Responding with a rejection would claim that the step has had no effect.
  if (end.kind === 'rejected' && end.code === 'saga_too_large') throw new Error(`The step "${id}" cannot be replayed: ${end.message}`);
  if (end.kind !== 'found') throw new SagaChangedError(`the function does not come to the step "${id}" any more`);
  // The history includes the markers that the same response recorded after this step. A separate run looks for them, so that the
  // callbacks still see the variables as they were at the step.
  if (!end.knowsMarkers) await perform(new Run(code, history.source?.copy() ?? history, timed, { kind: 'markers' }));
  const { gid, traceparent, endsAtMs } = timed;
  return async (op) => {
    run.runsCallbacks(op);
    const work = (signal: AbortSignal) => {
      const callbacks = new Callbacks(end.step, call, id, signal);
      return runInContext({ gid, traceparent, role: 'branch' }, () => (op === 'run' ? callbacks.run(run.rules) : callbacks.undo(history)));
    };
    try {
      return { kind: 'succeeded', result: await until(endsAtMs, id, work) };
    } catch (error) {
      if (isErrorOf(BusinessRejection, error)) return { kind: 'rejected', code: error.code, message: error.message };
      throw error;
    }
  };
}

/** Runs `work`, but throws shortly before the call times out, so that a slow provider does not open this service's circuit breaker. */
async function until<T>(endsAtMs: number, id: string, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const controller = new AbortController();
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    const giveUp = () => {
      const error = new Error(
        `The inline step "${id}" did not finish within the timeout of its call, so its outcome is unknown. The option "callTimeoutMs" allows more time`,
      );
      reject(error);
      controller.abort(error);
    };
    timer = setTimeout(giveUp, Math.max(1, endsAtMs - performance.now()));
  });
  try {
    return await Promise.race([late, work(controller.signal)]);
  } finally {
    clearTimeout(timer);
  }
}

class Callbacks {
  constructor(
    private readonly step: InlineStep,
    private readonly call: SagaCall,
    private readonly id: string,
    private readonly signal: AbortSignal,
  ) {}

  /** Runs the action. A result that cannot be stored has a code of its own, which tells the coordinator that the action took effect. */
  async run(rules: Rules): Promise<string | null> {
    const { action } = this.step;
    const result = await action(this.argumentFor('action'));
    try {
      return resultText(result, this.call.warn);
    } catch (error) {
      if (!rules.allowsInvalidResults) throw error;
      throw new BusinessRejection(RESULT_INVALID, `"${this.id}" has run, but its result cannot be stored. ${errorOf(error).message}`);
    }
  }

  async undo({ forward }: SagaHistory): Promise<null> {
    const { undo, undoUnknown } = this.step;
    if (typeof undo !== 'function') throw new SagaChangedError(`the step "${this.id}" must be undone, but it no longer has an "undo"`);
    if (forward === undefined && undoUnknown !== undefined) {
      await undoUnknown(this.argumentFor('action'));
      return null;
    }
    const outcome = forward ?? (await this.repeatAction());
    if (!('refused' in outcome)) await undo(outcome.result, this.argumentFor('undo'));
    return null;
  }

  /** Retries the action to learn its outcome. The key is unchanged, so the provider applies only one of the two requests. */
  private async repeatAction(): Promise<{ readonly result: unknown } | { readonly refused: unknown }> {
    const { action } = this.step;
    try {
      return { result: jsonified(await action(this.argumentFor('action'))) };
    } catch (error) {
      if (isErrorOf(BusinessRejection, error)) return { refused: error };
      throw error;
    }
  }

  private argumentFor(callback: 'action' | 'undo') {
    return { key: hashOf([this.call.gid, this.id, callback], KEY_LENGTH), signal: this.signal };
  }
}

/** Converts a result to JSON and back, as the history would. A non-JSON result is returned as is, so that it can still be compensated. */
function jsonified(result: unknown): unknown {
  try {
    return JSON.parse(JSON.stringify(result));
  } catch {
    return result;
  }
}
