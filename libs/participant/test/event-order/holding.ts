/** How a consumer reports, holds and releases events, and what an operator can do about a held one. */
import { Registry } from 'prom-client';
import { until } from '../../../../test/support/until.js';
import type { OpenDatabase } from '../support/data-sources.js';
import { EventStage, keyOf, MINUTE_MS, PAID, PLACED, REPORTING } from '../support/event-stage.js';

const BOTH = { [PLACED]: {}, [PAID]: {} };

export function describeReporting(open: OpenDatabase): void {
  describe('a consumer that reports', () => {
    const stage = new EventStage(open);

    it('handles overtaken events, counts each, and warns once a minute', async () => {
      const { receive, letters, metrics } = await stage.consumer({}, REPORTING);
      const registry = new Registry();
      metrics.registerIn(registry);
      const [e1, e2, e3, e4, e5] = stage.events();
      await receive(e3, e3, e2, e1);
      expect(stage.lines).toEqual([
        expect.stringContaining('e3 was handled out of order: it follows order:order.placed:e2, which has not'),
      ]);
      stage.nowMs += MINUTE_MS;
      await receive(e5, e4);
      expect([stage.handled, stage.lines.length, await letters()]).toEqual([['e3', 'e2', 'e1', 'e5', 'e4'], 2, []]);
      expect(await registry.metrics()).toContain('outcome="out_of_order"} 3');
    });

    it('warns when an event passes a dead letter, but not when it passes another topic', async () => {
      const { receive } = await stage.consumer({}, { ...REPORTING, [PAID]: { order: 'report' } });
      const [placed, paid, next] = [stage.event(), stage.event({ topic: PAID }), stage.event()];
      stage.failOn('e1');
      await receive(paid, placed, next);
      expect(stage.logged('out of order')).toEqual([expect.stringMatching(/e3 was .*e1, which is a dead letter of placed/)]);
    });

    it('handles an event whose check fails', async () => {
      const { receive, letters } = await stage.consumer({}, REPORTING);
      const [, e2] = stage.events();
      await stage.dataSource.query('ALTER TABLE outcome_newest RENAME TO away');
      await receive(e2).finally(() => stage.dataSource.query('ALTER TABLE away RENAME TO outcome_newest'));
      expect([stage.handled, await letters()]).toEqual([['e2'], []]);
    });

    it('warns at the start if its attempts do not fit into receive', async () => {
      const retry = { attempts: 3, initialIntervalMs: 5_000, multiplier: 1 };
      await stage.consumer({ retry }, REPORTING);
      await stage.consumer({ retry: { ...retry, attempts: 4 } });
      expect(stage.lines).toEqual([]);
      await stage.consumer({ retry: { ...retry, attempts: 4 } }, REPORTING);
      expect(stage.lines).toEqual([expect.stringMatching(/^warn: placed: the retries do not fit/)]);
    });
  });
}

