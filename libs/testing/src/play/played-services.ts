/** Handles the calls that `playSaga` makes, by running the saga functions themselves and the test's fakes in place of participants. */
import { BusinessRejection, declaredSagaOf, errorOf, isErrorOf, RepeatableWorkError, ResultError, resultText } from '@assent/context';
import {
  childBeginOf,
  type Invoke,
  type Outcome,
  parentDecisionOf,
  RESULT_INVALID,
  type Refusal,
  type Transaction,
  withDefaults,
} from '@assent/protocol';
import {
  findInlineStep,
  forbiddenIn,
  isInlineOp,
  type PayloadSchema,
  readHistory,
  replay,
  type SagaAnswer,
  type SagaCall,
  SagaChangedError,
  type SagaFunction,
  type SagaOptions,
} from '@assent/saga';
import type { FakeBranch } from '../fake/fake-branch.js';
import type { Reply } from './virtual-coordinator.js';

/**
 * How long one run of a saga function may await promises that do not come from the saga context, in milliseconds. It is below the
 * five-second default timeout of test runners.
 */
export const RUN_MS = 3_000;

export interface PlayedFunction extends SagaOptions {
  readonly code: SagaFunction;
  readonly schema?: PayloadSchema | undefined;
}

/** Accepts a function or the handle of a standalone saga, whose declaration supplies the options that the test has not set. */
export function playedFunctionOf(saga: unknown, options: Omit<PlayedFunction, 'code'>): PlayedFunction {
  const { code = saga, payload, options: declared } = declaredSagaOf(saga) ?? {};
  if (typeof code !== 'function' || /^class[ {]/.test(String(code)))
    throw new TypeError('Pass a saga function or the result of participant.saga. For a class, pass the method, bound to an instance.');
  return withDefaults<PlayedFunction>({ ...declared, code: code as SagaFunction, schema: payload as PayloadSchema | undefined }, options);
}

interface Cast {
  /** The saga functions, keyed by contract. */
  readonly functions: ReadonlyMap<string, PlayedFunction>;
  readonly fakes: Readonly<Record<string, FakeBranch>>;
  readonly takesMs: Readonly<Record<string, number>>;
  /** True if the test has set a policy or a deadline. Errors thrown by fakes are then retried instead of failing the test. */
  readonly hasPolicy: boolean;
}

export function contractOf({ endpoint }: Pick<Invoke, 'endpoint'>): string {
  return 'contract' in endpoint ? endpoint.contract : '';
}

export function callOf({ gid, createdAtMs }: Transaction, { schema, version }: PlayedFunction): SagaCall {
  return { gid, begunAtMs: createdAtMs, remainingMs: RUN_MS, schema, version, warn: (message) => process.emitWarning(message) };
}

export class PlayedServices {
  /** The steps that were compensated, in order. */
  readonly undone: { readonly gid: string; readonly id: string }[] = [];
  /** The latest error that was treated as an unknown outcome. */
  lastError: Error | undefined;

  constructor(private readonly cast: Cast) {}

  /** Handles one call. Throws for errors that a real coordinator would retry in vain, so that the test fails immediately with the cause. */
  async answer(tx: Transaction, call: Invoke): Promise<Reply> {
    if (call.op === 'next') return { outcome: this.permitted(tx, 'the function refuses', await this.next(tx, call)), afterMs: 0 };
    const { takesMs, functions } = this.cast;
    const isUndo = call.op === 'compensate' || call.op === 'undo';
    const isRejected = tx.branches[tx.graph.indexOf.get(call.branch)!]!.forward.state.kind === 'rejected';
    // A real participant's barrier would respond to this call without running its handler.
    if (isUndo && isRejected) return { outcome: { kind: 'succeeded' }, afterMs: 0 };
    if (isUndo && call.attempt === 1) this.undone.push({ gid: tx.gid, id: call.branch });
    if (call.child !== undefined && functions.has(contractOf(call))) return 'child';
    if (call.child !== undefined && childBeginOf(tx, call.branch).definition.code?.parent?.isDetached) {
      await this.fake(tx, call);
      return { outcome: { kind: 'succeeded', result: JSON.stringify({ gid: call.child }) }, afterMs: 0 };
    }
    const name = [call.branch, contractOf(call)].find((one) => Object.hasOwn(takesMs, one));
    const afterMs = isUndo || parentDecisionOf(call.op) !== null || name === undefined ? 0 : takesMs[name]!;
    if (afterMs === Number.POSITIVE_INFINITY)
      return { outcome: { kind: 'unknown', code: 'timeout', message: 'the test has taken it down' }, afterMs: call.timeoutMs };
    const outcome = isInlineOp(call.op) ? await this.inline(tx, call, call.op) : await this.fake(tx, call);
    return { outcome: this.permitted(tx, `"${call.branch}" is refused`, outcome), afterMs };
  }

  private async next(tx: Transaction, call: Invoke): Promise<Outcome> {
    const played = this.cast.functions.get(contractOf(call))!;
    try {
      return outcomeOf(await replay(played.code, readHistory(call.payload, played), callOf(tx, played)));
    } catch (error) {
      if (isErrorOf(RepeatableWorkError, error)) return outcomeOf(forbiddenIn(error));
      throw error;
    }
  }

  private async inline(tx: Transaction, call: Invoke, op: 'run' | 'undo'): Promise<Outcome> {
    const played = this.cast.functions.get(contractOf(call))!;
    const perform = await findInlineStep(played.code, readHistory(call.payload, played), callOf(tx, played), call.branch);
    try {
      return outcomeOf(await perform(op));
    } catch (error) {
      if (isErrorOf(SagaChangedError, error)) throw error;
      return this.unknown(error);
    }
  }

  private async fake(tx: Transaction, call: Invoke): Promise<Outcome> {
    const { branch, op, attempt } = call;
    const contract = contractOf(call);
    const fake = Object.hasOwn(this.cast.fakes, contract) ? this.cast.fakes[contract] : undefined;
    const isForward = op === 'action' || op === 'deliver';
    if (fake === undefined && isForward) throw new Error(`playSaga has no function for "${contract}". Add it to the third argument.`);
    const work = typeof fake === 'function' ? (isForward ? fake : undefined) : fake?.[op];
    const payload = JSON.parse(call.payload) as object;
    try {
      const returned: unknown = await work?.(payload, { gid: tx.gid, branch, contract, op, attempt, payload });
      // A fake may return `refuses(...)` to reject only this call.
      return outcomeOf({ kind: 'succeeded', result: resultText(typeof returned === 'function' ? (returned as () => never)() : returned) });
    } catch (error) {
      if (isErrorOf(BusinessRejection, error)) return { kind: 'rejected', refusal: { code: error.code, message: error.message } };
      if (error instanceof ResultError) return { kind: 'rejected', refusal: { code: 'result_invalid', message: error.message } };
      const { attempts, untilMs } = tx.definition.branches[tx.graph.indexOf.get(branch)!]!;
      if (this.cast.hasPolicy || attempts !== undefined || untilMs !== undefined) return this.unknown(error);
      throw new Error(`"${branch}": the function of the test threw ${String(error)}`, { cause: error });
    }
  }

  private unknown(thrown: unknown): Outcome {
    this.lastError = errorOf(thrown);
    return { kind: 'unknown', code: 'http_500', message: this.lastError.message };
  }

  private permitted(tx: Transaction, what: string, outcome: Outcome): Outcome {
    const refusal = tx.decision?.kind === 'commit' ? refusalIn(outcome) : undefined;
    if (refusal === undefined || refusal.code === RESULT_INVALID) return outcome;
    const { code, message } = refusal;
    throw new Error(`The pivot "${tx.branches[tx.graph.pivot]?.id}" has committed the saga, but ${what} with ${code}: ${message}`);
  }
}

function refusalIn(outcome: Outcome): Refusal | undefined {
  if (outcome.kind !== 'pending') return outcome.kind === 'rejected' ? outcome.refusal : undefined;
  return (JSON.parse(outcome.named ?? '{}') as { readonly end?: { readonly rejected?: Refusal } }).end?.rejected;
}

function outcomeOf(answer: SagaAnswer): Outcome {
  if (answer.kind === 'next') return { kind: 'pending', named: `{${answer.members}}` };
  if (answer.kind === 'succeeded') return answer.result === null ? { kind: 'succeeded' } : { kind: 'succeeded', result: answer.result };
  const { code, message, step } = answer;
  return { kind: 'rejected', refusal: { code, message }, ...(step !== undefined && { step }) };
}
