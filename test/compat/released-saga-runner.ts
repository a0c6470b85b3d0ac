/**
 * The saga runner that has stored the sagas without a journal. Tests compare today's runner with this copy, so its
 * behaviour must not change.
 */
import { createHash } from 'node:crypto';
// Imported, because tests of sagas may replace the global ones.
import { clearTimeout, setImmediate, setTimeout } from 'node:timers';
import { BusinessRejection, errorOf, isErrorOf, resultText, runInContext, runRepeatable } from '@assent/context';
import { depthOf, harmfulContentIn, initiatorBranch, isLegalId, MAX_RESULT_DEPTH, writeFiniteJson } from '@assent/protocol';
import { type CodeStepOptions, type SagaContext, type SagaFunction, StepRefusedError } from '@assent/saga';

/** A step, value or sleep that has ended. `check`: what the function has sent with the step. */
interface EndedStep {
  readonly check?: string;
  readonly result?: unknown;
  readonly refused?: { readonly code: string; readonly message: string };
  readonly value?: unknown;
}

/** The body of a call: the input of the function, and all that has ended, by id. */
export interface SagaHistory {
  readonly payload: unknown;
  readonly steps: Readonly<Record<string, EndedStep>>;
}

interface SagaCall {
  readonly gid: string;
  readonly begunAtMs: number;
  /** How long the coordinator waits for the answer, in milliseconds. */
  readonly remainingMs: number;
  readonly traceparent?: string | undefined;
  /** Is told of a result of which JSON keeps only a part. */
  readonly warn?: (message: string) => void;
}

type SagaAnswer =
  /** The function has returned. `result`: JSON text, `null` for none. */
  | { readonly kind: 'succeeded'; readonly result: string | null }
  | { readonly kind: 'rejected'; readonly code: string; readonly message: string }
  /** `steps`: JSON text of the next steps. */
  | { readonly kind: 'next'; readonly steps: string };

/** The code does not fit the steps that have run, or waits for something else than a step. */
class SagaChangedError extends Error {
  override readonly name = 'SagaChangedError';
}

/** The run answers this much before the coordinator stops waiting, in milliseconds. */
const MARGIN_MS = 100;

/** How long a run with new steps may take to come to all that have ended, in milliseconds. Chains beside it may read data until then. */
const READING_MS = 5_000;

/** Seven days, as for delayed messages. */
const LONGEST_SLEEP_MS = 604_800_000;

const LONGEST_ID = 64;

/**
 * Throws `SagaChangedError`, and all that the function throws except refusals. The code may neither write nor send commands until the answer;
 * after it, nothing marks what the run has left behind, because connections that it has opened serve others, too.
 */
export function replay(code: SagaFunction, { payload, steps }: SagaHistory, call: SagaCall): Promise<SagaAnswer> {
  const { gid, traceparent } = call;
  const run = new Run(steps, call);
  return runInContext({ gid, traceparent, role: 'branch' }, () => runRepeatable(() => run.answerOf(code, payload)));
}

function misuse(message: string): BusinessRejection {
  return new BusinessRejection('handler_invalid', message);
}

class Run {
  private readonly ended: ReadonlyMap<string, EndedStep>;
  /** The ids to which this run has come. */
  private readonly reached = new Set<string>();
  /** How many steps without an id have this name. */
  private readonly counts = new Map<string, number>();
  /** JSON texts of the new steps and values, by id. */
  private readonly named = new Map<string, string>();
  private readonly refusals: Refusal[] = [];
  /** New values alone need no answer: the run continues with them. */
  private newSteps = 0;
  /** The pivot that has committed the saga, or a new one. */
  private pivot: { readonly id: string; readonly isNew: boolean } | null = null;
  /** How many functions of `value` are running. */
  private reading = 0;
  private isOver = false;
  private timer: NodeJS.Timeout | undefined;
  private readonly endsAtMs: number;
  private settle: { readonly resolve: (answer: SagaAnswer) => void; readonly reject: (error: Error) => void };

  constructor(
    ended: SagaHistory['steps'],
    private readonly call: SagaCall,
  ) {
    this.ended = new Map(Object.entries(ended));
    this.endsAtMs = performance.now() + call.remainingMs - MARGIN_MS;
  }

  answerOf(code: SagaFunction, payload: unknown): Promise<SagaAnswer> {
    return new Promise((resolve, reject) => {
      this.settle = { resolve, reject };
      this.failAfter(Number.POSITIVE_INFINITY);
      const run = async () => code(payload, this.context() as SagaContext);
      run().then(
        (result) => this.returned(result),
        (error: unknown) => this.fail(error),
      );
    });
  }

