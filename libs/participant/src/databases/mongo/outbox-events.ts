/** The operations with which `EventRelay` reads the waiting events, stores their outcomes, and holds its lease. See `EventRows`. */
import { chainsOf } from '@assent/runtime/tasks';
import {
  ABANDONED_MS,
  type Claim,
  type Claimant,
  type EventStore,
  type MessageState,
  type OutboxEvent,
  type PublishedEvent,
} from '../../features/outbox/index.js';
import { DURABLE } from './driver.js';
import { BLOCKING, idOf, MAX_PROBLEM_LENGTH, type OutboxCollections, own, type Row, UPSERTED } from './outbox-collections.js';

const UNSENT: readonly MessageState[] = ['waiting', ...BLOCKING];
/** Limits the events that `readAhead` examines, because it runs in every round of an outage. */
const AHEAD_EVENTS = 100_000;
const MAX_UNBLOCKED_KEYS = 100;

export class MongoEvents implements EventStore {
  constructor(
    private readonly collections: OutboxCollections,
    private readonly now: () => number,
  ) {}

  /** Records which service publishes from these collections, like `claimOutbox`. */
  async claim({ names }: Claimant, nowMs: number): Promise<Claim> {
    const { relay } = this.collections;
    const mine = { identity: names[0]!, names, untilMs: nowMs + ABANDONED_MS };
    const stored = (await own(() => relay.findOneAndUpdate({ _id: 'publisher' }, { $setOnInsert: mine }, { ...UPSERTED, ...DURABLE })))!;
    const isOwn = stored.names.some((name) => names.includes(name));
    if (!isOwn && stored.untilMs >= nowMs) return { kind: 'refused', identity: mine.identity, other: stored.identity };
    const claim = isOwn ? { ...mine, identity: stored.identity, names: [...new Set([...stored.names, ...names])] } : mine;
    await own(() => relay.updateOne({ _id: 'publisher' }, { $set: claim }, DURABLE));
    return { kind: 'own', identity: claim.identity };
  }

  /** Creates the lease if it is missing, because tests empty all collections. */
  async takeLease(holder: string, leaseMs: number): Promise<boolean> {
    const after = (delayMs: number) => ({ $add: ['$$NOW', delayMs] });
    // A lease that expires more than twice its duration from now was written while the clock was ahead, so it counts as free.
    const isFree = { $or: [{ $eq: ['$holder', holder] }, { $lt: ['$until', '$$NOW'] }, { $gt: ['$until', after(2 * leaseMs)] }] };
    const take = [{ $replaceWith: { $cond: [isFree, { _id: 'events', holder, until: after(leaseMs) }, '$$ROOT'] } }];
    const lease = await own(() => this.collections.relay.findOneAndUpdate({ _id: 'events' }, take, { ...UPSERTED, ...DURABLE }));
    return lease?.holder === holder;
  }

  async releaseLease(holder: string): Promise<void> {
    await own(() => this.collections.relay.updateOne({ _id: 'events', holder }, { $set: { until: new Date(0) } }, DURABLE));
  }

  async lastPublished(): ReturnType<EventStore['lastPublished']> {
    const [row] = await this.collections.read({ state: 'sent' }, 1, { sort: { seq: -1 } });
    return row === undefined ? null : { brokerSeq: row.brokerSeq ?? 0, createdAtMs: row.createdAtMs };
  }

  async read(limit: number, except: readonly OutboxEvent[] = [], exceptKeys: readonly string[] = []): Promise<readonly OutboxEvent[]> {
    const filter = { state: 'waiting', seq: { $nin: except.map(({ seq }) => seq) }, key: { $nin: exceptKeys } };
    const rows = await this.collections.read(filter, limit);
    const keys = rows.flatMap(({ key }) => key ?? []);
    const blocked = keys.length === 0 ? undefined : await this.firstSeqs({ key: { $in: keys }, state: { $in: BLOCKING } });
    return rows.map((row) => ({ ...eventOf(row), isBehind: row.key !== null && (blocked?.get(row.key) ?? row.seq) < row.seq }));
  }

  /** Finds the first unsent event of each key, and keeps those that are waiting after `afterSeq`. */
  async readAhead(afterSeq: number, limit: number): Promise<readonly OutboxEvent[]> {
    const firsts = await this.collections.aggregate<Pick<Row, 'seq'>>(
      { $match: { state: { $in: UNSENT }, seq: { $lte: afterSeq + AHEAD_EVENTS } } },
      { $sort: { seq: 1 } },
      { $group: { _id: { $ifNull: ['$key', '$seq'] }, seq: { $first: '$seq' }, state: { $first: '$state' } } },
      { $match: { state: 'waiting', seq: { $gt: afterSeq } } },
      { $sort: { seq: 1 } },
      { $limit: limit },
    );
    return (await this.collections.read({ state: 'waiting', seq: { $in: firsts.map(({ seq }) => seq) } }, limit)).map(eventOf);
  }

  async storeOutcomes(published: readonly PublishedEvent[]): Promise<void> {
    const changes = chainsOf(published, ({ delivery }) => JSON.stringify(delivery)).flatMap((alike) => {
      const update = updateFor(alike[0]!.delivery, this.now());
      const filter = { _id: { $in: alike.map(({ event }) => idOf(event)) }, state: 'waiting' };
      return update === null ? [] : [{ updateMany: { filter, update } }];
    });
    if (changes.length > 0) await own(() => this.collections.messages.bulkWrite(changes, DURABLE));
  }

  async offerAgain(): Promise<void> {
    await this.collections.change({ state: 'failed', endedAtMs: null }, { state: 'waiting' });
  }

  async unblockKeys(): Promise<void> {
    const free = await this.collections.aggregate<{ readonly _id: string }>(
      { $match: { state: { $in: BLOCKING } } },
      { $group: { _id: '$key', states: { $addToSet: '$state' } } },
      { $match: { states: { $ne: 'failed' } } },
      { $limit: MAX_UNBLOCKED_KEYS },
    );
    if (free.length > 0) await this.collections.change({ key: { $in: free.map(({ _id }) => _id) }, state: 'behind' }, { state: 'waiting' });
  }

  private async firstSeqs(filter: object): Promise<ReadonlyMap<string, number>> {
    type Group = { readonly _id: string; readonly seq: number };
    const groups = await this.collections.aggregate<Group>({ $match: filter }, { $group: { _id: '$key', seq: { $min: '$seq' } } });
    return new Map(groups.map(({ _id, seq }) => [_id, seq]));
  }
}

function eventOf({ seq, topic, id, key, payload, trace, createdAtMs, attempts, brokerSeq = 0 }: Row): OutboxEvent {
  return { seq, topic, id, key, payload, trace, createdAtMs, attempts, isBehind: false, ...(brokerSeq > 0 && { brokerSeq }) };
}

function updateFor(delivery: PublishedEvent['delivery'], nowMs: number): object | null {
  if (delivery.kind === 'sent') return { $set: { state: 'sent', brokerSeq: delivery.brokerSeq ?? 0, problem: null, endedAtMs: nowMs } };
  if (delivery.kind === 'behind') return { $set: { state: 'behind' } };
  const problem = delivery.problem.slice(0, MAX_PROBLEM_LENGTH);
  if (delivery.kind === 'failed' || delivery.kind === 'held')
    return { $set: { state: 'failed', problem, endedAtMs: delivery.kind === 'held' ? null : nowMs }, $inc: { attempts: 1 } };
  return delivery.kind === 'busy' ? { $set: { problem } } : null;
}
