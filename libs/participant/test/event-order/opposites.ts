/** The programs for which a missing predecessor is normal, and which must therefore neither be blocked nor get a wrong result. */
import type { ServiceEvent } from '../../src/features/outbox/index.js';
import type { OpenDatabase } from '../support/data-sources.js';
import { DAY_MS, EventStage, keyOf, MINUTE_MS, PAID, PLACED, REPORTING } from '../support/event-stage.js';

const unlinked = ({ after: _after, ...event }: ServiceEvent) => event;

export function describeOpposites(open: OpenDatabase): void {
  describe('programs that expect gaps', () => {
    const stage = new EventStage(open);

    it('a consumer that joins mid-stream continues, with a warning, once its backlog has been quiet for a minute', async () => {
      const [e1, e2, e3] = stage.events();
      const other = stage.event({ key: 'other' });
      stage.nowMs += 1;
      const { receive, pass, letters, deadLetters } = await stage.consumer();
      await receive(e2, e3);
      await pass(50_000);
      await receive(other);
      await pass(MINUTE_MS - 1);
      expect([stage.handled, (await deadLetters.find(keyOf(e2)))?.dueAtMs]).toEqual([['e6'], stage.nowMs + 1]);
      await pass(1);
      expect([stage.handled, stage.logged(`continues without ${keyOf(e1).id}`).length]).toEqual([['e6', 'e2', 'e3'], 1]);
      await receive(e1);
      expect(await letters()).toMatchObject([keyOf(e1)]);
    });

    it('a consumer that reads the history of one topic more slowly gets all of it in order', async () => {
      const placed = ['a', 'b', 'c'].map((key) => stage.event({ key }));
      const paid = stage.event({ key: 'c', topic: PAID });
      stage.nowMs += 1;
      const { receive, pass } = await stage.consumer({}, { [PLACED]: {}, [PAID]: {} });
      await receive(paid);
      for (const event of placed) await pass(50_000).then(() => receive(event));
      await pass();
      expect([stage.handled, stage.logged('continues without')]).toEqual([['e1', 'e2', 'e3', 'e4'], []]);
    });

    it('a joining consumer that restarts gives the broker another minute, and later takes a new key at once', async () => {
      const [, e2] = stage.events();
      stage.event({ key: 'later' });
      stage.nowMs += 1;
      await (await stage.consumer()).receive(e2);
      await stage.stopAll();
      stage.nowMs += DAY_MS;
      const { receive, pass } = await stage.consumer();
      await pass(MINUTE_MS - 1);
      expect(stage.handled).toEqual([]);
      await pass(1);
      await receive(stage.event({ key: 'later' }));
      expect(stage.handled).toEqual(['e2', 'e7']);
    });

    it('a reporting consumer that joins does not warn', async () => {
      const [, e2] = stage.events();
      await (await stage.consumer({}, REPORTING)).receive(e2);
      expect([stage.handled, stage.lines]).toEqual([['e2'], []]);
    });

    it('a new handler waits for the events that older instances have stored without a handler, and replays them in order', async () => {
      const older = await stage.consumer({}, {});
      const [e1, e2, e3] = stage.events();
      await older.receive(e2);
      stage.nowMs += 1;
      await older.receive(e1);
      const { receive, pass, deadLetters } = await stage.consumer();
      await receive(e3);
      await pass(2 * MINUTE_MS);
      expect(await deadLetters.replayAll(undefined)).toMatchObject({ replayed: 2, failed: 0 });
      await pass();
      expect(stage.handled).toEqual(['e1', 'e2', 'e3']);
    });

    it('a new handler whose events older instances have acknowledged continues after skipBefore, and still notices later gaps', async () => {
      const { receive, pass, deadLetters } = await stage.consumer();
      const [, e2, , e4] = [stage.event(), stage.event(), stage.event({ atMs: stage.nowMs + 9 }), stage.event()];
      await receive(e2);
      await pass(2 * MINUTE_MS);
      expect(await deadLetters.skipBefore('placed', new Date(stage.nowMs + DAY_MS))).toMatchObject({ code: 'request_invalid' });
      expect(await deadLetters.skipBefore('nobody', new Date(0))).toMatchObject({ code: 'no_handler' });
      for (const beforeMs of [e2.atMs, 0]) await deadLetters.skipBefore('placed', new Date(beforeMs));
      await pass();
      await receive(e4);
      await pass(2 * MINUTE_MS);
      expect(stage.handled).toEqual(['e2']);
    });

    it.each([
      ['a broker that filters', { order: 'ignore' }, ['e2', 'e5', 'e4']],
      ['a compacted topic', { takes: 'newest' }, ['e2', 'e5']],
    ] as const)('%s needs no predecessors', async (_name, options, handled) => {
      const { receive, letters } = await stage.consumer({}, { [PLACED]: options });
      const [, e2, , e4, e5] = stage.events();
      await receive(e2, e5, e4);
      expect([stage.handled, await letters(), stage.lines]).toEqual([handled, [], []]);
    });

    it('a key that was silent for longer than the retention continues', async () => {
      const { receive } = await stage.consumer({ retentionMs: 30 * DAY_MS });
      await receive(stage.event(), stage.event({ key: 'recent' }));
      stage.nowMs += DAY_MS;
      stage.event({ key: 'recent' });
      stage.nowMs += 28.5 * DAY_MS;
      await stage.dataSource.query('DELETE FROM outcome_inbox');
      await receive(stage.event(), stage.event({ key: 'recent' }));
      expect(stage.handled).toEqual(['e1', 'e2', 'e4']);
    });

    it('events beyond the retention have no second effect after a reset of the offsets, or get a warning if their handler only reports', async () => {
      const { receive, letters } = await stage.consumer();
      const events = [stage.event(), stage.event(), stage.event({ key: null })];
      await receive(...events);
      stage.nowMs += 31 * DAY_MS;
      await receive(...events);
      expect(await letters()).toEqual([]);
      await stage.dataSource.query('DELETE FROM outcome_inbox');
      await receive(...events);
      const old = { cause: expect.stringContaining('may have been handled before') as string };
      expect([stage.handled.length, await letters()]).toMatchObject([3, [old, old, old]]);
      await stage.dataSource.query('DELETE FROM dead_letter');
      await (await stage.consumer({}, REPORTING)).receive(...events);
      expect([stage.handled.length, stage.logged('was handled, although').length]).toEqual([6, 1]);
    });

    it('a new consumer reads a history of any age', async () => {
      const events = stage.events();
      stage.nowMs += 400 * DAY_MS;
      const { receive, pass } = await stage.consumer();
      await receive(...events.toReversed());
      await pass();
      expect([stage.handled, stage.lines]).toEqual([['e1', 'e2', 'e3', 'e4', 'e5'], []]);
    });

    it.each([-DAY_MS, DAY_MS])('a publisher whose clock differs by %d ms keeps its order', async (skewMs) => {
      const { receive, pass } = await stage.consumer();
      const [e1, e2, e3] = [0, 1, 2].map((at) => stage.event({ atMs: stage.nowMs + skewMs - at * 1_000 }));
      await receive(e3, e2);
      await pass(30_000);
      await receive(e1);
      await pass();
      expect([stage.handled, stage.lines]).toEqual([['e1', 'e2', 'e3'], []]);
    });

    it('a restored consumer holds a key until its lost events are sent again', async () => {
      const { receive, pass } = await stage.consumer();
      const [e1, e2, e3] = stage.events();
      await receive(e1, e2);
      await stage.dataSource.query("DELETE FROM outcome_inbox WHERE gid = 'e2'");
      await receive(e3);
      await pass(2 * MINUTE_MS);
      await receive(e1, e2, e3);
      await pass();
      expect(stage.handled).toEqual(['e1', 'e2', 'e2', 'e3']);
    });

    it('a restored publisher that uses skipped numbers again is neither refused nor left unchecked', async () => {
      const { receive, pass, letters, deadLetters } = await stage.consumer();
      const [e1, , , , e5] = stage.events();
      await receive(e1, e5);
      await deadLetters.skip(keyOf(e5), 'lost');
      stage.nowMs += MINUTE_MS;
      const following = (before: ServiceEvent, id: string) => ({ ...before, id, seq: before.seq + 1, atMs: stage.nowMs, after: [before] });
      const n2 = following(e1, 'n2');
      const n4 = following(following(n2, 'n3'), 'n4');
      await receive(n2, n4);
      await pass();
      expect([stage.handled, await letters()]).toMatchObject([['e1', 'e5', 'n2'], [keyOf(n4)]]);
      await deadLetters.skip(keyOf(n4), 'lost');
      expect(stage.handled.at(-1)).toBe('n4');
    });

    it('events of a publisher that does not link are handled, with one warning for each publisher', async () => {
      const { receive, pass } = await stage.consumer();
      const [e1, e2, e3, e4] = stage.events();
      const foreign = [
        { ...stage.event({ service: 'billing' }), after: [{ id: 'ü' }] },
        unlinked(stage.event({ service: 'mail', key: null })),
      ];
      await receive(unlinked(e2), unlinked(e1), e4, unlinked(e3));
      await pass();
      await receive(...foreign);
      expect(stage.handled).toEqual(['e2', 'e1', 'e3', 'e4', 'e6', 'e7']);
      expect(stage.lines).toEqual(['order', 'billing'].map((name) => expect.stringContaining(`events of ${name} do not name`) as string));
    });
  });
}
