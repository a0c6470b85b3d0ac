/**
 * Two services publish events through a broker that reorders, repeats, delays and drops them, by random numbers from one seed. Each service
 * has two instances, as has the consumer, and all of them are killed at random statements. The databases are real.
 */
import type { DataSource } from 'typeorm';
import { SimRandom } from '../../../../test/sim/simulator/kernel/index.js';
import { defaultEventRelayOptions } from '../../src/features/outbox/event-relay.js';
import {
  EventLinks,
  EventRejectedError,
  EventRelay,
  EventRows,
  FunctionPublisher,
  type OutgoingEvent,
} from '../../src/features/outbox/index.js';
import { clock } from '../../src/service/outbox-service.js';
import type { OutcomesService } from '../../src/service/outcomes-service.js';
import { consumersOn, expireLease, type Handle, onMessage, outboxOn, Process } from './event-instances.js';

const EVENTS = 60;
const TOPICS = ['order.placed', 'order.paid'];
const KEYS = ['a', 'b', 'c'];
/** Too long for `receive`, so that every retry continues from the table. */
const RETRY_MS = 15_000;
const FAST_RELAY = { maxOutstanding: 4, lookEveryMs: 20, firstBackoffMs: 1, largestBackoffMs: 5, offerEveryMs: 20, unblockEveryMs: 20 };
const MAX_STEPS = 20_000;
const nothing = () => undefined;

interface Committed {
  /** `service:topic:id`. */
  readonly id: string;
  /** `service key`. */
  readonly chain: string;
  /** The event's place among those of its service and key, from 0. */
  readonly place: number;
}

interface Instance<Service> {
  readonly process: Process;
  readonly service: Service;
}

export class OrderWorld {
  /** What is wrong, in sentences. */
  readonly violations: string[] = [];
  readonly lines: string[] = [];
  readonly seen = { kills: 0, losses: 0, held: 0 };
  private readonly random: SimRandom;
  private readonly committed: Committed[] = [];
  /** The events of which the broker drops every copy. */
  private readonly lost = new Set<string>();
  private readonly queue: string[] = [];
  private readonly deliveries = new Set<Promise<void>>();
  private readonly stopping: Promise<void>[] = [];
  private readonly relays = new Map<string, Instance<EventRelay>[]>();
  private readonly consumers: Instance<OutcomesService>[] = [];
  private nowMs = 1_800_000_000_000;
  private instances = 0;
  private hasFaults = true;

  /** `outboxes` has the database of each publishing service. */
  constructor(
    seed: number,
    private readonly inbox: DataSource,
    private readonly outboxes: Readonly<Record<string, DataSource>>,
    private readonly order?: 'report',
  ) {
    this.random = new SimRandom(seed);
  }

  async run(): Promise<void> {
    try {
      for (const at of [0, 1]) this.consumers[at] = await this.startConsumer();
      for (const service of Object.keys(this.outboxes)) this.relays.set(service, [this.startRelay(service), this.startRelay(service)]);
      while (this.committed.length < EVENTS) await this.append().then(() => this.step());
      await this.drain();
      await this.judge();
      this.lost.clear();
      for (const service of Object.keys(this.outboxes)) await this.outboxOf(service).messages.republishEvents(0);
      await this.drain();
      await this.judge();
    } finally {
      const relays = [...this.relays.values()].flat();
      await Promise.all([...relays.map(({ service }) => service.stop(0)), ...this.consumers.map(({ service }) => service.stop())]);
      await Promise.all(this.stopping);
    }
  }

  /** Both services and both topics use the same ids and keys. Some transactions roll back. */
  private async append(): Promise<void> {
    const [service, topic, key] = [this.random.pick(Object.keys(this.outboxes)), this.random.pick(TOPICS), this.random.pick(KEYS)];
    const chain = `${service} ${key}`;
    const place = this.committed.filter((one) => one.chain === chain).length;
    const id = `e${this.committed.filter((one) => one.id.startsWith(`${service}:${topic}:`)).length}`;
    const event = { id: `${service}:${topic}:${id}`, chain, place };
    const end = this.random.chance(0.1) ? 'rollback' : 'commit';
    if (end === 'commit' && this.random.chance(0.05)) this.lost.add(event.id);
    const { outbox, transactions } = this.outboxOf(service);
    await transactions.unit(async (manager) => ({ end, value: await outbox.publish(manager, topic, { place }, { id, key }) }));
    if (end === 'commit') this.committed.push(event);
  }

  /** Replaces the killed instances, and delivers some of the broker's messages, whatever their age. */
  private async step(): Promise<void> {
    this.nowMs += 10;
    for (const [at, { process, service }] of this.consumers.entries()) {
      if (!process.isKilled) continue;
      this.bury(service.stop());
      this.consumers[at] = await this.startConsumer();
    }
    for (const [name, relays] of this.relays)
      for (const [at, { process, service }] of relays.entries()) {
        if (!process.isKilled) continue;
        this.bury(service.stop(0));
        // The other instance may believe that it still has the lease, and must then be unable to link.
        await expireLease(this.outboxes[name]!);
        relays[at] = this.startRelay(name);
      }
    while (this.queue.length > 0 && this.random.chance(0.55)) this.deliver();
    await new Promise((resolve) => setTimeout(resolve, 1));
  }

  private deliver(): void {
    const [body = ''] = this.queue.splice(Math.floor(this.random.fraction() * this.queue.length), 1);
    const { process, service } = this.random.pick(this.consumers);
    const giveBack = () => void this.queue.push(body);
    const delivery = service.receiver
      .receive(body)
      .then(() => (process.isKilled ? giveBack() : undefined), giveBack)
      .finally(() => this.deliveries.delete(delivery));
    this.deliveries.add(delivery);
  }

