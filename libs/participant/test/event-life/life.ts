/**
 * Months in the life of a publisher and its consumer, in virtual time and by random numbers from one seed. Each life uses only some
 * kinds of incident, so that one kind does not hide the others. The incidents do not depend on how the services react.
 */
import type { DataSource } from 'typeorm';
import { SimRandom } from '../../../../test/sim/simulator/kernel/index.js';
import type { ServiceEvent } from '../../src/features/outbox/index.js';
import { clearEventTables, type Handle } from '../support/event-instances.js';
import { DAY_MS, MINUTE_MS } from '../support/event-stage.js';
import { type Fact, Judge, type Knowledge } from './judge.js';
import { Operator } from './operator.js';
import { Consumer, Publisher, type Release } from './services.js';

export type Databases = Readonly<Record<'publisher' | 'consumer', DataSource>>;

export interface Biography {
  /** The life ends with the first step that has any. */
  readonly violations: readonly string[];
  readonly story: readonly string[];
}

type Incident = (random: SimRandom) => Promise<unknown>;

const STEPS = 36;
const KEYS = ['a', 'a', 'b'];
const TOPICS = Array.from({ length: 12 }, (_, at) => `order.t${at}`);
const READ_TOPICS = ['order.t0', 'order.t11', 'order.t5'];

export class Life {
  readonly publisher: Publisher;
  readonly consumer: Consumer;
  readonly judge: Judge;
  private readonly operator = new Operator(this);
  private readonly random: SimRandom;
  private readonly lines: string[] = [];
  private readonly story: string[] = [];
  /** What the broker has stored, and the part of it that it has not delivered yet. */
  private readonly stream: ServiceEvent[] = [];
  private readonly delayed: ServiceEvent[] = [];
  private readonly failing = new Set<string>();
  private readonly fates: readonly string[];
  private backup: { readonly atMs: number; readonly known: Knowledge };
  private nowMs = 1_800_000_000_000;

  /** Each new instance runs one of `releases`. */
  constructor(
    seed: number,
    private readonly databases: Databases,
    releases: readonly Release[],
  ) {
    this.random = new SimRandom(seed);
    const choice = this.random.fork('releases');
    const surroundings = { now: () => this.nowMs, lines: this.lines, release: () => choice.pick(releases) };
    this.publisher = new Publisher(databases.publisher, surroundings);
    this.consumer = new Consumer(databases.consumer, surroundings);
    this.judge = new Judge(surroundings.now, () => this.consumer.retentionMs);
    this.backup = { atMs: 0, known: this.judge.known };
    this.fates = [...Array<string>(6).fill('arrives'), ...['is lost', 'is delayed', 'fails'].filter(() => this.random.chance(0.7))];
  }

  async run(): Promise<Biography> {
    const { violations } = this.judge;
    let steps = 0;
    for (const [name, incident] of this.plan()) {
      this.story.push(`${new Date(this.nowMs).toISOString()} ${name}`);
      await incident(this.random.fork(`step ${steps}`)).catch((error: unknown) => violations.push(`threw: ${String(error)}`));
      await this.settle();
      this.judge.checkLetters(await this.consumer.letters());
      if (violations.length > 0) break;
      steps += 1;
      this.nowMs += this.random.pick([1_000, 2 * MINUTE_MS, 60 * MINUTE_MS]);
    }
    await this.consumer.stop();
    for (const database of Object.values(this.databases)) await clearEventTables(database);
    return { violations, story: this.story };
  }

  async deliver(events: readonly ServiceEvent[]): Promise<void> {
    for (const event of events.filter(({ topic }) => this.judge.startedAtMs.has(topic))) {
      this.story.push(`  ${event.id} is delivered`);
      const fact = this.judge.factOf(event);
      const isDuplicate = this.judge.known.arrived.has(fact);
      this.judge.known.arrived.add(fact);
      await this.consumer.service.receiver.receive(event);
      if (!isDuplicate) await this.settle();
    }
  }

  async settle(ms = 0): Promise<void> {
    this.nowMs += ms;
    await this.consumer.service.held.sweep();
    this.story.push(...this.lines.map((line) => `  ${line}`));
    this.judge.checkEffects(this.lines.splice(0));
  }

