/** The collections `outbox_message`, `outbox_used_id` and `outbox_relay`, and the operations that the parts of the outbox share. */
import { withinMs } from '../../core/local/index.js';
import type { MessageState, StoredMessage } from '../../features/outbox/index.js';
import { type Collection, type Db, DURABLE, SNAPSHOT } from './driver.js';
import { inDriver } from './internals.js';

export interface Row extends StoredMessage {
  readonly trace: string | null;
  readonly brokerSeq?: number;
}

/** Each document of `outbox_relay` has some of these. `seq` is the counter, `publisher` the claim, and `events` the lease. */
interface RelayRow {
  readonly last: number;
  readonly identity: string;
  readonly names: readonly string[];
  readonly untilMs: number;
  readonly holder: string;
}

/** A connection that a firewall has dropped would otherwise block the relay for 15 minutes. */
const ANSWER_MS = 30_000;

export const UPSERTED = { upsert: true, returnDocument: 'after', includeResultMetadata: false };
export const WAITING = { state: 'waiting', problem: null, endedAtMs: null };
export const BLOCKING: readonly MessageState[] = ['failed', 'behind'];
export const MAX_PROBLEM_LENGTH = 1_024;

/** No topic contains a space. */
export const idOf = ({ topic, id }: Pick<Row, 'topic' | 'id'>) => `${topic} ${id}`;

/** Sends an operation outside any transaction. */
export const own = <T>(send: () => Promise<T>) => withinMs(ANSWER_MS, inDriver(send));

export class OutboxCollections {
  constructor(readonly db: () => Db) {}

  get messages(): Collection<Row> {
    return this.db().collection('outbox_message');
  }

  get usedIds(): Collection<{ readonly _id: string; readonly usedAtMs: number }> {
    return this.db().collection('outbox_used_id');
  }

  get relay(): Collection<RelayRow> {
    return this.db().collection('outbox_relay');
  }

  async create(): Promise<void> {
    await this.messages.createIndex({ state: 1, seq: 1 });
    await this.messages.createIndex({ key: 1, state: 1, seq: 1 });
    await this.messages.createIndex({ state: 1, endedAtMs: 1 });
    await this.usedIds.createIndex({ usedAtMs: 1 });
  }

  /** Reads what a majority has, so that no event is published that a fail-over could take back. The default order is that of `seq`. */
  read(filter: object, limit: number, options: object = {}): Promise<Row[]> {
    return own(() => this.messages.find(filter, { ...SNAPSHOT, sort: { seq: 1 }, limit, ...options }).toArray());
  }

  aggregate<Result>(...pipeline: object[]): Promise<Result[]> {
    return own(() => this.messages.aggregate<Result>(pipeline, SNAPSHOT).toArray());
  }

  /** Returns the number of messages that have matched. */
  async change(filter: object, values: object): Promise<number> {
    return (await own(() => this.messages.updateMany(filter, { $set: values }, DURABLE))).matchedCount;
  }
}
