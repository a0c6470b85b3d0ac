/** Lets a test pass the calls between the real state machine and a saga function one at a time, and look at each response. */
import { historyOf, type Outcome } from '@assent/protocol';
import { type Driven, FUNCTION, START_MS, saga } from '../../protocol/test/driven.js';
import { findInlineStep, readHistory, replay, type SagaAnswer, type SagaCall, type SagaContext, type SagaFunction } from '../src/index.js';
import { withoutOfferOfRules } from './earlier-rules.js';

export type Code = (saga: SagaContext, input: never) => unknown;

/** The body of a 202 response. For the other responses, it has only `end`. */
export interface Response {
  readonly steps: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
  readonly end?: { readonly result?: unknown; readonly rejected?: { readonly code: string; readonly message: string } };
  readonly [member: string]: unknown;
}

export const step = (context: SagaContext, id: string, options: object = {}) => context.step('shop.step', {}, { id, ...options });
export const pivot = (context: SagaContext, id: string) => step(context, id, { pivot: true });
export const irreversible = (context: SagaContext, id: string) => step(context, id, { compensate: 'none' });

/** Matches the end of a saga whose function has made a mistake. */
export function mistake(words: string): object {
  return { rejected: { code: 'handler_invalid', message: expect.stringContaining(words) } };
}

/** With `storedRules`, the saga is like a stored one that follows these rules. */
export type ExchangeOptions = Partial<SagaCall> & { readonly storedRules?: 1 };

export const RULES_1 = { storedRules: 1 } as const;

export class Exchange {
  readonly warnings: string[] = [];
  readonly call: SagaCall;
  private readonly storedRules: 1 | undefined;
  /** The library remembers what it has logged by this object, so a deployment replaces only `code`. */
  readonly declared: SagaFunction = (input, context) => this.code(context, input as never);

  constructor(
    public code: Code,
    { storedRules, ...call }: ExchangeOptions = {},
    readonly coordinator: Driven = saga({ canAbandon: true }),
  ) {
    this.storedRules = storedRules;
    this.call = { gid: 'g', begunAtMs: START_MS, remainingMs: 20_000, warn: (warning) => this.warnings.push(warning), ...call };
  }

  /** Calls the function, which must be due, and applies its response. An error leaves it due. */
  async next(): Promise<Response> {
    const { coordinator, call } = this;
    const offered = historyOf(coordinator.tx);
    const body = this.storedRules === 1 ? withoutOfferOfRules(offered) : offered;
    const answer = await replay(this.declared, readHistory(body, call), call);
    coordinator.functionEnds(outcomeOf(answer));
    if (coordinator.verdict.startsWith('bad_steps')) throw new Error(coordinator.verdict);
    return responseOf(answer);
  }

  /** Returns the ids of the entries that the next response requests. */
  async requests(): Promise<string[]> {
    return Object.keys((await this.next()).steps);
  }

  /** Lets the due calls of these steps succeed, in this order. */
  succeed(...ids: string[]): this {
    for (const id of ids) this.coordinator.call(id);
    return this;
  }

  reject(id: string): this {
    this.coordinator.call(id, { kind: 'rejected', refusal: { code: 'NO', message: 'refused' } });
    return this;
  }

  signal(name: string, payload: object = {}): this {
    this.coordinator.signal(name, `signal-${this.coordinator.tx.revision.changes}`, JSON.stringify(payload));
    return this;
  }

  wait(ms: number): this {
    this.coordinator.wait(ms);
    return this;
  }

  /** Lets the library handle the due call of an inline step. */
  async inline(id: string): Promise<SagaAnswer> {
    const { op, payload } = this.coordinator.plan.invokes.find(({ branch }) => branch === id)!;
    const perform = await findInlineStep(this.declared, readHistory(payload, this.call), this.call, id);
    const answer = await perform(op as 'run' | 'undo');
    this.coordinator.call(id, outcomeOf(answer));
    return answer;
  }

  /** Lets every step succeed until the function ends or nothing is due, and returns the last response. */
  async finish(): Promise<Response> {
    let response: Response = { steps: {} };
    for (let calls = 0; calls < MAX_CALLS; calls += 1) {
      const due = this.coordinator.plan.invokes.map(({ branch }) => branch);
      if (due.length === 0 || response.end !== undefined) return response;
      if (due.includes(FUNCTION)) response = await this.next();
      else this.succeed(due[0]!);
    }
    throw new Error(`The saga is still running after ${MAX_CALLS} calls`);
  }
}

const MAX_CALLS = 100;

/** Starts a saga, and makes the first call of its function. */
export async function started(...given: ConstructorParameters<typeof Exchange>): Promise<Exchange> {
  const exchange = new Exchange(...given);
  await exchange.next();
  return exchange;
}

function outcomeOf(answer: SagaAnswer): Outcome {
  if (answer.kind === 'next') return { kind: 'pending', named: `{${answer.members}}` };
  if (answer.kind === 'rejected') return { kind: 'rejected', refusal: { code: answer.code, message: answer.message } };
  return { kind: 'succeeded', ...(answer.result !== null && { result: answer.result }) };
}

function responseOf(answer: SagaAnswer): Response {
  if (answer.kind === 'next') return JSON.parse(`{${answer.members}}`);
  if (answer.kind === 'rejected') return { steps: {}, end: { rejected: { code: answer.code, message: answer.message } } };
  return { steps: {}, end: answer.result === null ? {} : { result: JSON.parse(answer.result) } };
}