  private async publish({ messageId, body }: OutgoingEvent): Promise<void> {
    const fate = this.hasFaults ? this.random.fraction() : 1;
    if (fate < 0.05) throw new Error('the broker is away');
    if (fate < 0.08) throw new EventRejectedError('not permitted yet', { retry: 'later' });
    if (!this.lost.has(messageId.replaceAll('/', ':'))) this.queue.push(...(this.random.chance(0.15) ? [body, body] : [body]));
    if (fate < 0.13) throw new Error('the acknowledgement was lost');
  }

  private readonly handle: Handle = async ({ service, key, payload }, { tx }) => {
    const chain = `${service} ${key}`;
    const earlier = await tx.query<unknown[]>('SELECT 1 FROM effect WHERE gid = ?', [chain]);
    const values = [chain, String((payload as Pick<Committed, 'place'>).place), String(earlier.length)];
    await tx.query('INSERT INTO effect (gid, branch, op) VALUES (?, ?, ?)', values);
    if (this.hasFaults && this.random.chance(0.1)) throw new Error('a dependency is away');
  };

  /** Continues until the outboxes and the broker are empty. Then the faults end, and time passes until nothing is due. */
  private async drain(): Promise<void> {
    for (let steps = 0; !(await this.isEmpty()); steps += 1) {
      if (steps === MAX_STEPS) throw new Error('the events do not reach the consumer');
      await this.step();
    }
    this.hasFaults = false;
    for (const { process } of [...this.consumers, ...[...this.relays.values()].flat()])
      if (!process.isKilled) process.fuse = Number.POSITIVE_INFINITY;
    await this.step();
    // Releases that began before the faults ended may still fail in the first round.
    for (let round = 0; round < 2; round += 1) {
      this.nowMs += RETRY_MS;
      await Promise.all(this.consumers.map(({ service }) => service.held.sweep()));
    }
  }

  private async isEmpty(): Promise<boolean> {
    if (this.queue.length > 0 || this.deliveries.size > 0) return false;
    for (const outbox of Object.values(this.outboxes))
      if ((await outbox.query<unknown[]>('SELECT 1 FROM outbox_message WHERE state <> 1 LIMIT 1')).length > 0) return false;
    return this.queue.length === 0;
  }

  /** The effects of each key must be exactly its events before the first loss, in order, and every later event must be listed as held. */
  private async judge(): Promise<void> {
    const effects = await this.inbox.query<Record<'gid' | 'branch' | 'op', string>[]>('SELECT gid, branch, op FROM effect');
    const { letters } = await this.consumers[0]!.service.deadLetters.list('waiting', undefined, { consumer: '', id: '' }, 2 * EVENTS);
    for (const { gid, branch, op } of effects) if (branch !== op) this.violations.push(`event ${branch} of ${gid} was effect ${op}`);
    for (const { id, chain, place } of this.committed) {
      const isStopped = this.committed.some((other) => other.chain === chain && other.place <= place && this.lost.has(other.id));
      const times = effects.filter(({ gid, branch }) => gid === chain && Number(branch) === place).length;
      if (times !== (isStopped ? 0 : 1)) this.violations.push(`${id} took effect ${times} times`);
      const isListed = letters.some((letter) => letter.id === id && letter.awaits !== undefined);
      if (isListed !== (isStopped && !this.lost.has(id))) this.violations.push(`${id} is ${isListed ? 'still' : 'not'} listed as held`);
    }
    if (this.lost.size === 0 && letters.length > 0) this.violations.push(`${letters.length} dead letters are left`);
    this.seen.losses += this.lost.size;
    this.seen.held += letters.length;
  }

  private async startConsumer(): Promise<Instance<OutcomesService>> {
    const process = new Process(this.inbox);
    const retry = { attempts: 50, initialIntervalMs: RETRY_MS, multiplier: 1 };
    const service = consumersOn(process, { retry, now: () => this.nowMs }, this.lines);
    await service.start(TOPICS.map((topic) => onMessage(topic, this.handle, { order: this.order })));
    if (this.hasFaults) process.fuse = Math.ceil(this.random.between(20, 250));
    return { process, service };
  }

  private startRelay(name: string): Instance<EventRelay> {
    const process = new Process(this.outboxes[name]!);
    const { transactions } = process.storage;
    const now = () => this.nowMs;
    const send = (event: OutgoingEvent) => (process.isKilled ? Promise.reject(new Error('killed')) : this.publish(event));
    const publisher = new FunctionPublisher(send, { service: name, source: undefined }, clock, 60_000);
    this.instances += 1;
    const service = new EventRelay(
      {
        holder: `instance-${this.instances}`,
        rows: new EventRows(transactions, now),
        links: new EventLinks(transactions, now),
        publish: (event) => publisher.publish(event),
        clock,
        log: { sent: nothing, held: nothing, waiting: nothing, recovered: nothing, failed: nothing },
      },
      { ...defaultEventRelayOptions, ...FAST_RELAY },
    );
    if (this.hasFaults) process.fuse = Math.ceil(this.random.between(10, 200));
    service.start();
    return { process, service };
  }

  /** An outbox that only appends, because the world runs the relays itself, with short intervals. */
  private outboxOf(name: string) {
    const process = new Process(this.outboxes[name]!);
    const { outbox, messages } = outboxOn(process, { ordered: true, publish: async () => undefined }, { name, now: () => this.nowMs }, []);
    return { outbox, messages, transactions: process.storage.transactions };
  }

  private bury(stopping: Promise<void>): void {
    this.seen.kills += 1;
    this.stopping.push(stopping);
  }
}
