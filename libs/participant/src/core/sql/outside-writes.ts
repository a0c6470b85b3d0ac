/** Refuses the writes that a handler sends through the global client, and remembers their text, in case it repeats them in its transaction. */
import { type Attempt, currentAttempt } from '@assent/context';
import { conductOf, type HandleName, refuseOutsideWrite, type SentStatement } from '../local/index.js';

export const BEGIN = /^\s*(?:BEGIN|START\s+TRANSACTION)\s*;?\s*$/i;
export const COMMIT = /^\s*COMMIT\s*;?\s*$/i;
export const ROLLBACK = /^\s*ROLLBACK\s*;?\s*$/i;

export function refuseStatement(handleName: HandleName, statement: SentStatement, attempt = currentAttempt()): Error {
  const error = refuseOutsideWrite(handleName, attempt);
  conductOf(attempt)?.expectInstead(error, statement);
  return error;
}

/**
 * A transaction that a running handler opens on the global client, as ORMs do for a single write. Its BEGIN counts as refused at once, but
 * only the next statement throws, because that is the one which a fallback repeats.
 */
export class RefusedTransaction {
  private open: { readonly error: Error; readonly attempt: Attempt } | undefined;

  constructor(private readonly handleName: HandleName) {}

  get isOpen(): boolean {
    return this.open !== undefined;
  }

  /** Returns true for the BEGIN and the ROLLBACK of such a transaction, which must not be sent. Throws for the statements in between. */
  absorbs(statement: SentStatement, attempt = currentAttempt()): boolean {
    const { open } = this;
    const [sql] = statement;
    if (open === undefined) {
      if (attempt?.state === 'running' && conductOf(attempt) !== undefined && BEGIN.test(sql))
        this.open = { error: refuseOutsideWrite(this.handleName, attempt), attempt };
      return this.isOpen;
    }
    if (ROLLBACK.test(sql)) {
      this.open = undefined;
      return true;
    }
    conductOf(open.attempt)?.expectInstead(open.error, statement);
    throw open.error;
  }
}
