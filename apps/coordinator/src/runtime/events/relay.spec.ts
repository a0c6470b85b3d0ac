/** The relay with an outbox in memory and a scripted broker. */
import type { EventRow, RefusedEvent } from '@assent/engine';
import { PublishError } from '@assent/nats';
import { VirtualClock } from '../../../../../libs/engine/test/virtual-clock.js';
import { MemoryDatabase, MemoryOutbox } from '../../../../../test/sim/simulator/stores/index.js';
import { defaultRelayOptions, type EventPublisher, Relay, type RelayReport } from './index.js';

const SELF = '11';
const OTHER = '12';
const BEGUN_AT_MS = 1_764_000_000_000;

/** Records events as `gid:version`, and acknowledges at once unless a test holds it. */
class ScriptedBroker implements EventPublisher {
  readonly kept: string[] = [];
  isUnavailable = false;
  /** Transactions whose events are refused. */
  readonly refuses = new Set<string>();
  code: PublishError['code'] = 'refused';
  isHolding = false;
  inFlight = 0;
  maxInFlight = 0;
  private held: (() => void)[] = [];

  async publish({ gid, version }: EventRow): Promise<void> {
    if (this.isUnavailable) throw new PublishError('away', 'the broker is unavailable');
    if (this.refuses.has(gid)) throw new PublishError(this.code, 'it is too large');
    this.inFlight += 1;
    this.maxInFlight = Math.max(this.maxInFlight, this.inFlight);
    if (this.isHolding) await new Promise<void>((resolve) => this.held.push(resolve));
    this.inFlight -= 1;
    this.kept.push(`${gid}:${version}`);
  }

  release(): void {
    this.isHolding = false;
    for (const go of this.held.splice(0)) go();
  }
}

class RecordingReport implements RelayReport {
  readonly told: string[] = [];
  rows = -1;
  aside = -1;
  published(): void {
    this.told.push('published');
  }
  waiting(rows: number): void {
    this.rows = rows;
  }
  adopted(rows: number): void {
    this.told.push(`adopted ${rows}`);
  }
  failing(): void {
    this.told.push('failing');
  }
  refused({ gid, version, cause }: RefusedEvent): void {
    this.told.push(`refused ${gid}:${version}, ${cause}`);
  }
  refusedRows(rows: number): void {
    this.aside = rows;
  }
  recovered(): void {
    this.told.push('recovered');
  }
}

function aScene(incarnation: () => string | null = () => SELF) {
  const clock = new VirtualClock();
  const database = new MemoryDatabase(() => BEGUN_AT_MS);
  database.enter({ incarnation: SELF, name: 'self' });
  database.enter({ incarnation: OTHER, name: 'other' });
  const outbox = new MemoryOutbox(database);
  const broker = new ScriptedBroker();
  const report = new RecordingReport();
  const parts = { outbox, publisher: broker, clock, report, wallClockMs: () => BEGUN_AT_MS + clock.monotonicMs(), incarnation };
  const relay = new Relay(parts, defaultRelayOptions);
  const add = (gid: string, version = 1, by = SELF) => {
    const row = { gid, version, name: 'checkout', status: 'active' as const, body: '{}', atMs: BEGUN_AT_MS + version };
    database.events.set(`${gid}:${version}`, { ...row, incarnation: by });
  };
  return { clock, database, outbox, broker, report, relay, add };
}

