/**
 * A rollback does not restore a document of Mongoose, and conflicts are routine. Work that can run again therefore saves only the
 * documents that this run has built or loaded. Work that runs once may save any document, unless Mongoose would skip that write.
 */
import { type Attempt, noteRefusal, originalAttempt, shared } from '@assent/context';
import { conductOf, OutsideTransactionError } from '../../core/local/index.js';
import type { MongooseConnection, MongooseDocument } from './driver.js';
import { isUnwrapped, onDocument, wrap } from './internals.js';
import { attemptOnMongo, transactionOf } from './joining.js';
import type { MongoTransaction } from './transaction.js';

const FOREIGN =
  'This document was built or loaded outside the transaction, whose function runs again after a conflict. Mongoose would not restore ' +
  'it. Build or load it inside the function, or use Model.create(values) or Model.updateOne(). ' +
  "A reload loses Mongoose's version check, so compare its __v with that of the first load, or another request's change can be " +
  'overwritten. With { retry: false }, commitWith runs once, and may save the first document.';
const ROLLED_BACK =
  'This document was saved or deleted in a transaction that has rolled back. Mongoose takes that write for done, and would skip it ' +
  'now. Build or load the document again for each attempt, and repeat its changes.';

const origins = shared('mongo-documents.v1', () => new WeakMap<object, Attempt>());

/** A write of a document that Mongoose skips if it seems to be done. */
interface Write {
  readonly seemsDone: (document: MongooseDocument) => boolean;
  /** The transaction that has last sent this write for each document. Only the copy of the library that wraps Mongoose needs it. */
  readonly senders: WeakMap<object, Attempt>;
}

/** A document with further changes may be saved after a rollback, for example to mark it as failed. */
const SAVE: Write = { seemsDone: (document) => !document.isNew && !document.isModified(), senders: new WeakMap() };
const DELETE: Write = { seemsDone: (document) => document.$isDeleted(), senders: new WeakMap() };
/** `insertMany` sends every document. */
const INSERT: Write = { seemsDone: () => false, senders: SAVE.senders };

export function guardDocuments(Model: MongooseConnection['base']['Model']): void {
  if (!isUnwrapped(Model)) return;
  onDocument(Model, (document) => {
    const attempt = originalAttempt();
    if (attempt !== undefined) origins.set(document, attempt);
  });
  const prototype = Model.prototype as object;
  const rejectOr = (refusal: Error | undefined, send: () => unknown) => (refusal === undefined ? send() : Promise.reject(refusal));
  for (const name of ['save', '$save'])
    wrap(prototype, name, (send, given, self) => rejectOr(refusalOf(SAVE, [self], given[0]), () => send(given)));
  for (const [name, write] of Object.entries({ bulkSave: SAVE, insertMany: INSERT }))
    wrap(Model, name, (send, given) => {
      const documents = [given[0]].flat().filter((one): one is object => one instanceof Model);
      return rejectOr(refusalOf(write, documents, given[1]), () => send(given));
    });
  // This one returns a query.
  wrap(prototype, 'deleteOne', (send, given, self) => {
    const refusal = refusalOf(DELETE, [self], given[0]);
    if (refusal !== undefined) throw refusal;
    return send(given);
  });
}

/** Returns the error for a write that must not be sent, and otherwise notes its transaction. */
function refusalOf(write: Write, given: readonly object[], options: unknown): Error | undefined {
  const documents = given as readonly MongooseDocument[];
  const { session } = Object(options) as { readonly session?: object | null };
  const transaction = transactionOf(attemptOnMongo(), session);
  const refuse = (message: string) => noteRefusal(new OutsideTransactionError('tx', message), transaction?.attempt);
  if (transaction?.mayRunAgain === true && !areOwn(documents, transaction)) return refuse(FOREIGN);
  const rolledBack = rolledBackSenderOf(write, documents);
  if (rolledBack !== undefined && transaction !== undefined) return refuse(ROLLED_BACK);
  // Outside a transaction, Mongoose behaves as it does without this library.
  conductOf(rolledBack)?.report('skippedWrite', '');
  for (const document of documents.filter((one) => !write.seemsDone(one))) {
    if (transaction === undefined) write.senders.delete(document);
    else write.senders.set(document, transaction.attempt);
  }
  return undefined;
}

/** A shared queue, whose code passes the session, builds its documents in whatever async context it has. */
function areOwn(documents: readonly object[], transaction: MongoTransaction): boolean {
  const own = [transaction.attempt, originalAttempt()];
  return documents.every((document) => own.includes(origins.get(document)));
}

/** A commit whose outcome was unknown counts as a rollback too, even if it has later proved to be a success. */
function rolledBackSenderOf({ seemsDone, senders }: Write, documents: readonly MongooseDocument[]): Attempt | undefined {
  const skipped = documents.filter((document) => seemsDone(document));
  return skipped.map((document) => senders.get(document)).find((sender) => sender?.state === 'undone');
}
