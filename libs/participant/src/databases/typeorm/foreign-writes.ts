/**
 * Warns of writes that may be in the wrong transaction. A lock or queue that handlers share often runs one handler's callback in the async
 * context of an earlier handler, and transactional repositories follow that context. Such a write cannot be told from that of the earlier
 * handler's own listener, so it is not refused.
 */
import { type Attempt, originalAttempt } from '@assent/context';
import { conductOf } from '../../core/local/index.js';
import { type DatabaseKind, isWrite } from '../../core/sql/index.js';

const handlersOf = new WeakMap<Attempt, RunningHandlers>();

/** The handlers of one data source that have not returned yet. */
export class RunningHandlers {
  private readonly attempts = new Set<Attempt>();

  constructor(readonly database: DatabaseKind) {}

  add(attempt: Attempt): void {
    this.attempts.add(attempt);
    handlersOf.set(attempt, this);
  }

  remove(attempt: Attempt): void {
    this.attempts.delete(attempt);
  }

  hasOnlyOthersThan(attempt: Attempt): boolean {
    return this.attempts.size > 0 && !this.attempts.has(attempt);
  }
}

/** Warns if `sql` writes on behalf of a handler that has returned, while another one is running. */
export function warnIfForeignWrite(sql: string, attempt = originalAttempt()): void {
  if (attempt === undefined) return;
  const handlers = handlersOf.get(attempt);
  if (handlers?.hasOnlyOthersThan(attempt) === true && isWrite(sql, handlers.database)) conductOf(attempt)?.report('foreignWrite');
}