describe('the relay', () => {
  it('publishes the events of the outbox, and deletes them once they are acknowledged', async () => {
    const { clock, database, broker, relay, add } = aScene();
    add('a');
    broker.isHolding = true;
    relay.start();
    await clock.until('it is in flight', () => broker.inFlight === 1);
    expect([...database.events.keys()]).toEqual(['a:1']);
    broker.release();
    await clock.until('it is gone', () => database.events.size === 0);
    expect(broker.kept).toEqual(['a:1']);
  });

  it('is woken by the flush that wrote an event', async () => {
    const { clock, database, relay, add } = aScene();
    relay.start();
    await clock.until('it has looked in vain', () => clock.monotonicMs() >= 0, 10);
    add('a');
    const before = clock.monotonicMs();
    relay.eventsStored();
    await clock.until('published', () => database.events.size === 0);
    expect(clock.monotonicMs() - before).toBeLessThan(defaultRelayOptions.lookEveryMs / 2);
  });

  it('publishes the events of a transaction in order, and those of different transactions in parallel', async () => {
    const { clock, broker, relay, add } = aScene();
    for (const [gid, version] of [
      ['a', 2],
      ['b', 1],
      ['a', 1],
      ['a', 3],
    ] as const)
      add(gid, version);
    broker.isHolding = true;
    relay.start();
    await clock.until('both transactions are in flight', () => broker.inFlight === 2);
    broker.release();
    await clock.until('all are published', () => broker.kept.length === 4);
    expect(broker.kept.filter((id) => id.startsWith('a'))).toEqual(['a:1', 'a:2', 'a:3']);
  });

  it('has at most 256 events in flight', async () => {
    const { clock, broker, relay, add } = aScene();
    for (let place = 0; place < 600; place += 1) add(`t-${place}`);
    broker.isHolding = true;
    relay.start();
    await clock.until('as many as may be', () => broker.inFlight === 256);
    broker.release();
    await clock.until('all', () => broker.kept.length === 600);
    expect(broker.maxInFlight).toBe(256);
  });

  it('keeps all events while the broker is unavailable, reports this once, and continues when it recovers', async () => {
    const { clock, database, broker, report, relay, add } = aScene();
    broker.isUnavailable = true;
    add('a');
    add('b');
    relay.start();
    await clock.until('it has tried for a while', () => clock.monotonicMs() > 20_000, 60_000);
    expect([database.events.size, report.rows]).toEqual([2, 2]);
    broker.isUnavailable = false;
    await clock.until('published', () => database.events.size === 0, 10_000);
    expect(report.told.filter((line) => line !== 'published')).toEqual(['failing', 'recovered']);
    expect(report.rows).toBe(0);
  });

  it('retries at once when the broker reconnects', async () => {
    const { clock, database, broker, relay, add } = aScene();
    broker.isUnavailable = true;
    add('a');
    relay.start();
    await clock.until('it has tried for a while', () => clock.monotonicMs() > 30_000, 60_000);
    broker.isUnavailable = false;
    const before = clock.monotonicMs();
    relay.retry();
    await clock.until('published', () => database.events.size === 0);
    expect(clock.monotonicMs() - before).toBeLessThan(100);
  });

  it('publishes the events of dead nodes, but not of live ones', async () => {
    const { clock, database, broker, report, relay, add } = aScene();
    add('left', 1, OTHER);
    relay.start();
    await clock.until('time passes', () => clock.monotonicMs() > 12_000, 60_000);
    expect(broker.kept).toEqual([]);
    database.leave(OTHER);
    await clock.until('published', () => broker.kept.includes('left:1'), 10_000);
    expect(report.told).toContain('adopted 1');
  });

  it('publishes the remaining events at its end, although its node writes no more', async () => {
    let incarnation: string | null = SELF;
    const { clock, database, broker, relay, add } = aScene(() => incarnation);
    relay.start();
    await clock.until('it has begun', () => clock.monotonicMs() >= 0, 10);
    incarnation = null;
    add('last');
    await clock.settled(relay.stop(1_000));
    expect([broker.kept, database.events.size]).toEqual([['last:1'], 0]);
  });

  it('ends in time if the broker is unavailable', async () => {
    const { clock, database, broker, relay, add } = aScene();
    broker.isUnavailable = true;
    add('a');
    relay.start();
    await clock.until('it has failed', () => clock.monotonicMs() > 10_000, 60_000);
    const before = clock.monotonicMs();
    await clock.settled(relay.stop(500));
    expect(clock.monotonicMs() - before).toBeLessThanOrEqual(500);
    expect(database.events.size).toBe(1);
  });

  describe('events that the broker rejects permanently', () => {
    /** More refused events than one read returns, all older than the others. */
    function aSceneFullOfRefusals() {
      const scene = aScene();
      for (let place = 0; place < 300; place += 1) {
        scene.broker.refuses.add(`bad-${place}`);
        scene.add(`bad-${place}`);
      }
      for (let place = 0; place < 10; place += 1) scene.add(`good-${place}`, 2);
      return scene;
    }

    it.each(['refused', 'forbidden'] as const)('wait aside, %s and reported once each, while the others are published', async (code) => {
      const { clock, database, broker, report, relay } = aSceneFullOfRefusals();
      broker.code = code;
      relay.start();
      await clock.until('the others are published', () => broker.kept.length === 10, 1_000);
      await clock.until('it has offered them again, in vain', () => clock.monotonicMs() > 300_000, 400_000);
      const told = report.told.filter((line) => line.startsWith('refused'));
      expect(told).toHaveLength(300);
      expect(new Set(told).size).toBe(300);
      expect(told).toContain('refused bad-0:1, it is too large');
      expect(report.told).not.toContain('failing');
      expect([database.events.size, database.refused.size, report.aside, report.rows]).toEqual([0, 300, 300, 0]);
    });

    it('hold back later events of their transaction, until all are published in order', async () => {
      const { clock, database, broker, report, relay, add } = aScene();
      broker.refuses.add('bad');
      add('bad', 1);
      add('bad', 2);
      relay.start();
      await clock.until('both are aside', () => database.refused.size === 2);
      add('bad', 3);
      add('good', 1);
      relay.eventsStored();
      await clock.until('the later one is aside, too', () => database.refused.size === 3 && broker.kept.includes('good:1'));
      broker.refuses.clear();
      add('bad', 4);
      relay.eventsStored();
      await clock.until('everything is published', () => database.refused.size === 0 && database.events.size === 0, 200_000);
      expect(broker.kept.filter((id) => id.startsWith('bad'))).toEqual(['bad:1', 'bad:2', 'bad:3', 'bad:4']);
      await clock.until('it is seen', () => report.aside === 0, 10_000);
      expect(report.told.filter((line) => line.startsWith('refused'))).toEqual(['refused bad:1, it is too large']);
    });
  });
});
