/** Events that would take effect late or twice, and the programs whose events only look like that. */
import type { ServiceEvent } from '../../src/features/outbox/index.js';
import type { OpenDatabase } from '../support/data-sources.js';
import { DAY_MS, EventStage, keyOf, MINUTE_MS, PAID, PLACED, REPORTING } from '../support/event-stage.js';

const BOTH = { [PLACED]: {}, [PAID]: {} };
const causeWith = (text: string) => ({ cause: expect.stringContaining(text) as string });

export function describeLateEvents(open: OpenDatabase): void {
  describe('a late event', () => {
    const stage = new EventStage(open);

    /** `e1` has failed, `e2` and `e3` are held, and `e4` has passed them, because its publisher had forgotten the key. */
    async function passedAfterAMonth(topic = PLACED) {
      const consumer = await stage.consumer({}, BOTH);
      stage.failOn('e1');
      await consumer.receive(stage.event(), stage.event(), stage.event());
      await consumer.purgeAfter(32 * DAY_MS);
      stage.failOn();
      await consumer.receive(stage.event({ topic, after: [] }));
      return consumer;
    }

    /** Stores copies of the only letter, which sort before it. */
    async function copyLetter(consumer: string, count: number): Promise<void> {
      const digits = `(${Array.from({ length: 10 }, (_, n) => `SELECT ${n} AS n`).join(' UNION ALL ')})`;
      await stage.dataSource.query(`INSERT INTO dead_letter (consumer, id, subject, body, attempts, cause, state, note, failed_at)
        SELECT '${consumer}', a.n * 100 + b.n * 10 + c.n, subject, body, attempts, cause, state, note, failed_at
        FROM dead_letter, ${digits} a, ${digits} b, ${digits} c WHERE a.n * 100 + b.n * 10 + c.n < ${count}`);
    }

    it('is left out of a bulk replay after a skip, and a single replay logs it', async () => {
      const { receive, deadLetters } = await stage.consumer();
      const [e1, e2, e3] = stage.events();
      stage.failOn('e6');
      await receive(e1, e3, stage.event({ key: 'other' }));
      await deadLetters.skip(keyOf(e3), 'lost');
      await receive(e2);
      stage.failOn();
      expect(await deadLetters.replayAll(undefined)).toEqual({ replayed: 1, failed: 0, late: 1, more: false });
      expect(stage.handled).toEqual(['e1', 'e3', 'e6']);
      await deadLetters.replay(keyOf(e2));
      expect(stage.logged('error')).toEqual([expect.stringContaining('e2 was replayed, although it arrived after it had been skipped')]);
    });

    it.each([PLACED, PAID])('is recognized months after an event of %s has passed it, and keeps its first cause', async (topic) => {
      const { purgeAfter, letters, deadLetters } = await passedAfterAMonth(topic);
      await purgeAfter(100 * DAY_MS);
      expect(await deadLetters.replayAll(undefined)).toMatchObject({ replayed: 0, late: 1 });
      expect((await letters())[0]?.cause).toBe('a later event of its key has taken effect before it; besides: Error: closed');
    });

    it('is discarded in bulk together with the late ones behind it, but not with an ordinary failure', async () => {
      const { receive, letters, deadLetters } = await passedAfterAMonth();
      const other = stage.event({ key: 'other' });
      stage.failOn(other.id);
      await receive(other);
      stage.failOn();
      expect(await deadLetters.discardLate(undefined, 'obsolete')).toEqual({ discarded: 3, more: false });
      expect([stage.handled, await letters()]).toMatchObject([['e4'], [keyOf(other)]]);
    });

    it('runs on request, together with the late ones behind it', async () => {
      const { deadLetters } = await passedAfterAMonth();
      expect(await deadLetters.replayAll('placed', { late: 'replay' })).toEqual({ replayed: 3, failed: 0, more: false });
      expect([stage.handled, stage.logged('was replayed, although').length]).toEqual([['e4', 'e1', 'e2', 'e3'], 3]);
    });

    it('does not arise from a bulk replay of two failures that no link connects', async () => {
      const { receive, pass, deadLetters } = await stage.consumer();
      stage.failOn('e1', 'e6');
      await receive(...stage.events());
      await pass(45 * DAY_MS);
      await receive(stage.event({ after: [] }));
      stage.failOn();
      await deadLetters.replayAll(undefined);
      expect(stage.handled).toEqual(['e1', 'e2', 'e3', 'e4', 'e5', 'e6']);
    });

    it('has no second effect after a reset of the offsets, even if a replay has failed in between', async () => {
      const { receive, purgeAfter, deadLetters } = await stage.consumer();
      const events = [stage.event(), stage.event({ key: null })];
      await receive(...events);
      await purgeAfter(35 * DAY_MS);
      await receive(...events);
      stage.failOn('e1');
      await deadLetters.replay(keyOf(events[0]!));
      stage.failOn();
      expect(await deadLetters.replayAll(undefined)).toMatchObject({ replayed: 0, late: 2 });
      expect(await deadLetters.discardLate('placed', 'reset')).toMatchObject({ discarded: 2 });
      expect(stage.handled).toEqual(['e1', 'e2']);
    });

    it('has no second effect if an instance without the handler has stored a copy', async () => {
      const [older, newer] = [await stage.consumer({}, {}), await stage.consumer()];
      const event = stage.event();
      for (const { receive } of [older, newer]) await receive(event);
      await newer.purgeAfter(35 * DAY_MS);
      expect(await newer.deadLetters.replayAll(undefined)).toMatchObject({ replayed: 0, late: 1 });
    });

    it('runs in order on request, for a consumer that was down for 35 days', async () => {
      const { receive, pass, deadLetters } = await stage.consumer();
      const events = stage.events();
      await pass(35 * DAY_MS);
      for (const event of [...events.toReversed(), stage.event()]) await pass(1).then(() => receive(event));
      expect(await deadLetters.replayAll(undefined, { late: 'replay' })).toEqual({ replayed: 5, failed: 0, more: false });
      expect(stage.handled).toEqual(['e1', 'e2', 'e3', 'e4', 'e5', 'e6']);
    });

    it('does not stand in the way of a later skip', async () => {
      const { receive, deadLetters } = await stage.consumer();
      const [e1, e2, , e4] = stage.events();
      await receive(e2);
      await deadLetters.skip(keyOf(e2), 'lost');
      await receive(e1, e4);
      expect(await deadLetters.skip(keyOf(e4), 'lost')).toMatchObject({ kind: 'skipped' });
    });

    it('is not a repaired failure behind 1,000 letters without a handler', async () => {
      const { receive, deadLetters } = await stage.consumer();
      stage.failOn('e1');
      await receive(stage.event());
      await copyLetter('gone', 1_000);
      stage.failOn();
      expect(await deadLetters.replayAll(undefined)).toEqual({ replayed: 1, failed: 1_000, more: false });
    });

    it('is not a repaired failure behind 1,000 that fail again, which the second call reaches', async () => {
      const { receive, deadLetters } = await stage.consumer({}, REPORTING);
      stage.failOn('e1', 'e2');
      await receive(stage.event());
      await copyLetter('placed', 999);
      await receive(stage.event({ key: 'other' }));
      stage.failOn('e1');
      stage.nowMs += 1;
      expect(await deadLetters.replayAll(undefined)).toEqual({ replayed: 0, failed: 1_000, more: true });
      stage.failOn();
      await deadLetters.replayAll(undefined);
      expect(stage.handled).toEqual(['e2', 'e1']);
    });
  });
}