  private plan(): (readonly [string, Incident])[] {
    const repair: Incident = (random) => this.withRepairedHandler(() => this.operator.repair(random));
    const optional: Record<string, Incident> = {
      'a key runs through all topics': (random) => this.publish(random, TOPICS, ['a']),
      'days pass': (random) => this.age(random.pick([1, 3, 5]) * DAY_MS),
      'a month passes': (random) => this.age(random.pick([26, 27, 32, 45]) * DAY_MS),
      'delayed events arrive': () => this.deliver(this.delayed.splice(0).reverse()),
      'the offsets are reset': () => this.deliver(this.stream),
      'options change': (random) => this.changeOptions(random),
      'the publisher is renamed': () => this.rename(this.publisher),
      'the consumer is renamed': () => this.rename(this.consumer),
      'the consumer restarts': () => this.deploy(),
      'a handler joins': (random) => this.join(random),
      'backups are made': () => this.backUp(),
      'the publisher is restored': () => this.restorePublisher(),
      'the consumer is restored': () => this.restoreConsumer(),
      'the operator skips': (random) => this.operator.skipOne(random),
      'the operator replays all': () => this.withRepairedHandler(() => this.operator.replayAll()),
      'the operator repairs': repair,
    };
    const traffic: Incident = (random) => this.publish(random, [random.pick(READ_TOPICS), random.pick(READ_TOPICS)], KEYS);
    const usual = ['events are published', traffic] as const;
    const chosen = [usual, ...Object.entries(optional).filter(([name]) => this.random.chance(name.includes('pass') ? 0.8 : 0.45))];
    const middle = Array.from({ length: STEPS }, () => (this.random.chance(0.3) ? usual : this.random.pick(chosen)));
    const begin: Incident = async (random) => {
      if (random.chance(0.6)) await this.changeOptions(random);
      if (random.chance(0.3)) await traffic(random);
      for (let count = random.int(1, 3); count > 0; count -= 1) await this.join(random);
    };
    return [['the consumer is deployed', begin], ...middle, ['the operator repairs', repair]];
  }

  private readonly handle: Handle = (event) => {
    if (this.failing.has(event.id)) throw new Error('closed');
    this.story.push(`  ${event.id} takes effect`);
    this.judge.tookEffect(this.judge.factOf(event));
  };

  private async publish(random: SimRandom, topics: readonly string[], keys: readonly string[]): Promise<void> {
    const facts = topics.map((topic) => this.judge.published(random.pick(keys), topic));
    const sent = await this.publisher.publish(facts);
    for (const event of random.chance(0.3) ? sent.reverse() : sent) {
      const fate = random.pick(this.fates);
      if (READ_TOPICS.includes(event.topic)) this.story.push(`  ${event.id} (${event.key}, ${event.topic}, ${event.seq}) ${fate}`);
      if (fate === 'is lost') continue;
      this.stream.push(event);
      if (fate === 'fails') this.failing.add(event.id);
      if (fate === 'is delayed') this.delayed.push(event);
      else await this.deliver([event]);
    }
  }

  private async age(ms: number): Promise<void> {
    const { publisher, consumer, judge } = this;
    await this.settle(2 * MINUTE_MS);
    await this.settle(ms);
    const olderThan = (ageMs: number): Fact[] => judge.facts.filter(({ atMs }) => this.nowMs - atMs > ageMs);
    for (const fact of olderThan(publisher.options.eventRetentionMs)) fact.purged.add('payload');
    for (const fact of olderThan(publisher.options.keyRetentionMs)) fact.purged.add('key');
    for (const fact of olderThan((consumer.retentionMs * 29) / 30)) fact.purged.add('inbox');
    await publisher.run((service) => service.purge('whole'));
    await consumer.service.purge('whole');
  }

  private changeOptions(random: SimRandom): Promise<void> {
    const [event, key, inbox] = [random.pick([1, 7, 60]), random.pick([31, 400]), random.pick([10, 30, 90])];
    this.story.push(`  events stay for ${event} days, keys for ${key}, and the inbox for ${inbox}`);
    this.publisher.options = { eventRetentionMs: event * DAY_MS, keyRetentionMs: key * DAY_MS };
    this.consumer.retentionMs = inbox * DAY_MS;
    return this.deploy();
  }

  private async rename(service: Publisher | Consumer): Promise<void> {
    service.rename();
    await this.deploy();
    await this.publisher.publish([]);
    await this.backUp();
  }

  /** A new handler reads its topic's history, as on Kafka, or gets only new events, as on RabbitMQ. */
  private async join(random: SimRandom): Promise<void> {
    const topic = READ_TOPICS[this.judge.startedAtMs.size];
    if (topic === undefined) return;
    this.nowMs += 1;
    this.judge.startedAtMs.set(topic, this.nowMs);
    await this.deploy();
    if (random.chance(0.5)) await this.deliver(this.stream.filter((event) => event.topic === topic));
    await this.backUp();
  }

  private deploy(): Promise<void> {
    return this.consumer.deploy([...this.judge.startedAtMs.keys()], this.handle);
  }

  private async backUp(): Promise<void> {
    await this.settle();
    await this.publisher.backUp();
    await this.consumer.backUp();
    this.backup = { atMs: this.nowMs, known: copyOf(this.judge.known) };
  }

  private async restorePublisher(): Promise<void> {
    await this.publisher.restore();
    for (const fact of this.judge.facts) if (fact.atMs > this.backup.atMs) fact.undoneAtMs ??= this.nowMs;
    this.nowMs += 5 * MINUTE_MS;
  }

  private async restoreConsumer(): Promise<void> {
    await this.consumer.stop();
    await this.consumer.restore();
    this.judge.known = copyOf(this.backup.known);
    await this.deploy();
    await this.settle();
    await this.deliver(await this.publisher.run(({ messages }) => messages.republishEvents(this.backup.atMs)));
  }

  private withRepairedHandler(work: () => Promise<unknown>): Promise<unknown> {
    this.failing.clear();
    return work();
  }
}

function copyOf({ effects, arrived, givenUp }: Knowledge): Knowledge {
  return { effects: [...effects], arrived: new Set(arrived), givenUp: new Set(givenUp) };
}
