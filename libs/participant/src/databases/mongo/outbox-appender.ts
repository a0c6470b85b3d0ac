/** Appends events to the outbox in a local transaction, and reports its commit. This outbox takes no starts and signals. */
import { USE_LENT_HANDLE } from '../../core/local/index.js';
import { type Appended, type Appender, type NewMessage, OutboxError } from '../../features/outbox/index.js';
import { needsSql } from '../../service/no-database.js';
import type { ClientSession } from './driver.js';
import { clientOf } from './internals.js';
import { checkOwnWrite } from './joining.js';
import { idOf, type OutboxCollections, UPSERTED, WAITING } from './outbox-collections.js';
import { opened } from './transaction.js';

export class MongoAppender implements Appender<ClientSession> {
  constructor(private readonly collections: OutboxCollections) {}

  async append(tx: ClientSession, messages: readonly NewMessage[]): Promise<boolean> {
    const request = messages.find(({ kind }) => kind !== 'event');
    if (request !== undefined)
      throw needsSql({ database: 'present' }, request.payload.startsWith('{"signal":') ? 'outbox.signal' : 'outbox.begin');
    const transaction = opened.transactions.get(tx);
    if (transaction?.client !== clientOf(this.collections.db())) throw new OutboxError('no_local_transaction', USE_LENT_HANDLE);
    const refusal = checkOwnWrite('outbox_message', transaction);
    if (refusal !== undefined) throw refusal;
    return transaction.operateForWork(
      () => this.insert(tx, messages),
      () => 'other',
    );
  }

  async markBegun(): Promise<void> {}

  /** The counter stays outside the transaction, as an auto-increment does, or all publishers would conflict. The commit makes it durable. */
  private async insert(session: ClientSession, messages: readonly NewMessage[]): Promise<boolean> {
    const named = messages.filter(({ isNamed }) => isNamed);
    if (named.length > 0 && !(await this.useIds(session, named))) return false;
    const step = { $inc: { last: messages.length } };
    const counter = await this.collections.relay.findOneAndUpdate({ _id: 'seq' }, step, { ...UPSERTED, writeConcern: { w: 1 } });
    const firstSeq = Number(counter!.last) - messages.length + 1;
    const rows = messages.map(({ isNamed: _, ...one }, at) => ({ _id: idOf(one), ...one, ...WAITING, seq: firstSeq + at, attempts: 0 }));
    await this.collections.messages.insertMany(rows, { session });
    return true;
  }

  /** Looks first, because a duplicate key would abort the transaction. A message may be kept for longer than its id. */
  private async useIds(session: ClientSession, named: readonly NewMessage[]): Promise<boolean> {
    const { usedIds, messages } = this.collections;
    const options = { session, readPreference: 'primary', limit: 1, projection: { _id: 1 } };
    for (const collection of [usedIds, messages]) {
      const found = await collection.find({ _id: { $in: named.map(idOf) } }, options).toArray();
      if (found.length > 0) return false;
    }
    const used = named.map((one) => ({ _id: idOf(one), usedAtMs: one.createdAtMs }));
    await usedIds.insertMany(used, { session });
    return true;
  }
}

/** The outbox asks for the record only after it has appended an event. */
export function appendedBy(tx: ClientSession, committed: (appended: Appended) => void): Appended {
  const appended: Appended = { gids: [], transactions: new Map(), hasEvents: false };
  opened.transactions.get(tx)?.afterCommit(() => committed(appended));
  return appended;
}
