/** Replaces `Date` and `Math.random` for the code of one saga, while other code in the process still sees the real ones. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { isInSagaFunction } from '@assent/saga';

export type Source = 'the clock' | 'Math.random';

/** The stack frames at which a saga function has read a source outside its callbacks. */
export type Reads = Map<string, Source>;

interface Globals {
  /** How far the clock is ahead for all of the work, including stubs and callbacks. */
  readonly shiftMs?: number;
  /** Receives the reads of the saga function itself. Only these get `aheadMs` and `random`. */
  readonly reads?: Reads;
  readonly aheadMs?: number;
  readonly random?: number;
}

type Reader = (...given: never[]) => unknown;

const current = new AsyncLocalStorage<Globals>();
const withDate = replacing(globalThis, 'Date', shiftedDate);
const withRandom = replacing(Math, 'random', chosenRandom);

export function withGlobals<T>(globals: Globals, work: () => Promise<T>): Promise<T> {
  const run = () => withDate(() => current.run(globals, work));
  return globals.reads === undefined ? run() : withRandom(run);
}

export function isOwnFrame(line: string): boolean {
  return /^\s+at .*:\d+\)?$/.test(line) && !/node_modules|[( ]node:/.test(line);
}

/** Describes the reads in the application's own code. Loggers and database drivers read the clock too. */
export function warningsAbout(saga: string, reads: Reads): string[] {
  const own = [...reads].filter(([frame]) => isOwnFrame(frame));
  return own.map(([frame, source]) => `${saga} reads ${source} outside saga.value, so each replay sees another value.\n${frame}`);
}

/** Returns a function that replaces a member while it runs some work. Tests may run concurrently, so the last one restores it. */
function replacing<Owner, Key extends keyof Owner>(owner: Owner, key: Key, substituteFor: (original: Owner[Key]) => Owner[Key]) {
  let users = 0;
  let original = owner[key];
  return async <T>(work: () => Promise<T>): Promise<T> => {
    if (users === 0) {
      original = owner[key];
      owner[key] = substituteFor(original);
    }
    users += 1;
    try {
      return await work();
    } finally {
      users -= 1;
      if (users === 0) owner[key] = original;
    }
  };
}

/** If the saga function is the caller of `reader`, notes that read and returns what the function must see. */
function noteRead(source: Source, reader: Reader): Globals | undefined {
  const globals = current.getStore();
  if (globals?.reads === undefined || !isInSagaFunction()) return undefined;
  const trace = { stack: '' };
  Error.captureStackTrace(trace, reader);
  globals.reads.set(String(trace.stack).split('\n')[1] ?? '', source);
  return globals;
}

function shiftedDate(original: DateConstructor): DateConstructor {
  const timeFor = (reader: Reader) => original.now() + (current.getStore()?.shiftMs ?? 0) + (noteRead('the clock', reader)?.aheadMs ?? 0);
  const now = (): number => timeFor(now);
  const construct = (target: DateConstructor, given: unknown[], derived: DateConstructor): object =>
    Reflect.construct(target, given.length === 0 ? [timeFor(construct)] : given, derived) as object;
  return new Proxy(original, { construct, get: (target, key) => (key === 'now' ? now : (Reflect.get(target, key) as unknown)) });
}

function chosenRandom(original: () => number): () => number {
  const random = (): number => noteRead('Math.random', random)?.random ?? original();
  return random;
}
