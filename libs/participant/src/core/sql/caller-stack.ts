/** Makes the stack of an SQL error show the code that has sent the statement. A statement that succeeds pays nothing for this. */
import { driverErrorOf } from './dialect.js';

/** An ORM alone can fill V8's default of ten frames. */
const MAX_FRAMES = 50;

const FRAME = /^ {4}at /;
const OF_DEPENDENCY = /node_modules|[( ]node:|\((?:<anonymous>|index \d+)\)$/;
/** TypeORM's source maps point outside of node_modules. */
const OF_TYPEORM = /^ {4}at (?:async )?(?:\w+QueryBuilder|(?:Subject|EntityPersist)Executor|DataSource|EntityManager)\./;

/**
 * Replaces the frames below the error's origin with the application's functions that are awaiting the caller. V8 finds them only as long
 * as each promise in between has a single listener.
 */
export function showCallers(error: unknown): void {
  const { name, stack } = Object(error) as Partial<Error>;
  // TypeORM 0.3 does not wrap the error of a statement that SQLite cannot prepare.
  const isOfDatabase = driverErrorOf(error) !== undefined || name === 'SqliteError';
  if (!isOfDatabase || typeof stack !== 'string') return;
  const callers = awaitingFrames().filter((frame) => !OF_DEPENDENCY.test(frame) && !OF_TYPEORM.test(frame));
  const lines = stack.split('\n');
  const origin = lines.findIndex((line) => FRAME.test(line));
  if (callers.length > 0 && origin >= 0) Reflect.set(error as Error, 'stack', [...lines.slice(0, origin + 1), ...callers].join('\n'));
}

function awaitingFrames(): string[] {
  const trace = { stack: '' };
  const limit = Error.stackTraceLimit;
  // Unlike an assignment, this does not throw under --frozen-intrinsics.
  Reflect.set(Error, 'stackTraceLimit', MAX_FRAMES);
  Error.captureStackTrace(trace, showCallers);
  Reflect.set(Error, 'stackTraceLimit', limit);
  // The first two lines are the heading and the library's own function.
  return String(trace.stack).split('\n').slice(2);
}
