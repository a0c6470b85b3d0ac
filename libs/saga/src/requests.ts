/**
 * Validates the arguments of the methods of `SagaContext`, and turns each call into the entry that it requests from the coordinator
 * (docs/code-sagas.md#in-other-languages).
 */
import { createHash } from 'node:crypto';
import { types } from 'node:util';
import { errorOf } from '@assent/context';
import { depthOf, harmfulContentIn, initiatorBranch, isLegalId, MAX_RESULT_DEPTH, writeFiniteJson } from '@assent/protocol';
import { misuse } from './answer.js';
import { type CodeStepOptions, type InlineCall, SagaChangedError, type StepLimits } from './context.js';
import type { Recorded, SagaHistory } from './history.js';

const DAY_MS = 86_400_000;
const MAX_WAIT_MS = 366 * DAY_MS;
/** The longest sleep that older coordinators, which keep no journal, accept. */
const MAX_OLD_SLEEP_MS = 7 * DAY_MS;
const MAX_ATTEMPTS = 1_000_000;
const MAX_PROGRESS_BYTES = 4_096;
const MAX_ID_LENGTH = 64;

/** The id prefixes of the history entries that record a `saga.patched` call, and an error thrown by a `saga.value` callback. */
export const PATCH = '_patch.';
export const FAILED = '_failed.';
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
}

/** The callbacks and options of `saga.run`, before they have been validated. */
export interface InlineStep extends StepLimits {
  readonly action: (call: InlineCall) => unknown;
  readonly undo?: ((result: unknown, call: InlineCall) => unknown) | 'none' | undefined;
  readonly undoUnknown?: (call: InlineCall) => unknown;
  readonly pivot?: true | undefined;
}

export function isStep({ kind }: Request): boolean {
  return kind === 'step' || kind === 'irreversible' || kind === 'pivot';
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

  constructor(private readonly history: SagaHistory) {}

  step(member: 'contract' | 'child', name: string, payload: object, options: CodeStepOptions = {}): Request {
    if (typeof name !== 'string') throw misuse(`a step needs the name of a contract, and not ${String(name)}`);
    const id = this.claim(options.id ?? this.numbered(name));
    const checkOf = (content: unknown) =>
      hashOf([member === 'child' ? `child ${name}` : name, options.compensate ?? '', options.pivot === true, content]);
    const replayed = this.recordedCheck(id, () => checkOf(payload));
    if (replayed !== undefined) return this.withOptions(id, undefined, replayed, options);
    const text = jsonOf(payload, `the payload of "${id}"`) ?? '{}';
    if (!text.startsWith('{')) throw misuse(`the payload of "${id}" must be an object`);
    if (member === 'child') this.requireJournal(id);
    return this.withOptions(id, `"payload":${text},"${member}":${JSON.stringify(name)}`, checkOf(JSON.parse(text)), options);
  }

  inline(given: string, { action, undo, pivot, timeoutMs, attempts }: InlineStep): Request {
    const id = this.claim(given);
    this.requireJournal(id);
    if (typeof action !== 'function') throw misuse(`the action of "${id}" must be a function`);
    if (pivot === true ? undo !== undefined : typeof undo !== 'function' && undo !== 'none')
      throw misuse(`"${id}" needs either the option "undo", which is a function or 'none', or "pivot: true"`);
    const options = { compensate: undo === 'none' ? undo : undefined, pivot, timeoutMs, attempts };
    return this.withOptions(id, '"inline":true', hashOf(['inline', undo === 'none', pivot === true]), options);
  }

  value(id: string): Request {
    return { id: this.claim(id), kind: 'value' };
  }

  sleep(time: number | Date, given: string | undefined): Request {
    const id = this.claim(given ?? this.numbered('sleep'));
    const { steps, open = {}, journal } = this.history;
    // A sleep that has already started keeps its recorded end time, even if the argument has changed.
    if (Object.hasOwn(steps, id) || Object.hasOwn(open, id)) return { id, kind: 'sleep' };
    if (!types.isDate(time)) {
      const sleepMs = durationMs(time, id, journal === undefined ? MAX_OLD_SLEEP_MS : MAX_WAIT_MS);
      return { id, kind: 'sleep', text: JSON.stringify({ sleepMs }) };
    }
    this.requireJournal(id);
    if (!(time.getTime() - Date.now() <= MAX_WAIT_MS)) throw misuse(`"${id}" needs a valid date that is at most 366 days away`);
    return { id, kind: 'sleep', text: JSON.stringify({ sleepUntil: Math.max(0, time.getTime()) }) };
  }

  signal(name: string, timeoutMs: number | undefined): Request {
    requireLegal(name, 'name of a signal');
    const id = this.claim(this.numbered(`signal.${name}`));
    this.requireJournal(id);
    const check = WAIT + hashOf([name]);
    const text = JSON.stringify({ signal: name, timeoutMs: timeoutOf(timeoutMs, id), check });
    return { id, kind: 'signal', text, check, subject: name };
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
  private withOptions(
    id: string,
    members: string | undefined,
    check: string,
    options: { [Key in keyof CodeStepOptions]?: CodeStepOptions[Key] | undefined },
  ): Request {
    const { compensate, pivot, attempts } = options;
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
    const text = members && withinDepth(id, `{${members},${JSON.stringify({ compensate, pivot, timeoutMs, attempts, check }).slice(1)}`);
    const isIrreversible = compensate === 'none' && this.committedBy === null;
    return { id, kind: pivot === true ? 'pivot' : isIrreversible ? 'irreversible' : 'step', text, check };
  }

  private numbered(name: string): string {
    const count = (this.counts.get(name) ?? 0) + 1;
    this.counts.set(name, count);
    const suffix = count === 1 ? '' : `-${count}`;
    return name.slice(0, MAX_ID_LENGTH - suffix.length) + suffix;
  }

  private claim(given: string): string {
    // Database drivers return some ids as numbers.
    const id = typeof given === 'number' ? String(given) : given;
    requireLegal(id, 'id of a step');
    if (id === initiatorBranch || id.startsWith(PATCH) || id.startsWith(FAILED)) throw misuse(`the id "${id}" is reserved`);
    if (this.ids.has(id)) throw misuse(`two steps have the id "${id}"`);
    this.ids.add(id);
    return id;
  }

  private requireJournal(id: string): void {
    if (this.history.journal === undefined)
      throw new SagaChangedError(
        `"${id}" needs a journal, which this saga lacks because it started while an older coordinator was running`,
      );
  }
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
  return createHash('sha256').update(JSON.stringify(content, sortKeys)).digest('hex').slice(0, length);
}

function sortKeys(_key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}

function requireLegal(id: string, what: string): void {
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
