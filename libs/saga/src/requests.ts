/**
 * Validates the arguments of the methods of `SagaContext`, and turns each call into the entry that it requests from the coordinator
 * (docs/code-sagas.md#in-other-languages).
 */
import { hash } from 'node:crypto';
import { types } from 'node:util';
import { errorOf } from '@assent/context';
import { depthOf, harmfulContentIn, initiatorBranch, isLegalId, MAX_RESULT_DEPTH, optionGroup, writeFiniteJson } from '@assent/protocol';
import { misuse } from './answer.js';
import type { ChildOptions, InlineCall, StepLimits } from './context.js';
import { SagaChangedError } from './errors.js';
import { isSupported, type Recorded, type SagaHistory } from './history.js';

const DAY_MS = 86_400_000;
const MAX_WAIT_MS = 366 * DAY_MS;
/** The longest sleep that older coordinators, which keep no journal, accept. */
const MAX_OLD_SLEEP_MS = 7 * DAY_MS;
const MAX_ATTEMPTS = 1_000_000;
const MAX_CALL_MS = 600_000;
const MAX_KEY_LENGTH = 128;
const MAX_PROGRESS_BYTES = 4_096;
const MAX_ID_LENGTH = 64;

/** The id prefixes of the history entries that record a `saga.patched` call, and an error thrown by a `saga.value` callback. */
export const PATCH = '_patch.';
export const FAILED = '_failed.';
/** The id prefixes of the library's own notes, and of the compensations of a race. */
export const MARK = '_mark.';
const LOST = '_lost.';
/** The prefix that distinguishes the fingerprint (`check`) of a wait from that of a step. */
const WAIT = 'wait-';

export interface Request {
  readonly id: string;
  /** An `irreversible` step has no compensation. Unlike a `pivot`, it does not commit the saga. */
  readonly kind: 'step' | 'irreversible' | 'pivot' | 'value' | 'sleep' | 'signal' | 'undo';
  /** The JSON text for the response. A recorded step needs none, and a value has none until it has been read. */
  readonly text?: string | undefined;
  readonly check?: string;
  /** The name of the signal to wait for, or the id of the step to compensate. */
  readonly subject?: string;
  readonly isChild?: boolean;
  readonly span?: Span | undefined;
}

/** How long a sleep or a wait asks to last. It is empty for a wait without a timeout. */
export interface Span {
  readonly forMs?: number | undefined;
  readonly untilMs?: number;
}

type GivenOptions = { readonly [Key in keyof ChildOptions]?: ChildOptions[Key] | undefined };

/** What a step calls. `prefix` is the start of its automatic id. */
interface Target {
  readonly member: 'contract' | 'child';
  readonly name: string;
  readonly prefix: string;
}

/** The callbacks and options of `saga.run`, before they have been validated. */
export interface InlineStep extends StepLimits {
  readonly action: (call: InlineCall) => unknown;
  readonly undo?: ((result: unknown, call: InlineCall) => unknown) | 'none' | undefined;
  readonly undoUnknown?: (call: InlineCall) => unknown;
  readonly pivot?: true | undefined;
  readonly callTimeoutMs?: number;
}

export function isStep({ kind }: Request): boolean {
  return kind === 'step' || kind === 'irreversible' || kind === 'pivot';
}

export function isTimer(request: Request | undefined): boolean {
  return request?.kind === 'sleep' || request?.kind === 'signal';
}

/** True for the entries that do not count towards the limit. */
export function isBookkeeping(id: string): boolean {
  return id.startsWith(PATCH) || id.startsWith(MARK) || id.startsWith(LOST);
}

/** True for a recorded step or value. A new version of the saga function may reorder these, but not its sleeps and waits for signals. */
export function isMovable(recorded: Recorded): boolean {
  return 'value' in recorded || recorded.check?.startsWith(WAIT) === false;
}

/** True for a recorded wait that has received a signal. */
export function hasSignal({ check, result }: Recorded): boolean {
  return result !== undefined && check?.startsWith(WAIT) === true;
}

/** Builds the requests for steps, sleeps and waits in one run of a saga function. Invalid arguments throw `handler_invalid` rejections. */
export class Requests {
  /** The id of the pivot, once the run has seen it succeed. */
  committedBy: string | null = null;
  private readonly counts = new Map<string, number>();
  private readonly ids = new Set<string>();
  private readonly valueIds = new Set<string>();

  constructor(private readonly history: SagaHistory) {}

  /** How many entries the function has requested in this run. */
  get count(): number {
    return this.ids.size;
  }

