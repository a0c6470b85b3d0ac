/**
 * Matches the requests of one run against the recorded history. It creates the promises that the function awaits, and delivers their
 * outcomes in the order of the journal.
 */
import { errorOf } from '@assent/context';
import { SagaChangedError, StepFailedError, StepRefusedError } from './context.js';
import { isOrdered, type Recorded, type SagaHistory } from './history.js';
import { FAILED, isMovable, PATCH, prefixed, type Request } from './requests.js';

/** A request whose outcome the function has not received yet. */
export interface OpenEntry {
  readonly request: Request;
  /** The entry's id in the history. It differs from the request's id only if the callback of `saga.value` threw an error. */
  readonly recordedAs: string;
  /** True if the coordinator does not know the entry yet. */
  readonly isNew: boolean;
  readonly promise: Promise<unknown>;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
}

type Outcome = { readonly result: unknown } | { readonly error: unknown };

export class Ledger {
  readonly isOrdered: boolean;
  /** The requests whose outcomes have not been delivered yet, keyed by `recordedAs`. */
  readonly open = new Map<string, OpenEntry>();
  private readonly recorded: ReadonlyMap<string, Recorded>;
  /** The recorded entries that the function has not requested in this run. */
  private readonly missing: Set<string>;
  /** The entries whose outcomes are still to be delivered, in order. */
  private readonly due: string[];
  /** The outcomes of the `saga.value` callbacks that were called during this run. */
  private readonly readings = new Map<string, Outcome>();

  /** `onSuccess` is called for every successful outcome, just before the saga function receives it. */
  constructor(
    history: SagaHistory,
    private readonly comparison: 'content' | 'ids',
    private readonly onSuccess: (request: Request) => void,
  ) {
    const isRequested = (id: string) => !id.startsWith(PATCH);
    this.isOrdered = isOrdered(history);
    this.recorded = new Map([...Object.entries(history.steps), ...Object.entries(history.open ?? {})]);
    this.due = this.isOrdered ? history.journal!.filter(isRequested) : [];
    this.missing = new Set([...this.due, ...this.recorded.keys()].filter(isRequested));
  }

  /** The first recorded entry that the function has not requested in this run. */
  get firstMissing(): string | undefined {
    return this.missing.values().next().value;
  }

  find(id: string): Recorded | undefined {
    return this.recorded.get(id);
  }

  /** Returns the id under which this request is recorded in the history, or would be recorded if it is new. */
  idOf({ id, kind }: Request): string {
    const failed = kind === 'value' ? prefixed(FAILED, id) : id;
    return this.recorded.has(failed) ? failed : id;
  }

  /** Returns the promise for a request. Throws `SagaChangedError` if something else was recorded under its id. */
  enter(request: Request): Promise<unknown> {
    const recordedAs = this.idOf(request);
    const recorded = this.recorded.get(recordedAs);
    if (recorded !== undefined) this.compare(request, recorded);
    this.missing.delete(recordedAs);
    if (recorded !== undefined && !this.isOrdered && recordedAs === request.id) {
      const outcome = this.outcomeOf(request, recorded);
      return 'result' in outcome ? Promise.resolve(outcome.result) : new LockstepRejection((_, reject) => reject(errorOf(outcome.error)));
    }
    let settlers!: Pick<OpenEntry, 'resolve' | 'reject'>;
    const promise = new Promise((resolve, reject) => {
      settlers = { resolve, reject };
    });
    this.open.set(recordedAs, { request, recordedAs, isNew: recorded === undefined, promise, ...settlers });
    return promise;
  }

  /** Queues the outcome of a `saga.value` callback. A new value is delivered after the journal, where the coordinator will append it. */
  addReading(recordedAs: string, outcome: Outcome): void {
    this.readings.set(recordedAs, outcome);
    if (!this.due.includes(recordedAs)) this.due.push(recordedAs);
  }

  /** The next entry in journal order, or `undefined` if the function has not requested it yet. */
  get next(): OpenEntry | undefined {
    return this.deliverable(this.due[0]);
  }

  /** The earliest requested step or value that may be delivered out of journal order. It can never overtake a sleep or a wait. */
  get reordered(): OpenEntry | undefined {
    for (const id of this.due) {
      if (!isMovable(this.recorded.get(id) ?? { value: null })) return undefined;
      if (this.open.has(id)) return this.deliverable(id);
    }
    return undefined;
  }

  deliver({ request, recordedAs, resolve, reject }: OpenEntry): void {
    this.due.splice(this.due.indexOf(recordedAs), 1);
    this.open.delete(recordedAs);
    const outcome = this.readings.get(recordedAs) ?? this.outcomeOf(request, this.recorded.get(recordedAs) ?? {});
    if ('result' in outcome) resolve(outcome.result);
    else reject(outcome.error);
  }

  /** Returns the open entry if it can be delivered. A failed value cannot be until its callback has run again to reproduce the error. */
  private deliverable(id: string | undefined): OpenEntry | undefined {
    return id === undefined || (id.startsWith(FAILED) && !this.readings.has(id)) ? undefined : this.open.get(id);
  }

  private compare({ id, kind, check }: Request, recorded: Recorded): void {
    if (kind === 'value' && !('value' in recorded)) throw new SagaChangedError(`"${id}" was no value when it ran`);
    if (kind === 'sleep' && ('value' in recorded || 'check' in recorded)) throw new SagaChangedError(`"${id}" was no sleep when it ran`);
    const differs = this.comparison === 'content' ? recorded.check !== check : (recorded.check === undefined) !== (check === undefined);
    if (differs) throw new SagaChangedError(`the step "${id}" has run with other content`);
  }

  private outcomeOf(request: Request, { result, value, refused, failed }: Recorded): Outcome {
    if (refused !== undefined)
      return { error: new (failed ? StepFailedError : StepRefusedError)(request.id, refused.code, refused.message) };
    this.onSuccess(request);
    return { result: request.kind === 'value' ? value : result };
  }
}

/**
 * A rejected promise for sagas in lockstep mode. Awaiting a subclass of `Promise` takes two more microtasks. Earlier versions of the
 * library used such a subclass, and the automatically numbered step ids of their sagas depend on that timing.
 */
class LockstepRejection extends Promise<never> {
  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }
}