export function describeHolding(open: OpenDatabase): void {
  describe('a consumer that holds', () => {
    const stage = new EventStage(open);

    it('releases overtaken events in order without a sweep, and deletes their letters', async () => {
      const { receive, letters } = await stage.consumer();
      const [e1, e2, e3] = stage.events();
      await receive(e3, e2, e3, stage.event({ key: 'other' }), stage.event({ service: 'billing' }));
      expect([stage.handled, await letters()]).toMatchObject([
        ['e6', 'e7'],
        [
          { ...keyOf(e2), awaits: keyOf(e1), attempts: 0 },
          { ...keyOf(e3), awaits: keyOf(e2) },
        ],
      ]);
      await receive(e1);
      await until('the letters are gone', async () => (await stage.dataSource.query<unknown[]>('SELECT 1 FROM dead_letter')).length === 0);
      expect([stage.handled, stage.lines]).toEqual([['e6', 'e7', 'e1', 'e2', 'e3'], []]);
    });

    it('keeps the order across its holding topics, although their events have the same id', async () => {
      const { receive, pass } = await stage.consumer({}, { ...BOTH, 'order.noted': { order: 'report' } });
      const topics: string[] = [];
      stage.handle = ({ topic }) => topics.push(topic);
      const [placed, , , paid] = [PLACED, 'order.noted', 'order.unknown', PAID].map((topic) => stage.event({ topic, id: 'o1' }));
      await receive(paid, stage.event({ topic: PLACED, id: 'o1', service: 'billing' }));
      await pass();
      await receive(placed);
      await pass();
      expect(topics).toEqual([PLACED, PLACED, PAID]);
    });

    it('shows a lasting gap in the log and the metric, and never ends it by time', async () => {
      const { receive, pass, metrics, deadLetters } = await stage.consumer();
      const registry = new Registry();
      metrics.registerIn(registry);
      const [, e2, e3] = stage.events();
      const arrivedAtMs = stage.nowMs;
      await receive(e2, e3);
      await pass(MINUTE_MS - 1);
      expect([await deadLetters.counts(), stage.lines]).toEqual([[], []]);
      for (const ms of [1, 1, 1_000_000 * MINUTE_MS]) await pass(ms);
      expect(await deadLetters.counts()).toEqual([{ consumer: 'placed', failed: 0, held: 2, oldestAtMs: arrivedAtMs }]);
      expect([stage.handled, stage.logged('error: placed: 2 events have been held').length]).toEqual([[], 2]);
      expect(await registry.metrics()).toMatch(/outcome="held"\} 2\n[\s\S]*assent_consumer_dead_letters\{.*\} 2\n/);
    });

    it('gives a failing event all its attempts, and heals in order', async () => {
      const { receive, pass, letters, deadLetters } = await stage.consumer({ retry: { attempts: 3, initialIntervalMs: 15_000 } });
      const [e1, e2] = stage.events();
      const attempts: number[] = [];
      stage.handle = (_event, { attempt }) => attempts.push(attempt) < 3 && Promise.reject(new Error('away'));
      await receive(e1, e2, e1);
      expect(await letters()).toMatchObject([{ cause: 'Error: away', attempts: 1, dueAtMs: stage.nowMs + 15_000 }, { awaits: keyOf(e1) }]);
      for (const ms of [14_999, 1, 44_999]) await pass(ms);
      expect([attempts, await deadLetters.counts()]).toEqual([[1, 2], []]);
      await pass(1);
      expect([stage.handled, attempts, await letters()]).toEqual([['e1', 'e2'], [1, 2, 3, 1], []]);
    });

    it('holds the successors of a dead letter until it is replayed or discarded', async () => {
      const { receive, pass, letters, deadLetters } = await stage.consumer();
      const [e1, e2, e3] = stage.events();
      stage.failOn('e1', 'e2');
      await receive(e1, e2, e3);
      for (const refusal of [deadLetters.replay(keyOf(e2)), deadLetters.skip(keyOf(e2), 'why'), deadLetters.discard(keyOf(e2), 'why')])
        expect(await refusal).toMatchObject({ kind: 'refused', code: 'held', detail: expect.stringContaining(keyOf(e1).id) as string });
      expect(await deadLetters.skip(keyOf(e1), 'why')).toMatchObject({ code: 'not_held' });
      stage.failOn('e2');
      expect(await deadLetters.replayAll(undefined)).toEqual({ replayed: 1, failed: 0, more: false });
      await until('the released event has failed', async () => (await deadLetters.find(keyOf(e2)))?.attempts === 1);
      await pass();
      expect((await letters()).map(({ awaits, dueAtMs }) => [awaits, dueAtMs])).toEqual([
        [undefined, undefined],
        [keyOf(e2), undefined],
      ]);
      await deadLetters.discard(keyOf(e2), 'invalid');
      await until('the key continues', () => stage.handled.length === 2);
      expect(stage.handled).toEqual(['e1', 'e3']);
    });

    it('continues after a skip, and does not run the skipped events late', async () => {
      const { receive, pass, letters, deadLetters } = await stage.consumer();
      const [e1, e2, e3, e4] = stage.events();
      await receive(e3, e4);
      expect(await deadLetters.skip(keyOf(e3), 'lost in a restore')).toEqual({ kind: 'skipped', skipped: [keyOf(e2)] });
      await pass();
      await receive(e2, e1);
      expect([stage.handled, stage.logged('e2 is skipped: lost in a restore').length]).toEqual([['e3', 'e4'], 1]);
      const late = { cause: expect.stringContaining('after it had been skipped') as string };
      expect([await letters(), await deadLetters.counts()]).toMatchObject([[late, late], [{ failed: 2, held: 0 }]]);
      expect([await deadLetters.replay(keyOf(e1)), await deadLetters.skip(keyOf(e1), 'why')]).toMatchObject([
        { kind: 'handled' },
        { code: 'not_waiting' },
      ]);
    });

    it('skips what a discarded event awaits', async () => {
      const { receive, pass, letters, deadLetters } = await stage.consumer();
      const [e1, e2, e3] = stage.events();
      await receive(e2, e3);
      expect(await deadLetters.discard(keyOf(e2), 'obsolete')).toEqual({ kind: 'discarded' });
      await pass();
      await receive(e1, e2);
      expect([stage.handled, await letters()]).toMatchObject([['e3'], [keyOf(e1)]]);
    });

    it('refuses a skip that would pass a held event, so that two losses are skipped in order', async () => {
      const { receive, letters, deadLetters } = await stage.consumer();
      const [, e2, , e4] = stage.events({ key: '100%_"\\!' });
      await receive(e2, e4);
      const refusal = await deadLetters.skip(keyOf(e4), 'lost');
      expect(refusal).toMatchObject({ code: 'held', detail: expect.stringContaining(keyOf(e2).id) as string });
      for (const event of [e2, e4]) await deadLetters.skip(keyOf(event), 'lost');
      expect([stage.handled, await letters()]).toEqual([['e2', 'e4'], []]);
    });

    it('refuses to skip or discard past a failed event, which then gets its next attempt', async () => {
      const { receive, pass, deadLetters } = await stage.consumer({ retry: { initialIntervalMs: 15_000 } });
      const [e1, , e3] = stage.events();
      stage.failOn('e1');
      await receive(e1, e3);
      stage.failOn();
      const refusal = { code: 'held', detail: expect.stringContaining(keyOf(e1).id) as string };
      expect(await deadLetters.skip(keyOf(e3), 'lost')).toMatchObject(refusal);
      expect(await deadLetters.discard(keyOf(e3), 'lost')).toMatchObject(refusal);
      expect(await deadLetters.skipBefore('placed', new Date(stage.nowMs))).toMatchObject(refusal);
      await pass(15_000);
      await deadLetters.skip(keyOf(e3), 'lost');
      expect(stage.handled).toEqual(['e1', 'e3']);
    });

    it('finds the events that an instance which does not hold has freed, over several pages and within its concurrency', async () => {
      const holder = await stage.consumer({}, { [PLACED]: { concurrency: 2 } });
      const pairs = Array.from({ length: 205 }, (_, key) => [stage.event({ key: `k${key}` }), stage.event({ key: `k${key}` })]);
      await holder.receive(...pairs.map(([, second]) => second));
      await holder.pass();
      await (await stage.consumer({}, REPORTING)).receive(...pairs.map(([first]) => first));
      const running = { now: 0, most: 0 };
      stage.handle = async (_event, { tx }) => {
        running.now += 1;
        running.most = Math.max(running.most, running.now);
        await tx.query('SELECT 1');
        running.now -= 1;
      };
      await holder.pass();
      expect([stage.handled.length, await holder.letters(), running.most <= 2]).toEqual([410, [], true]);
    }, 120_000);

    it('treats held events as ordinary dead letters when their handler no longer holds', async () => {
      const holder = await stage.consumer({}, BOTH);
      const [, e2] = stage.events();
      await holder.receive(e2, stage.event({ topic: PAID }));
      await stage.stopAll();
      const { pass, letters, deadLetters } = await stage.consumer({}, { ...BOTH, [PLACED]: { order: 'report' } });
      await pass();
      expect([stage.handled, (await letters()).map(({ awaits }) => awaits)]).toEqual([['e6'], [undefined]]);
      expect(await deadLetters.counts()).toMatchObject([{ failed: 1, held: 0 }]);
      expect(await deadLetters.replayAll('placed')).toMatchObject({ replayed: 1 });
    });

    it('gives an event back while its order cannot be checked, and then holds its successor instead of giving that back too', async () => {
      const { receive, pass } = await stage.consumer();
      const [e1, e2] = stage.events();
      await stage.dataSource.query('ALTER TABLE outcome_newest RENAME TO away');
      const failing = receive(e1).finally(() => stage.dataSource.query('ALTER TABLE away RENAME TO outcome_newest'));
      await expect(failing).rejects.toThrow('its order cannot be checked');
      await receive(e2, e1);
      await pass();
      expect(stage.handled).toEqual(['e1', 'e2']);
    });
  });
}
