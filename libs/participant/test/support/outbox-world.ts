/**
 * Simulates two instances of a service that publish events from one outbox, in virtual time and by random numbers from one seed. Instances
 * stop and die, the database and the broker fail, and the broker forgets which events it has. Then everything heals.
 */
import { SimProcess, SimRandom, Timeline } from '../../../../test/sim/simulator/kernel/index.js';
import { defaultEventRelayOptions, EventRelay, type EventRelayParts } from '../../src/features/outbox/event-relay.js';
import type { OutboxEvent, PublishedEvent } from '../../src/features/outbox/event-rows.js';
import type { Delivery } from '../../src/features/outbox/message.js';

interface Row {
  readonly event: Omit<OutboxEvent, 'isBehind'>;
  state: 'waiting' | 'sent' | 'failed' | 'behind';
}

/** Virtual time with faults, and then without. */
const TROUBLE_MS = 60_000;
const HEALED_MS = 120_000;
const EVENTS = 60;
/** How long an instance waits for the acknowledgement of an event. */
const ACKNOWLEDGE_MS = 5_000;
/** Clocks of instances drift by up to 100 ppm. */
const CLOCK_TOLERANCE_MS = 5;

export class OutboxWorld {
  /** What is wrong, in sentences. */
  readonly violations: string[] = [];
  private readonly timeline = new Timeline();
  private readonly random: SimRandom;
  private readonly rows: Row[] = [];
  private readonly lease = { holder: '', untilMs: 0 };
  /** Ids in the order of the stream. */
  private readonly stream: string[] = [];
  /** Ids of events that the broker recognizes as repeats. */
  private remembered = new Set<string>();
  /** Ids of events that the broker does not accept before everything heals. */
  private readonly refused = new Set<string>();
  private instances = 0;
  private isHealed = false;

  /** With `unexplained`, errors do not tell an outage from a rejection, as with a plain `publish` function, and batches are small. */
  constructor(
    seed: number,
    private readonly errors: 'explained' | 'unexplained' = 'explained',
  ) {
    this.random = new SimRandom(seed);
  }

  async run(): Promise<void> {
    this.startInstance();
    this.startInstance();
    for (let at = 0; at < EVENTS; at += 1) this.timeline.after(this.random.between(0, TROUBLE_MS), () => this.append());
    this.recur(8_000, () => this.remembered.clear());
    await this.timeline.run(TROUBLE_MS);
    this.isHealed = true;
    if (this.errors === 'unexplained') await this.judgeIsolation();
    this.refused.clear();
    // The operator republishes what has failed, now and once more for events that were in flight.
    for (const delayMs of [0, HEALED_MS / 2]) this.timeline.after(delayMs, () => this.republish());
    await this.timeline.run(HEALED_MS);
    this.judge();
  }

  /** While the broker still refuses some events, they must be visible as failed, and hold up only their own keys. */
  private async judgeIsolation(): Promise<void> {
    await this.timeline.run(HEALED_MS);
    this.append(null, 0);
    await this.timeline.run(HEALED_MS);
    for (const { event, state } of this.rows) if (state === 'waiting') this.violations.push(`${event.id} is still waiting`);
  }

  /** Every event must be in the stream, and those of one key in order. */
  private judge(): void {
    const first = new Map<string, number>();
    for (const [place, id] of this.stream.entries()) if (!first.has(id)) first.set(id, place);
    const last = new Map<string, { readonly id: string; readonly place: number }>();
    for (const { event, state } of this.rows) {
      const place = first.get(event.id);
      if (place === undefined) this.violations.push(`${event.id} is ${state} and not in the stream`);
      if (place === undefined || event.key === null) continue;
      const before = last.get(event.key);
      if (before !== undefined && before.place > place) this.violations.push(`${event.id} came before ${before.id} of the same key`);
      last.set(event.key, { id: event.id, place });
    }
  }

  private append(key = this.random.pick([null, 'a', 'a', 'b']), refusalChance = 0.08): void {
    const seq = this.rows.length + 1;
    const id = `e${seq}`;
    if (this.random.chance(refusalChance)) this.refused.add(id);
    const event = { seq, id, key, topic: 'order.placed', payload: '{}', trace: null, createdAtMs: this.timeline.nowMs, attempts: 0 };
    this.rows.push({ event, state: 'waiting' });
  }

  private republish(): void {
    for (const row of this.rows) if (row.state === 'failed') row.state = 'waiting';
  }

  private startInstance(): void {
    this.instances += 1;
    const holder = `instance-${this.instances}`;
    const clock = new SimProcess(this.timeline, holder, this.random);
    const relay = new EventRelay(
      {
        ...{ holder, clock, rows: this.rowsFor(clock, holder) },
        publish: (event) => this.publish(clock, event),
        log: {
          sent: () => undefined,
          held: () => undefined,
          waiting: () => undefined,
          recovered: () => undefined,
          failed: () => undefined,
        },
      },
      { ...defaultEventRelayOptions, ...(this.errors === 'unexplained' && { maxOutstanding: 4 }) },
    );
    relay.start();
    this.recur(15_000, () => {
      clock.stop();
      this.timeline.after(this.random.between(100, 3 * defaultEventRelayOptions.leaseMs), () => clock.resume());
    });
    this.timeline.after(this.random.between(0, 2 * TROUBLE_MS), () => {
      if (this.isHealed || clock.isGone) return;
      clock.kill();
      this.startInstance();
    });
  }