  step(target: Target, payload: object, options: ChildOptions = {}): Request {
    const { member, name, prefix } = target;
    if (typeof name !== 'string') throw misuse(`a step needs the name of a contract, and not ${String(name)}`);
    const id = this.claim(options.id ?? this.numbered(name, prefix));
    const { key, signalsFrom, detached, lock, ...common } = options;
    if (lock !== undefined && (member !== 'child' || detached !== true))
      throw misuse(`"${id}" has a "lock", which only a detached child can take`);
    if (member === 'contract') return this.call(id, target, payload, common);
    if (key !== undefined || signalsFrom !== undefined || detached === true) this.requireSupport(`an option of "${id}"`);
    checkChild(id, options);
    const own: GivenOptions = { ...common, key, signalsFrom, ...(detached === true && { detached, lock, compensate: 'none' }) };
    return { ...this.call(id, target, payload, own), isChild: true };
  }

  private call(id: string, { member, name }: Target, payload: object, options: GivenOptions): Request {
    const called = member === 'child' ? `${options.detached ? 'detached' : 'child'} ${name}` : name;
    const checkOf = (content: unknown) => hashOf([called, options.compensate ?? '', options.pivot === true, content]);
    const replayed = this.recordedCheck(id, () => checkOf(payload));
    if (replayed !== undefined) return this.withOptions(id, undefined, replayed, options);
    const text = jsonOf(payload, `the payload of "${id}"`) ?? '{}';
    if (!text.startsWith('{')) throw misuse(`the payload of "${id}" must be an object`);
    if (member === 'child') this.requireJournal(id);
    return this.withOptions(id, `"payload":${text},"${member}":${JSON.stringify(name)}`, checkOf(JSON.parse(text)), options);
  }

  inline(given: string, { action, undo, pivot, timeoutMs, attempts, callTimeoutMs }: InlineStep): Request {
    const id = this.claim(given);
    this.requireJournal(id);
    if (typeof action !== 'function') throw misuse(`the action of "${id}" must be a function`);
    if (pivot === true ? undo !== undefined : typeof undo !== 'function' && undo !== 'none')
      throw misuse(`"${id}" needs either the option "undo", which is a function or 'none', or "pivot: true"`);
    const options = { compensate: undo === 'none' ? undo : undefined, pivot, timeoutMs, attempts, callTimeoutMs };
    return this.withOptions(id, '"inline":true', hashOf(['inline', undo === 'none', pivot === true]), options);
  }

  value(given: string): Request {
    const name = String(given);
    let id = given;
    for (let count = 2; this.valueIds.has(name) && this.ids.has(String(id)); count += 1) id = prefixed('', `${name}-${count}`);
    this.valueIds.add(String(id));
    return { id: this.claim(id), kind: 'value' };
  }

  sleep(time: number | Date, given: string | undefined, prefix: string): Request {
    const id = this.claim(given ?? this.numbered('sleep', prefix));
    const { steps, open = {}, journal } = this.history;
    // A sleep that has already started is not validated again, because its argument may depend on the clock.
    if (Object.hasOwn(steps, id) || Object.hasOwn(open, id)) return { id, kind: 'sleep', span: spanOf(time) };
    if (!types.isDate(time)) {
      const sleepMs = durationMs(time, id, journal === undefined ? MAX_OLD_SLEEP_MS : MAX_WAIT_MS);
      return { id, kind: 'sleep', text: JSON.stringify({ sleepMs }) };
    }
    this.requireJournal(id);
    const { nowMs = Date.now() } = this.history;
    if (!(time.getTime() - nowMs <= MAX_WAIT_MS)) throw misuse(`"${id}" needs a valid date that is at most 366 days away`);
    return { id, kind: 'sleep', text: JSON.stringify({ sleepUntil: Math.max(0, time.getTime()) }) };
  }

  signal(name: string, timeoutMs: number | undefined, prefix: string): Request {
    requireLegal(name, 'name of a signal');
    const id = this.claim(this.numbered(`signal.${name}`, prefix));
    this.requireJournal(id);
    const check = WAIT + hashOf([name]);
    const forMs = timeoutOf(timeoutMs, id);
    const text = JSON.stringify({ signal: name, timeoutMs: forMs, check });
    return { id, kind: 'signal', text, check, subject: name, span: { forMs } };
  }

