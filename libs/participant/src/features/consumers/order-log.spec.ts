/** Which messages about the order of events are suppressed, and what the consumers' metrics show. */
import { Registry } from 'prom-client';
import { aLetter, anEvent, NOW_MS } from '../../../test/support/consumed-events.js';
import { logInto } from '../../../test/support/event-instances.js';
import { withPromClient } from '../../core/metrics.js';
import { DeliveryMetrics, OutcomeMetrics } from './metrics.js';
import { OrderLog } from './order-log.js';

describe('the log of the consumers', () => {
  const event = anEvent(1);
  let lines: string[];
  let nowMs: number;
  let log: OrderLog;
  beforeEach(() => {
    lines = [];
    nowMs = 0;
    log = new OrderLog(logInto(lines), () => nowMs);
  });

  it.each([
    ['out of order', () => log.outOfOrder('placed', event, 'why')],
    ['was handled, although', () => log.forgotten('placed', event, 'why')],
    ['was restored', () => log.restored('placed', event)],
    ['continues without', () => log.joined('placed', event)],
    ['have been held', () => log.lasting('placed', 1)],
    ['cannot be released', () => log.notReleased('why')],
  ])('says "%s" once a minute', (text, report) => {
    for (nowMs of [0, 59_999]) report();
    expect(lines).toEqual([expect.stringContaining(text)]);
    nowMs = 60_000;
    report();
    expect(lines).toHaveLength(2);
  });

  it('names each of at most 1,000 publishers without links once', () => {
    for (let n = 0; n <= 2_002; n += 1) log.unlinked('placed', anEvent(1, { service: `s${Math.floor(n / 2)}` }));
    expect(lines).toHaveLength(1_000);
  });

  it('tells a reused id from a redelivery by the time of the event', () => {
    log.droppedFor(aLetter(event, { body: 'text' }), event);
    log.droppedFor(aLetter(event), { ...event, atMs: NOW_MS + 30_000 });
    expect(lines).toEqual([]);
    log.droppedFor(aLetter(event), { ...event, atMs: NOW_MS + 30_001 });
    expect(lines).toEqual([expect.stringContaining('has used the id again')]);
  });
});

describe('the metrics of the consumers', () => {
  async function registered(purgeLagMs?: () => Promise<number>) {
    const registry = new Registry();
    const deliveries = await withPromClient(new DeliveryMetrics('shop'));
    deliveries.begin('early');
    const reads = {
      purgeLagMs,
      lagsMs: async () => new Map([['early', 1_500]]),
      waitingLetters: () => Promise.reject(new Error('no database')),
    };
    new OutcomeMetrics({ service: 'shop', deliveries, ...reads }).registerIn(registry);
    deliveries.begin('late');
    return { registry, deliveries };
  }

  it.each(['early', 'late'])('begin at zero for a consumer that starts %s', async (consumer) => {
    const text = await (await registered()).registry.metrics();
    const labels = `service="shop",consumer="${consumer}"`;
    expect(text).toContain(`events_total{${labels},outcome="held"} 0\n`);
    expect(text).toContain(`redeliveries_total{${labels}} 0\n`);
    expect(text).toContain(`delay_seconds_count{${labels}} 0\n`);
    expect(text).not.toMatch(/^\w+(purge_lag|dead_letters)/m);
  });

  it('show times in seconds, and keep them when a consumer begins again', async () => {
    const { registry, deliveries } = await registered(async () => 2_000);
    deliveries.handledAfter('early', 500);
    deliveries.begin('early');
    const text = await registry.metrics();
    expect(text).toContain('delay_seconds_sum{service="shop",consumer="early"} 0.5\n');
    expect(text).toContain('lag_seconds{service="shop",consumer="early"} 1.5\n');
    expect(text).toContain('purge_lag_seconds{service="shop",what="inbox"} 2\n');
  });
});