  /** Repeats `strike` until everything heals. */
  private recur(meanMs: number, strike: () => void): void {
    this.timeline.after(this.random.between(0.1, 1.9) * meanMs, () => {
      if (this.isHealed) return;
      strike();
      this.recur(meanMs, strike);
    });
  }

  /** The database. It can fail before or after the effect of a statement. */
  private rowsFor(process: SimProcess, holder: string): EventRelayParts['rows'] {
    const { rows, lease, timeline } = this;
    const ask = <T>(work: () => T) => this.ask(process, work);
    const hasFailed = (key: string | null) => key !== null && rows.some(({ event, state }) => event.key === key && state === 'failed');
    const isBehind = ({ key, seq }: Row['event']) =>
      key !== null && rows.some(({ event, state }) => event.key === key && event.seq < seq && (state === 'failed' || state === 'behind'));
    return {
      takeLease: (_, leaseMs) =>
        ask(() => {
          const isFree = lease.holder === holder || lease.untilMs < timeline.nowMs;
          if (isFree) Object.assign(lease, { holder, untilMs: timeline.nowMs + leaseMs });
          return isFree;
        }),
      releaseLease: () => ask(() => undefined),
      read: (limit, except = [], exceptKeys = []) =>
        ask(() => {
          const waiting = rows
            .filter(({ event, state }) => state === 'waiting' && except.every(({ seq }) => seq !== event.seq))
            .filter(({ event }) => !exceptKeys.includes(event.key ?? ''))
            .slice(0, limit);
          return waiting.map(({ event }) => ({ ...event, isBehind: isBehind(event) }));
        }),
      readAhead: (afterSeq, limit) =>
        ask(() => {
          const unsent = rows.filter(({ state }) => state !== 'sent');
          const heads = unsent.filter((row) => row.event.key === null || unsent.find(({ event }) => event.key === row.event.key) === row);
          const ahead = heads.filter(({ event, state }) => state === 'waiting' && event.seq > afterSeq);
          return ahead.slice(0, limit).map(({ event }) => ({ ...event, isBehind: false }));
        }),
      storeOutcomes: (published) => ask(() => this.settle(published)),
      offerAgain: () => ask(() => undefined),
      unblockKeys: () =>
        ask(() => {
          for (const row of rows) if (row.state === 'behind' && !hasFailed(row.event.key)) row.state = 'waiting';
        }),
    };
  }

  private settle(published: readonly PublishedEvent[]): void {
    for (const { event, delivery } of published) {
      const row = this.rows[event.seq - 1];
      const hasEnded = delivery.kind === 'sent' || delivery.kind === 'failed' || delivery.kind === 'behind';
      if (row?.state === 'waiting' && hasEnded) row.state = delivery.kind;
      if (row?.state === 'waiting' && delivery.kind === 'held') row.state = 'failed';
    }
  }

  /** Of 100 statements 2 fail before their effect, and 2 after it. */
  private ask<T>(process: SimProcess, work: () => T): Promise<T> {
    const fate = this.isHealed ? 1 : this.random.fraction();
    return new Promise((resolve, reject) => {
      this.timeline.after(this.random.between(0, 20), () => {
        const result = fate < 0.02 ? null : { value: work() };
        this.timeline.after(this.random.between(0, 20), () =>
          process.deliver(() => (result === null || fate < 0.04 ? reject(new Error('the database is away')) : resolve(result.value))),
        );
      });
    });
  }

  /** The broker. Of 100 events 10 are lost, and of 10 the answer. The others arrive, whatever becomes of their sender. */
  private publish(process: SimProcess, { id }: OutboxEvent): Promise<Delivery> {
    const { lease, timeline, random } = this;
    if (lease.holder !== process.name || lease.untilMs + CLOCK_TOLERANCE_MS < timeline.nowMs)
      this.violations.push(`${process.name} publishes ${id} without the lease`);
    const fate = this.isHealed ? 1 : random.fraction();
    return new Promise((resolve) => {
      const told = (delivery: Delivery): Delivery =>
        this.errors === 'explained' || delivery.kind === 'sent' ? delivery : { ...delivery, kind: 'busy' };
      const answer = (afterMs: number, delivery: Delivery) => timeline.after(afterMs, () => process.deliver(() => resolve(told(delivery))));
      if (fate < 0.1) answer(ACKNOWLEDGE_MS, { kind: 'away', problem: 'the event was lost' });
      else
        timeline.after(random.between(1, 200), () => {
          if (this.refused.has(id)) return answer(1, { kind: 'failed', problem: 'too large' });
          if (!this.remembered.has(id)) this.stream.push(id);
          this.remembered.add(id);
          return fate < 0.2
            ? answer(ACKNOWLEDGE_MS, { kind: 'away', problem: 'no answer' })
            : answer(random.between(1, 50), { kind: 'sent' });
        });
    });
  }
}