  undo(step: Request | undefined): Request {
    if (step === undefined || !isStep(step)) throw misuse('saga.undo needs the promise that saga.step, saga.run or saga.child returned');
    if (step.kind !== 'step') throw misuse(`"${step.id}" has no compensation, so saga.undo cannot undo it`);
    if (this.committedBy !== null) throw misuse(`the pivot "${this.committedBy}" has committed the saga, so "${step.id}" cannot be undone`);
    const id = this.claim(this.numbered(prefixed('undo.', step.id)));
    this.requireJournal(id);
    return { id, kind: 'undo', text: JSON.stringify({ undo: step.id }), subject: step.id };
  }

  /**
   * Returns the recorded fingerprint (`check`) of a step if its content is unchanged. This is a fast path: every replay requests all
   * earlier steps again, and validating and serializing their payloads would take several times as long as hashing them.
   */
  private recordedCheck(id: string, checkNow: () => string): string | undefined {
    const check = this.history.steps[id]?.check ?? this.history.open?.[id]?.check;
    try {
      return check !== undefined && check === checkNow() ? check : undefined;
    } catch {
      // The payload is not JSON. The caller's validation reports that with a better message.
      return undefined;
    }
  }

  /**
   * Validates a step's options and builds its request. `members` is the step's JSON fields, or `undefined` if it is already recorded. The
   * timeout and attempts are not part of the fingerprint (`check`), so that a deployment can change them.
   */
  private withOptions(id: string, members: string | undefined, check: string, options: GivenOptions): Request {
    const { compensate, pivot, attempts, callTimeoutMs, key, signalsFrom, detached, lock } = options;
    if ((compensate ?? 'none') !== 'none') throw misuse(`the option "compensate" of "${id}" can only be 'none'`);
    if (pivot === true && this.committedBy !== null)
      throw misuse(`the pivot "${this.committedBy}" has committed the saga, so "${id}" cannot be another. Remove its option "pivot"`);
    const timeoutMs = timeoutOf(options.timeoutMs, id);
    if (attempts !== undefined && !(Number.isInteger(attempts) && attempts >= 1 && attempts <= MAX_ATTEMPTS))
      throw misuse(`the option "attempts" of "${id}" must be a whole number from 1 to ${MAX_ATTEMPTS}`);
    if (timeoutMs !== undefined || attempts !== undefined) {
      if (pivot === true || this.committedBy !== null)
        throw misuse(`"${id}" is a pivot or follows one, so it must succeed and cannot have "timeoutMs" or "attempts"`);
      this.requireJournal(id);
    }
    if (callTimeoutMs !== undefined) {
      if (!(Number.isInteger(callTimeoutMs) && callTimeoutMs >= 1 && callTimeoutMs <= MAX_CALL_MS))
        throw misuse(`the option "callTimeoutMs" of "${id}" must be a whole number from 1 to ${MAX_CALL_MS}`);
      this.requireSupport(`the option "callTimeoutMs" of "${id}"`);
    }
    const fields = { compensate, pivot, timeoutMs, attempts, callTimeoutMs, key, signalsFrom, detached, lock, check };
    const text = members && withinDepth(id, `{${members},${JSON.stringify(fields).slice(1)}`);
    const isIrreversible = compensate === 'none' && this.committedBy === null;
    return { id, kind: pivot === true ? 'pivot' : isIrreversible ? 'irreversible' : 'step', text, check };
  }

  private numbered(name: string, prefix = ''): string {
    const count = (this.counts.get(prefix + name) ?? 0) + 1;
    this.counts.set(prefix + name, count);
    const suffix = count === 1 ? '' : `-${count}`;
    return prefix === '' ? name.slice(0, MAX_ID_LENGTH - suffix.length) + suffix : prefixed('', prefix + name + suffix);
  }

  private claim(given: string): string {
    // Database drivers return some ids as numbers.
    const id = typeof given === 'number' ? String(given) : given;
    requireLegal(id, 'id of a step');
    if (id === initiatorBranch || isBookkeeping(id) || id.startsWith(FAILED)) throw misuse(`the id "${id}" is reserved`);
    if (this.ids.has(id)) throw misuse(`two steps have the id "${id}". In a loop, the id must name the item, such as "${id}-<its id>"`);
    this.ids.add(id);
    return id;
  }

  requireSupport(what: string): void {
    if (!isSupported(this.history))
      throw new SagaChangedError(`${what} needs a saga with a journal, and a coordinator whose nodes have all been upgraded`);
  }

  private requireJournal(id: string): void {
    if (this.history.journal === undefined)
      throw new SagaChangedError(
        `"${id}" needs a journal, which this saga lacks because it started while an older coordinator was running`,
      );
  }
}