  /** Functions instead of methods, because the code may take them out of the object. */
  private context(): Pick<SagaContext, 'gid' | 'begunAt' | 'step' | 'value' | 'sleep'> {
    return {
      gid: this.call.gid,
      begunAt: new Date(this.call.begunAtMs),
      step: (contract: unknown, payload: object, options?: CodeStepOptions) =>
        this.during(() => this.step(contract as string, payload, options)),
      value: (id, read) => this.during(() => this.value(id, read)),
      sleep: (ms, options) => this.during(() => this.sleep(ms as number, options?.id)),
    };
  }

  /** An error ends the run and is not thrown, because the function could catch it as if a step had been refused. */
  private during<T>(work: () => Promise<T>): Promise<T> {
    if (this.isOver) return never();
    try {
      return work();
    } catch (error) {
      this.fail(error);
      return never();
    }
  }

  private step(contract: string, payload: object, { id: given, compensate, pivot }: CodeStepOptions = {}): Promise<unknown> {
    if (typeof contract !== 'string') throw misuse(`a step needs the name of a contract, and not ${String(contract)}`);
    // Drivers return some numbers as text, and others not.
    const id = given === undefined ? this.numbered(contract) : String(given);
    const ended = this.reach(id);
    const text = jsonOf(payload, `the payload of "${id}"`) ?? '{}';
    if (!text.startsWith('{')) throw misuse(`the payload of "${id}" must be an object`);
    if ((compensate ?? 'none') !== 'none') throw misuse(`the option "compensate" of "${id}" can only be 'none'`);
    const check = checkOf(contract, text, { compensate, pivot });
    if (pivot === true && ended?.refused === undefined) this.reachPivot(id, ended === undefined);
    if (ended === undefined) return this.name(id, `{"payload":${text},${JSON.stringify({ contract, compensate, pivot, check }).slice(1)}`);
    if (ended.check !== check) throw new SagaChangedError(`the step "${id}" has run with other content`);
    return ended.refused === undefined ? Promise.resolve(ended.result) : this.refused(id, ended.refused);
  }

  private reachPivot(id: string, isNew: boolean): void {
    if (this.pivot !== null && !this.pivot.isNew)
      throw misuse(`the pivot "${this.pivot.id}" has committed the saga, so "${id}" cannot be another. Remove its option "pivot"`);
    this.pivot = { id, isNew };
  }

  private value<T>(id: string, read: () => T | Promise<T>): Promise<T> {
    const ended = this.reach(id);
    if (ended === undefined) return this.read(id, read);
    if (!('value' in ended)) throw new SagaChangedError(`"${id}" was no value when it ran`);
    return Promise.resolve(ended.value as T);
  }

  private sleep(ms: number, given: string | undefined): Promise<void> {
    const id = given ?? this.numbered('sleep');
    const ended = this.reach(id);
    if (ended === undefined) {
      if (!(ms >= 0 && ms <= LONGEST_SLEEP_MS)) throw misuse(`"${id}" must take 0 to ${LONGEST_SLEEP_MS} ms (seven days), and not ${ms}`);
      return this.name(id, `{"sleepMs":${Math.ceil(ms)}}`);
    }
    if ('value' in ended || 'check' in ended) throw new SagaChangedError(`"${id}" was no sleep when it ran`);
    return Promise.resolve();
  }

  private async read<T>(id: string, read: () => T | Promise<T>): Promise<T> {
    this.reading += 1;
    try {
      const value = await read();
      return await this.during(() => {
        const text = jsonOf(value, `the value "${id}"`) ?? 'null';
        this.add(id, `{"value":${text}}`);
        return Promise.resolve(JSON.parse(text) as T);
      });
    } finally {
      this.reading -= 1;
      this.look();
    }
  }

  private refused(id: string, { code, message }: NonNullable<EndedStep['refused']>): Promise<never> {
    const refusal = Refusal.of(new StepRefusedError(id, code, message));
    this.refusals.push(refusal);
    return refusal;
  }

  private numbered(name: string): string {
    const count = (this.counts.get(name) ?? 0) + 1;
    this.counts.set(name, count);
    const suffix = count === 1 ? '' : `-${count}`;
    return name.slice(0, LONGEST_ID - suffix.length) + suffix;
  }

  /** Returns how the step has ended, or `undefined` for a new one. */
  private reach(id: string): EndedStep | undefined {
    if (!isLegalId(id) || id === initiatorBranch)
      throw misuse(`"${id}" is no id of a step: use 1 to ${LONGEST_ID} letters, digits, ".", "_" or "-"`);
    if (this.reached.has(id)) throw misuse(`two steps have the id "${id}"`);
    this.reached.add(id);
    this.look();
    return this.ended.get(id);
  }

  private name(id: string, text: string): Promise<never> {
    this.add(id, text);
    this.newSteps += 1;
    return never();
  }

