/** Runs the callbacks of `saga.value`, and collects the values, failures and patch markers that one run adds to the history. */
import { types } from 'node:util';
import { errorOf } from '@assent/context';
import type { Ledger } from './ledger.js';
import type { PromiseWatcher } from './promise-watcher.js';
import { FAILED, markerOf, prefixed, valueText } from './requests.js';

const MAX_MESSAGE_LENGTH = 1_024;

interface Failure {
  readonly name: string;
  readonly code?: string | number;
  readonly message: string;
}

interface ValueParts {
  readonly ledger: Ledger;
  readonly watcher: PromiseWatcher;
  readonly warn: ((message: string) => void) | undefined;
  /** Ends the run because a value cannot be recorded. */
  readonly fail: (error: unknown) => void;
}

export class Values {
  /** How many callbacks are running. */
  reading = 0;
  /** The new entries in the order in which the function receives them. `failed` is the promise of a value whose callback has thrown. */
  private readonly added: { readonly id: string; readonly text: string; readonly failed?: Promise<unknown> }[] = [];
  private readonly patches = new Map<string, boolean>();

  constructor(private readonly parts: ValueParts) {}

  /** The new entries as JSON fields of the response. A failure that the function never awaited is omitted, so the next run retries it. */
  get members(): string[] {
    const isSeen = (failed: Promise<unknown>) => this.parts.watcher.nodeOf(failed)?.handlers !== 0;
    return this.added.filter(({ failed }) => failed === undefined || isSeen(failed)).map(({ id, text }) => `"${id}":${text}`);
  }

  read(id: string, read: () => unknown, promise: Promise<unknown>): void {
    const { ledger } = this.parts;
    const succeeded = (value: unknown) => ledger.addReading(id, { result: this.record(id, value) });
    this.call(read, succeeded, (error) => {
      this.added.push({ id: prefixed(FAILED, id), text: valueText(id, failureOf(error)), failed: promise });
      ledger.addReading(id, { error });
    });
  }

  /** Reads a value in lockstep mode. It must take exactly as many microtasks as in earlier versions, because step ids depend on that. */
  async readInLockstep(id: string, read: () => unknown): Promise<unknown> {
    const { watcher, fail } = this.parts;
    this.reading += 1;
    try {
      const value = await watcher.callback(read);
      try {
        return await Promise.resolve(this.record(id, value));
      } catch (error) {
        fail(error);
        return await new Promise(() => undefined);
      }
    } finally {
      this.reading -= 1;
      watcher.endTurnSoon();
    }
  }

  /** Runs a callback again whose failure is recorded, because only the callback can produce an error of the original class. */
  reproduceFailure(recordedAs: string, read: () => unknown): void {
    const { ledger } = this.parts;
    const failure = ledger.find(recordedAs)?.value as Failure;
    const failed = (error: unknown) => ledger.addReading(recordedAs, { error });
    this.call(read, () => failed(Object.assign(new Error(failure.message), failure)), failed);
  }

  /** True if the patch marker is in the history, or if `mayRecord` lets this run add it. The result for an id is stable within a run. */
  patched(patch: string, mayRecord: () => boolean): boolean {
    const id = markerOf(patch);
    if (!this.patches.has(id)) {
      const isRecorded = this.parts.ledger.find(id) !== undefined;
      const isNew = !isRecorded && mayRecord();
      if (isNew) this.added.push({ id, text: '{"value":true}' });
      this.patches.set(id, isRecorded || isNew);
    }
    return this.patches.get(id)!;
  }

  /** Adds a value to the new entries, and returns it after a JSON round trip, which is how replays will receive it. */
  private record(id: string, value: unknown): unknown {
    const text = valueText(id, value);
    if (hasDate(value, text)) this.parts.warn?.(`the value "${id}" contains a Date, which the function receives as a string`);
    this.added.push({ id, text });
    return (JSON.parse(text) as { readonly value: unknown }).value;
  }

  private call(read: () => unknown, succeeded: (value: unknown) => void, failed: (error: unknown) => void): void {
    const { watcher, fail } = this.parts;
    this.reading += 1;
    watcher.callback(() => {
      void new Promise((resolve) => resolve(read()))
        .then(succeeded, failed)
        .catch(fail)
        .finally(() => {
          this.reading -= 1;
          watcher.endTurnSoon();
        });
    });
  }
}

function failureOf(thrown: unknown): Failure {
  const { name, code, message } = errorOf(thrown) as Error & { readonly code?: unknown };
  const hasCode = typeof code === 'string' || Number.isFinite(code);
  return { name, ...(hasCode && { code: code as string | number }), message: String(message).slice(0, MAX_MESSAGE_LENGTH) };
}

/** True if the value contains a `Date`. `text` is its JSON, which is used to skip the search if nothing in it looks like a date. */
function hasDate(value: unknown, text: string): boolean {
  if (!/\dZ"/.test(text)) return false;
  let isFound = false;
  JSON.stringify(value, function (this: Record<string, unknown>, key, member: unknown) {
    isFound ||= types.isDate(this[key]);
    return member;
  });
  return isFound;
}
