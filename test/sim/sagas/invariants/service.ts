/** The service that hosts a generated program and serves its steps, with the outages, errors and deployments of one run. */
import type { SagaContext } from '@assent/client';
import type { LocalCall, LocalResponse } from '@assent/embedded';
import { CONTINUATION_STATUS } from '@assent/protocol';
import type { SagaFunction } from '@assent/saga';
import { Books, type InjectedError, type Served, type Work } from './books.js';
import type { Build } from './builds.js';
import { type Code, type Context, Interpreter, type State, schemas } from './interpreter.js';
import { EPOCH_MS, type Program, TICK_MS } from './programs.js';

/** What differs between the runs of one program. Each list has an item for each call to the service, and its last item stays in force. */
export interface Conditions {
  readonly coordinators: readonly Build[];
  readonly services: readonly Build[];
  /** After so many calls, a node of this build replaces the coordinator for a while, whether or not it makes any call. */
  readonly standIn?: { readonly build: Build; readonly afterCalls: number };
  readonly versions?: readonly number[];
  readonly error?: InjectedError | undefined;
  readonly outage?: { readonly from: number; readonly to: number };
  /** Runs with `strict`, and names what is deployed when a saga is parked. If the repair is not enough, `strict` is switched off. */
  readonly strict?: 'off' | 'repair';
  readonly idPrefix?: string | undefined;
  /** The function has `mistakes: 'park'`, and makes this mistake until its saga is parked. */
  readonly slip?: Code['slip'];
}

/** The programs do no I/O, so the library never needs this time. */
const REMAINING_MS = 500;
const INLINE_CALL_MS = 60_000;
let inlineCalls = 0;

/** All runs have the same gid and start time, so the result of a callback that a busy machine made slow would reach later calls. */
function inlineCallOf(gid: string) {
  inlineCalls += 1;
  return { gid: `${gid}.${inlineCalls}`, remainingMs: INLINE_CALL_MS };
}

const json = (status: number, body: unknown): LocalResponse => ({ status, headers: {}, body: JSON.stringify(body) });

export class Service {
  readonly books: Books;
  readonly warnings: string[] = [];
  readonly trace: string[] = [];
  calls = 0;
  isStrict: boolean;
  isRepaired = false;
  slip: Code['slip'];
  /** True while the latest response of the function is a refusal by `strict`. */
  isRefusing = false;

  constructor(
    private readonly program: Program,
    private readonly conditions: Conditions,
    private readonly nowMs: () => number,
  ) {
    this.books = new Books(program, () => this.tick, conditions.error);
    this.slip = conditions.slip;
    this.isStrict = conditions.strict !== undefined;
  }

  get tick(): number {
    return Math.floor((this.nowMs() - EPOCH_MS) / TICK_MS);
  }

  get isDown(): boolean {
    const { outage } = this.conditions;
    return outage !== undefined && this.tick >= outage.from && this.tick < outage.to;
  }

  /** Returns the item of a list of the conditions that applies now. */
  current<Item>(items: readonly Item[]): Item {
    return items[Math.min(this.calls, items.length - 1)]!;
  }

  /** Resolves with `undefined` if the response is lost. Calls must not overlap. */
  async answer(call: LocalCall): Promise<LocalResponse | undefined> {
    const response = this.isDown ? json(503, {}) : await this.respond(call);
    const isLost = !this.isDown && this.books.fails('response');
    this.trace.push(`${this.tick} ${call.gid} ${call.op} ${call.branch}: ${isLost ? 'lost' : response.status} ${response.body}`);
    this.calls += 1;
    return isLost ? undefined : response;
  }

  /** Each run has a function of its own, because the library warns once per function. */
  private readonly code = (state: State, saga: Context) => {
    const code = { version: this.version, isRepaired: this.isRepaired, idPrefix: this.conditions.idPrefix, slip: this.slip };
    return new Interpreter(this.program, code, this.books, state).run(saga);
  };

  private readonly child = (work: Work, saga: SagaContext) =>
    this.books.steps.get(work.path)?.confirmFailures === undefined ? saga.step('shop.work', work) : saga.try('shop.work', work);

  private get version(): number {
    return this.current(this.conditions.versions ?? [1]);
  }

  private async respond(call: LocalCall): Promise<LocalResponse> {
    const { gid, branch, op, contract, text } = call;
    if (op === 'next' && this.books.fails('function')) return json(500, {});
    const served: Served = { by: `${gid}/${branch}`, op };
    this.books.served = served;
    const isStep = contract === 'shop.work' || contract === 'shop.audit';
    const response = isStep ? await this.step(call) : await this.build.answerNext(this.codeOf(contract), text, this.callOf(contract, call));
    if (served.pendingUntil !== undefined) {
      const seconds = Math.ceil((EPOCH_MS + served.pendingUntil * TICK_MS - this.nowMs()) / 1_000);
      return { status: 202, headers: { 'retry-after': String(seconds) }, body: '' };
    }
    if (op === 'next' && contract === 'shop.saga') this.isRefusing = /strict: |"slip":/.test(response.body);
    return { status: response.status, headers: {}, body: response.body };
  }

  private async step(call: LocalCall): Promise<LocalResponse> {
    const { contract, op, text, branch, next } = call;
    try {
      if (contract === 'shop.work') this.work(op, JSON.parse(text) as Work);
    } catch (error) {
      const { name, code, message } = error as Error & { readonly code?: string };
      return json(name === 'BusinessRejection' ? 409 : 500, { code, message });
    }
    const success = json(200, 'done');
    if (next === undefined) return success;
    const { withContinuation, continuedBody } = this.build;
    const invitation = { step: branch, history: next.text };
    const result = { kind: 'succeeded', result: success.body } as const;
    const answer = await withContinuation(result, this.codeOf(next.contract), this.callOf(next.contract, call), invitation);
    return answer.kind === 'continued' ? { ...success, status: CONTINUATION_STATUS, body: continuedBody(answer) } : success;
  }

  private work(op: string, work: Work): void {
    if (op === 'confirm') this.books.reservations.confirm(work.path);
    else if (op === 'compensate' || op === 'cancel') this.books.compensate(work);
    else this.books.perform(work);
  }

  private get build(): Build {
    return this.current(this.conditions.services);
  }

  private codeOf(contract: string): SagaFunction {
    return contract === 'shop.saga' ? this.code : this.child;
  }

  private callOf(contract: string, { gid, branch, op, begunAtMs }: LocalCall) {
    const schema = schemas[this.program.schema];
    const own = contract === 'shop.saga' && { version: this.version, ...(schema && { schema }) };
    const warn = (message: string) => void this.warnings.push(message);
    const mistakes = this.conditions.slip && ('park' as const);
    const timing = op === 'run' || op === 'undo' ? inlineCallOf(gid) : { remainingMs: REMAINING_MS };
    return { gid, branch, op, begunAtMs, ...timing, strict: this.isStrict, mistakes, warn, ...own };
  }
}