  private add(id: string, text: string): void {
    if (depthOf(text) > MAX_RESULT_DEPTH)
      throw misuse(`the content of "${id}" must not be nested deeper than ${MAX_RESULT_DEPTH - 1} levels`);
    this.named.set(id, text);
  }

  /** Answers with the new steps as soon as no microtask is left, which could name another one. */
  private look(): void {
    setImmediate(() => {
      if (this.isOver || this.reading > 0 || this.newSteps === 0) return;
      if (this.pivot?.isNew === true && this.newSteps > 1)
        this.fail(misuse(`the pivot "${this.pivot.id}" cannot run beside other steps. Wait for them first`));
      else if (this.missing() === null)
        this.end({ kind: 'next', steps: `{${[...this.named].map(([id, text]) => `"${id}":${text}`).join(',')}}` });
      else this.failAfter(READING_MS);
    });
  }

  /** Says which step has run, although this run has not come to it. */
  private missing(): string | null {
    const id = [...this.ended.keys()].find((one) => !this.reached.has(one));
    return id === undefined ? null : `the step "${id}" has run, but the function does not come to it any more`;
  }

  private returned(result: unknown): void {
    const missing = this.missing();
    const lost = this.refusals.find(({ isAwaited }) => !isAwaited);
    if (missing !== null) this.fail(new SagaChangedError(missing));
    // The function did not wait for its new steps. They are the answer, which `look` gives.
    else if (this.newSteps === 0) this.end(lost === undefined ? this.resultOf(result) : refusalBy(lost.error));
  }

  private resultOf(value: unknown): SagaAnswer {
    try {
      return { kind: 'succeeded', result: resultText(value, this.call.warn) };
    } catch (error) {
      return { kind: 'rejected', code: 'result_invalid', message: errorOf(error).message };
    }
  }

  private failAfter(ms: number): void {
    clearTimeout(this.timer);
    const waits = () =>
      this.reading > 0 ? 'a function of saga.value has not returned in time' : 'the function has neither named a step nor returned in time';
    const late = () => this.fail(new SagaChangedError(this.missing() ?? waits()));
    this.timer = setTimeout(late, Math.max(1, Math.min(ms, this.endsAtMs - performance.now())));
  }

  private end(answer: SagaAnswer): void {
    if (this.isOver) return;
    this.close();
    this.settle.resolve(answer);
  }

  private fail(error: unknown): void {
    if (isErrorOf(StepRefusedError, error) || isErrorOf(BusinessRejection, error)) {
      this.end(refusalBy(error));
    } else if (!this.isOver) {
      this.close();
      this.settle.reject(errorOf(error));
    }
  }

  private close(): void {
    this.isOver = true;
    clearTimeout(this.timer);
  }
}

function refusalBy({ code, message }: StepRefusedError | BusinessRejection): SagaAnswer {
  return { kind: 'rejected', code, message };
}

/** The promise of a refused step. It knows whether the function has waited for it, so that no refusal is lost. */
class Refusal extends Promise<never> {
  isAwaited = false;
  error: StepRefusedError;

  static of(error: StepRefusedError): Refusal {
    const refusal = new Refusal((_, reject) => reject(error));
    refusal.error = error;
    // Without a handler Node would end the process. This one does not count.
    void Promise.prototype.then.call(refusal, undefined, () => undefined);
    return refusal;
  }

  /** Promises that follow from this one are ordinary. */
  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  // biome-ignore lint/suspicious/noThenProperty: this is a promise, and `await` and `Promise.all` call this method of a derived class.
  override then<A = never, B = never>(
    done?: ((value: never) => A | PromiseLike<A>) | null,
    failed?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.isAwaited = true;
    return super.then(done, failed);
  }
}

/** The promise of a step that has not ended: the run does not continue there. */
function never(): Promise<never> {
  return new Promise(() => undefined);
}

function jsonOf(value: unknown, what: string): string | undefined {
  try {
    const text = writeFiniteJson(value);
    const harm = text === undefined ? null : harmfulContentIn(text);
    if (harm === null) return text;
    throw new TypeError(`it has ${harm}`);
  } catch (error) {
    throw misuse(`${what} must be JSON: ${errorOf(error).message}`);
  }
}

/**
 * Recognizes a changed step. The order of keys does not count. Sagas that run during an upgrade of this library have stored it, so it never
 * changes.
 */
function checkOf(contract: string, payload: string, { compensate, pivot }: CodeStepOptions): string {
  const content = [contract, compensate ?? '', pivot === true, JSON.parse(payload)];
  return createHash('sha256').update(JSON.stringify(content, sortKeys)).digest('hex').slice(0, 16);
}

function sortKeys(_key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}