export function describeLastEvents(open: OpenDatabase): void {
  describe("a key's last event", () => {
    const stage = new EventStage(open);
    const skewed = (...minutes: number[]) => minutes.map((ahead) => stage.event({ atMs: stage.nowMs + ahead * MINUTE_MS }));

    it.each([
      ['an earlier event', (e1: ServiceEvent) => [e1]],
      ['no event', () => []],
    ])('reveals a restored publisher that names %s, whose events go on while those that it has lost are late', async (_name, after) => {
      const { receive, letters } = await stage.consumer();
      const [e1, e2, e3, e4] = stage.events();
      await receive(e1, e2, e3);
      stage.nowMs += DAY_MS;
      await receive({ ...e2, id: 'n2', atMs: stage.nowMs, after: after(e1) }, e4);
      expect(stage.logged('error')).toEqual([expect.stringMatching(/n2 does not follow .* order was restored/)]);
      expect([stage.handled, await letters()]).toMatchObject([['e1', 'e2', 'e3', 'n2'], [causeWith('a later event')]]);
    });

    it('does not object to clocks that differ by ten minutes, even if only every other instance records it', async () => {
      const instances = [await stage.consumer(), await stage.consumer({}, REPORTING)];
      for (const [at, event] of skewed(10, 0, 0, 10, 10, 0, 10, 0).entries()) await instances[at < 4 ? at % 2 : 0]!.receive(event);
      expect([stage.handled.length, stage.lines]).toEqual([8, []]);
    });

    it('does not object to such clocks after a skip', async () => {
      const { receive, deadLetters } = await stage.consumer();
      const [e1, , e3] = skewed(10, 0, 0);
      await receive(e1, e3);
      await deadLetters.skip(keyOf(e3!), 'lost');
      expect(stage.handled).toEqual(['e1', 'e3']);
    });

    it('does not object to a lower number that commits later, even if its predecessor is skipped', async () => {
      const { receive, deadLetters } = await stage.consumer();
      const [e1, e2, e3, , e5] = [2, 1, 3, 5, 4].map((seq) => stage.event({ seq, atMs: stage.nowMs + seq * MINUTE_MS }));
      await receive(e1, e2, e3, e5);
      expect(stage.lines).toEqual([]);
      await deadLetters.skip(keyOf(e5!), 'lost');
      expect(stage.handled).toEqual(['e1', 'e2', 'e3', 'e5']);
    });

    it("does not keep a new handler from reading its topic's history", async () => {
      const older = await stage.consumer();
      const paid = stage.event({ topic: PAID });
      stage.nowMs += DAY_MS;
      await older.receive(stage.event());
      await (await stage.consumer({}, BOTH)).receive(paid);
      expect([stage.handled, stage.lines]).toEqual([['e2', 'e1'], []]);
    });

    it('is purged with the inbox', async () => {
      const { receive, purgeAfter } = await stage.consumer();
      const rows = async () => (await stage.dataSource.query<unknown[]>('SELECT 1 FROM outcome_newest WHERE version > 0')).length;
      await receive(...stage.events(), 'a foreign message');
      expect(await rows()).toBe(1);
      await purgeAfter(31 * DAY_MS);
      expect(await rows()).toBe(0);
    });
  });
}
