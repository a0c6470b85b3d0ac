/** The service that hosts a generated program and serves its steps. A step responds "pending" until its time has passed. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { compileFunction } from 'node:vm';
import { gunzipSync } from 'node:zlib';
import { answerNext, BusinessRejection, type SagaContext } from '@assent/client';
import type { LocalCall, LocalResponse } from '@assent/embedded';
import { CONTINUATION_STATUS, type Invitation, withInvitation } from '@assent/protocol';
import { continuedBody, type SagaFunction, withContinuation } from '@assent/saga';
import { Interpreter, type Work } from './interpreter.js';
import type { Program } from './programs.js';

/** A tick is so long that retries and the recovery from a crash vanish when times are rounded to ticks. */
export const TICK_MS = 7_200_000;

export type Library = typeof answerNext;

/** Loads `answerNext` of 9cb6eff6, bundled by `esbuild --bundle --platform=node --format=cjs --keep-names --external:undici`. */
export function releasedLibrary(): Library {
  const file = resolve('test/compat/9cb6eff6/answer-next.cjs.gz');
  const module = { exports: {} as { answerNext: Library } };
  // The bundle must share the globals of this module, which a test runner replaces.
  const given = { module, require: createRequire(file), globalThis, Promise, Error };
  Reflect.apply(compileFunction(gunzipSync(readFileSync(file)).toString(), Object.keys(given)), undefined, Object.values(given));
  return module.exports.answerNext;
}

export interface Deployment {
  readonly library?: Library;
  /** Replaces the program from this call of the function on. */
  readonly change?: { readonly atCall: number; readonly program: Program };
}

const child = (work: Work, saga: SagaContext) => saga.step('shop.work', work);
const json = (status: number, body: unknown): LocalResponse => ({ status, headers: {}, body: JSON.stringify(body) });

export class Shop {
  readonly effects: Record<string, number> = {};
  /** The steps that were called, by path, each with the tick of its first call and its gid and id. */
  readonly started = new Map<string, { readonly work: Work; readonly at: number; readonly by: string }>();
  readonly errors: Error[] = [];
  readonly trace: string[] = [];
  lastCallAt = 0;
  /** How many continuations have taken the place of a response. */
  continuations = 0;
  private readonly compensated = new Set<string>();
  private interpreter: Interpreter;
  private calls = 0;
  private queue: Promise<unknown> = Promise.resolve();
  private call!: Pick<LocalCall, 'gid' | 'branch' | 'contract' | 'op' | 'text'>;
  private elapsedMs = 0;
  private pendingMs = 0;
  /** True once the pivot of the saga `gid` has succeeded, after which its steps must not be rejected. */
  private isCommitted = false;
  private gid = '';

  constructor(
    readonly program: Program,
    private readonly deployment: Deployment = {},
  ) {
    this.interpreter = this.interpreterOf(program);
  }

  /** Answers one call at a time, because the callbacks of inline steps read the current call from this object. */
  answer(call: Shop['call'], elapsedMs: number, invitation: Invitation | null = null): Promise<LocalResponse> {
    const response = this.queue.then(async () => {
      const text = invitation !== null && call.op === 'run' ? withInvitation(call.text, invitation) : call.text;
      Object.assign(this, { call: { ...call, text }, elapsedMs, pendingMs: 0 });
      const given = call.contract === 'shop.work' ? this.answerStep() : await this.answerFunction();
      if (this.pendingMs > 0) return { status: 202, headers: { 'retry-after': String(Math.ceil(this.pendingMs / 1_000)) }, body: '' };
      this.trace.push(`${this.now} ${call.contract} ${call.op} ${call.branch}: ${given.body}`);
      return invitation !== null && call.op !== 'run' && given.status === 200 ? this.continued(given, invitation) : given;
    });
    this.queue = response;
    return response;
  }

  /** A continuation must be the very response that the `next` call gets, unless the program changes in between. */
  compare(continuation: string, { body }: LocalResponse): void {
    this.continuations += 1;
    if (continuation !== body && this.deployment.change === undefined)
      this.errors.push(new Error(`the continuation ${continuation} differs from the response ${body}`));
  }

  /** Does for an ordinary step what the participant of an embedded coordinator does. */
  private async continued(given: LocalResponse, { step, history, definition }: Invitation): Promise<LocalResponse> {
    this.call = { ...this.call, text: history };
    const code = (definition.code?.parent === undefined ? this.interpreter.code : child) as SagaFunction;
    const call = { gid: this.call.gid, begunAtMs: 0, remainingMs: 0 };
    const answer = await withContinuation({ kind: 'succeeded', result: given.body }, code, call, { step, history });
    return answer.kind === 'continued' ? { ...given, status: CONTINUATION_STATUS, body: continuedBody(answer) } : given;
  }

  private get now(): number {
    return Math.round(this.elapsedMs / TICK_MS);
  }

  private interpreterOf(program: Program): Interpreter {
    return new Interpreter(program, {
      tickMs: TICK_MS,
      hasFailed: (path) => this.call.text.includes(`"_failed.${path}"`),
      perform: (work) => this.perform(work),
      compensate: (work) => this.compensate(work),
    });
  }

  private answerStep(): LocalResponse {
    const work = JSON.parse(this.call.text) as Work;
    if (this.call.op === 'compensate') this.compensate(work);
    try {
      return json(200, this.call.op === 'compensate' ? {} : this.perform(work));
    } catch {
      return json(409, { code: 'REFUSED', message: work.path });
    }
  }

  private async answerFunction(): Promise<LocalResponse> {
    const { library = answerNext, change } = this.deployment;
    const { gid, branch, op, contract, text } = this.call;
    if (contract === 'shop.saga' && op === 'next') {
      if (this.calls++ === change?.atCall) this.interpreter = this.interpreterOf(change.program);
      Object.assign(this, { lastCallAt: this.now, isCommitted: this.isCommitted && gid === this.gid, gid });
    }
    // The programs do no I/O, so the library gets no time to wait for any.
    // The reference is plain JavaScript, which stops for no doubt. The campaign of the invariants tests the stops.
    const call = { gid, branch, op, begunAtMs: 0, remainingMs: 0, strict: false };
    const { status, body, error } = await (contract === 'shop.child'
      ? library(child, text, call)
      : library(this.interpreter.code, text, call));
    if (error !== undefined) this.errors.push(error);
    return { status, headers: {}, body };
  }

  private perform(work: Work): string {
    const { path } = work;
    const by = `${this.call.gid}/${this.call.branch}`;
    if (this.call.op === 'undo' || this.compensated.has(path)) return path;
    const first = this.started.get(path) ?? { work, at: this.now, by };
    this.started.set(path, first);
    if (first.by !== by) this.errors.push(new Error(`${path} ran as ${first.by} and as ${by}`));
    this.pendingMs = (first.at + work.ticks) * TICK_MS - this.elapsedMs;
    if (this.pendingMs > 0) return path;
    if (work.isRefused && !this.isCommitted) throw new BusinessRejection('REFUSED', path);
    this.effects[path] ??= this.now;
    this.isCommitted ||= work.mode === 'pivot';
    return path;
  }

  private compensate({ path }: Work): void {
    this.compensated.add(path);
    Reflect.deleteProperty(this.effects, path);
  }
}