/** The request with which a race compensates a step of a loser. */
export function compensationOf(step: string): Request {
  return { id: prefixed(LOST, step), kind: 'undo', text: JSON.stringify({ undo: step, loser: true }), subject: step };
}

function checkChild(id: string, { key, signalsFrom = {}, detached, pivot, timeoutMs, attempts }: ChildOptions): void {
  if (key !== undefined && (typeof key !== 'string' || key.length > MAX_KEY_LENGTH || !/^\P{Cc}+$/u.test(key)))
    throw misuse(`the option "key" of "${id}" must be one line of 1 to ${MAX_KEY_LENGTH} characters`);
  const isList = (senders: unknown = []) => Array.isArray(senders) && senders.every((sender) => typeof sender === 'string');
  if (!optionGroup.accepts(signalsFrom) || !Object.values(signalsFrom).every(isList))
    throw misuse(`the option "signalsFrom" of "${id}" must map the names of signals to lists of senders`);
  if (detached === true && (pivot ?? timeoutMs ?? attempts) !== undefined)
    throw misuse(`"${id}" is detached, so it cannot have "pivot", "timeoutMs" or "attempts"`);
}

function spanOf(time: number | Date): Span | undefined {
  if (Number.isNaN(Number(time))) return undefined;
  if (!types.isDate(time)) return { forMs: Math.min(MAX_WAIT_MS, Math.ceil(time)) };
  return { untilMs: Math.max(0, time.getTime()) };
}

export function successorText(payload: object): string {
  const text = jsonOf(payload, 'the payload of saga.continueWith');
  if (text?.startsWith('{') === true) return withinDepth('saga.continueWith', text);
  throw misuse('the payload of saga.continueWith must be an object');
}

export function markerOf(patch: string): string {
  requireLegal(patch, 'id of a patch');
  return prefixed(PATCH, patch);
}

/** Adds a prefix to an id, and shortens the result with a hash if it would be too long. */
export function prefixed(prefix: string, id: string): string {
  const whole = prefix + id;
  return whole.length <= MAX_ID_LENGTH ? whole : whole.slice(0, MAX_ID_LENGTH - 16) + hashOf([id]);
}

export function valueText(id: string, value: unknown): string {
  return withinDepth(id, `{"value":${jsonOf(value, `the value "${id}"`) ?? 'null'}}`);
}

export function progressText(value: object): string {
  const text = jsonOf(value, 'the progress');
  if (text?.startsWith('{') === true && Buffer.byteLength(text) <= MAX_PROGRESS_BYTES) return withinDepth('progress', text);
  throw misuse(`the progress must be an object of at most ${MAX_PROGRESS_BYTES} bytes`);
}

/** Hashes JSON regardless of the order of its keys. Running sagas have stored such hashes, so the algorithm must never change. */
export function hashOf(content: readonly unknown[], length = 16): string {
  return hash('sha256', JSON.stringify(content, sortKeys)).slice(0, length);
}

function sortKeys(_key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  const keys = Object.keys(value).sort();
  // An assignment to `__proto__` would add no member.
  const sorted = (keys.includes('__proto__') ? Object.create(null) : {}) as Record<string, unknown>;
  for (const key of keys) sorted[key] = (value as typeof sorted)[key];
  return sorted;
}

export function requireLegal(id: string, what: string): void {
  if (typeof id !== 'string' || !isLegalId(id))
    throw misuse(`"${String(id)}" is not a valid ${what}: use 1 to ${MAX_ID_LENGTH} letters, digits, ".", "_" or "-"`);
}

/** Validates a duration. A negative one counts as zero, because it is typically computed from a time that has just passed. */
function durationMs(ms: number, id: string, maxMs = MAX_WAIT_MS): number {
  if (ms <= maxMs) return Math.max(0, Math.ceil(ms));
  throw misuse(`"${id}" must take at most ${maxMs} ms (${maxMs / DAY_MS} days), and not ${ms}`);
}

/** Validates a timeout. `null`, such as from an empty column, is rejected: it would count as zero, but probably means no limit. */
function timeoutOf(ms: number | null | undefined, id: string): number | undefined {
  if (ms === null) throw misuse(`the option "timeoutMs" of "${id}" must be a number or undefined, and not null`);
  return ms === undefined ? undefined : durationMs(ms, id);
}

function withinDepth(id: string, text: string): string {
  if (depthOf(text) <= MAX_RESULT_DEPTH) return text;
  throw misuse(`the content of "${id}" must not be nested deeper than ${MAX_RESULT_DEPTH - 1} levels`);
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
