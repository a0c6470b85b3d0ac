/** One participant's database on MongoDB, once its connection is open and its server has been checked. */
import { type LocalTransactionLimits, oversightOf } from '../../core/local/index.js';
import type { OutboxStoreOptions } from '../../features/outbox/index.js';
import { Conflicts } from './conflicts.js';
import { guardDocuments } from './documents.js';
import { type ClientSession, type Db, kindOf, type MongooseConnection } from './driver.js';
import { clientOf, inDriver, isConnected } from './internals.js';
import { joinOperations, watchOwnWrites } from './joining.js';
import { appendedBy, MongoAppender } from './outbox-appender.js';
import { OutboxCollections } from './outbox-collections.js';
import { MongoEvents } from './outbox-events.js';
import { MongoMessages } from './outbox-messages.js';
import { MongoRecords, type MongoRunner } from './records.js';
import { requireReplicaSet } from './server.js';
import { MongoSession } from './session.js';
import { MongoTransaction, opened } from './transaction.js';

const NOT_KILLED =
  'the server has refused to end a transaction whose commit failed, so its documents may stay locked until ' +
  'transactionLifetimeLimitSeconds has passed (docs/guides/mongodb.md#limits).';

export interface MongoParts {
  readonly source: MongooseConnection | Db;
  readonly transactions: MongoRunner;
  readonly limits: LocalTransactionLimits;
  /** The participant's name, followed by its former ones. */
  readonly names: readonly string[];
}

export class Mongo {
  readonly kindOf = kindOf;
  readonly appendedBy = appendedBy;
  readonly ownWrites = watchOwnWrites();
  readonly conflicts: Conflicts;
  readonly records: MongoRecords;
  readonly outbox: OutboxCollections;
  private hasWarned = false;

  /** Mongoose replaces its client if the application connects again. */
  private readonly db = (): Db => {
    const { source } = this.parts;
    const db = 'asPromise' in source ? source.db : source;
    if (db === undefined) throw new Error('Call mongoose.connect() before the participant starts.');
    return db;
  };

  private constructor(private readonly parts: MongoParts) {
    this.conflicts = new Conflicts(parts.limits.lockWaitMs);
    this.records = new MongoRecords(this.db, parts.transactions, parts.names);
    this.outbox = new OutboxCollections(this.db);
  }

  /** Throws if the server is unsuitable. */
  static async open(parts: MongoParts): Promise<Mongo> {
    const { source, transactions } = parts;
    if ('asPromise' in source) await source.asPromise();
    const mongo = new Mongo(parts);
    await inDriver(() => requireReplicaSet(mongo.db()));
    joinOperations(mongo.db());
    if ('asPromise' in source) guardDocuments(source.base.Model);
    opened.engines.add(transactions.dialect);
    return mongo;
  }

  get isOpen(): boolean {
    return isConnected(clientOf(this.db()));
  }

  /** Sends nothing, because the driver starts a transaction with its first operation. */
  begin(): MongoTransaction {
    const session = new MongoSession(clientOf(this.db()), (error) => this.warnOfRefusedKill(error));
    return new MongoTransaction(session, this.parts.transactions.dialect, this.parts.limits);
  }

  follow<T>(tx: ClientSession, work: () => Promise<T>): Promise<T> {
    return opened.transactions.get(tx)!.follow(work);
  }

  openOutbox(options: OutboxStoreOptions) {
    const { outbox } = this;
    return {
      appender: new MongoAppender(outbox),
      events: new MongoEvents(outbox, options.now),
      messages: new MongoMessages(outbox, options),
    };
  }

  private warnOfRefusedKill({ message }: Error): void {
    if (!this.hasWarned) oversightOf(this.parts.transactions.dialect).warn(NOT_KILLED, { name: 'MongoDB' }, message);
    this.hasWarned = true;
  }
}
