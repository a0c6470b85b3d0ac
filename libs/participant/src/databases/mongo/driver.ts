/** The public parts of MongoDB's driver and of Mongoose that the library uses, and the meaning of their errors. It imports neither. */
import type { ErrorKind } from '../../core/local/index.js';

export interface ClientSession {
  readonly id?: { readonly id: unknown };
  startTransaction(options: object): void;
  commitTransaction(): Promise<unknown>;
  /** Aborts an open transaction. */
  endSession(): Promise<void>;
}

interface Cursor<Row> {
  toArray(): Promise<Row[]>;
}

type Written = Promise<Readonly<Record<'upsertedCount' | 'matchedCount' | 'deletedCount', number>>>;

export interface Collection<Row> {
  readonly collectionName: string;
  find(filter: object, options: object): Cursor<Row>;
  aggregate<Result>(pipeline: object[], options: object): Cursor<Result>;
  findOneAndUpdate(filter: object, change: object, options: object): Promise<Row | null>;
  insertMany(rows: object[], options: object): Promise<unknown>;
  updateOne(filter: object, change: object, options: object): Written;
  updateMany(filter: object, change: object, options: object): Written;
  deleteMany(filter: object, options: object): Written;
  bulkWrite(operations: object[], options: object): Written;
  createIndex(keys: object): Promise<unknown>;
}

export interface Client {
  startSession(): ClientSession;
  db(name: string): Db;
}

export interface Db {
  collection<Row>(name: string): Collection<Row>;
  command(command: object, options?: object): Promise<Record<string, unknown>>;
}

export interface MongooseConnection {
  readonly base: { readonly version: string; readonly Model: abstract new () => object };
  readonly db: Db | undefined;
  asPromise(): Promise<unknown>;
}

export interface MongooseDocument {
  readonly isNew: boolean;
  isModified(): boolean;
  $isDeleted(): boolean;
}

/** Overrides the application's connection string, because a write that only a minority holds can be lost. */
export const DURABLE = { writeConcern: { w: 'majority', journal: true } };
/** Outside a transaction, a snapshot holds only what a majority has. */
export const SNAPSHOT = { readPreference: 'primary', readConcern: { level: 'snapshot' } };

/** A write conflict, and a collection that an index build has locked. */
const CONFLICTS = [112, 24];
/** A duplicate key, and a collection's validator. A handler may turn only these into a rejection. */
const BAD_DATA = [11000, 121];
/** The driver throws these without sending anything. Mongoose reads past the end of a cursor, and expects the first. */
const UNSENT = ['MongoCursorExhaustedError', 'MongoCursorInUseError', 'MongoInvalidArgumentError'];

interface DriverError extends Error {
  readonly code?: number;
  readonly errorLabels?: readonly string[];
}

/** Every error of the server ends the transaction, because MongoDB has no savepoints. */
export function kindOf(error: unknown): ErrorKind {
  const { name, code = 0, errorLabels } = Object(error) as DriverError;
  if (errorLabels === undefined || UNSENT.includes(name)) return 'other';
  // A commit that has timed out may carry the code of a lock, and may yet take effect.
  if (errorLabels.includes('UnknownTransactionCommitResult')) return 'over';
  if (CONFLICTS.includes(code)) return 'conflict';
  if (errorLabels.includes('TransientTransactionError')) return 'unfit';
  return BAD_DATA.includes(code) ? 'failed' : 'over';
}

/** True if the transaction has certainly had no effect, and may succeed if it runs again. */
export function isTransient(error: unknown): boolean {
  return ['conflict', 'unfit'].includes(kindOf(error));
}
