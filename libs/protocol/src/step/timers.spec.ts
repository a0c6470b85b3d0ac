/** The sleeps, waits and deadlines of a saga as code: how they end, and how a response closes or extends them. */
import {
  type Driven,
  FAILURE,
  FUNCTION,
  message,
  PIVOT,
  patient,
  REJECTION,
  START_MS,
  STEP,
  saga,
  sagaWithoutJournal,
  standard,
  transaction,
} from '../../test/driven.js';
import { abortsAtMs, MAX_SIGNALS, unreadSignals } from '../index.js';

const sleep = (sleepMs: number) => ({ sleepMs });
const PAID = { signal: 'paid' };

const current = (policy = patient) => saga({ rules: 2 }, policy);
const wake = (driven: Driven, id: string | null = null) => driven.apply({ kind: 'wakeRequested', sleep: id });
const reasonOf = ({ tx }: Driven) => tx.decision?.reason?.message.split(/; (.*)/)[1];

describe('the journal', () => {
  it('lists what ends together in the order of its times', () => {
    const driven = saga().request({ late: sleep(30), a: { ...STEP, timeoutMs: 20 }, early: sleep(10) });
    expect(driven.wait(30).history.journal).toEqual(['early', 'a', 'late']);
  });

  it('gives a wait a signal that has arrived by its timeout, but no later one', () => {
    const after = (ms: number) =>
      saga()
        .request({ paid: { ...PAID, timeoutMs: 10 } })
        .pass(ms)
        .signal('paid').history.steps.paid;
    expect([after(10), after(11)]).toEqual([{ result: {} }, {}]);
  });

  it('holds back a rejection for the steps of the same response only under rules 1', () => {
    const journalOf = (start: Driven) => start.request({ a: STEP, b: STEP }).call('a', REJECTION).history.journal;
    expect([journalOf(saga()), journalOf(current())]).toEqual([[], ['a']]);
    const later = saga().request({ a: STEP, b: STEP }).call('a').request({ c: STEP }).call('c', REJECTION);
    expect(later.history.journal).toEqual(['a', 'c']);
  });

  it('ends a running step that the function has undone', () => {
    const driven = saga()
      .request({ a: STEP, b: STEP })
      .call('b')
      .send('a')
      .request({ back: { undo: 'a' } });
    expect(driven.history.steps.a).toEqual({ refused: { code: 'undone', message: 'the function has undone "a"' }, failed: true });
  });

  it('warns that a failed step without a compensation may still take effect', () => {
    const failed = (more: object) =>
      saga()
        .request({ a: { ...STEP, attempts: 1, ...more } })
        .call('a', FAILURE).history.steps.a;
    const words = '"a" gave up after attempt 1: http_500: broken';
    expect(failed({})).toMatchObject({ refused: { code: 'attempts_exhausted', message: words } });
    expect(failed({ compensate: 'none' })).toMatchObject({
      refused: { message: `${words}; it has no compensation and may still take effect` },
    });
  });

  it.each([
    [standard, ['a']],
    [patient, []],
  ])('fails a step with a timeout that has used up the attempts of its policy only if that aborts (%#)', (policy, journal) => {
    const driven = saga({}, { ...policy, forwardAttempts: 1 })
      .request({ a: { ...STEP, timeoutMs: 5_000 } })
      .call('a', FAILURE);
    expect([driven.tx.status, driven.history.journal]).toEqual(['active', journal]);
  });
});

describe('a signal', () => {
  const refusalOf = (driven: Driven) => driven.signal('paid').answer.split(': ').at(-1);
  const stored = Array.from({ length: MAX_SIGNALS }, (_, n) => ({ id: `s${n}`, name: 'note', payload: '{}', by: 'shop', atMs: START_MS }));

  it.each<[string, () => Driven]>([
    ['it is not a saga as code', transaction],
    ['it has no journal', sagaWithoutJournal],
    ['its function has ended', () => sagaWithoutJournal().functionEnds({ kind: 'succeeded' })],
    ['its function has ended', () => sagaWithoutJournal().functionEnds(REJECTION)],
    ['its function has ended', () => sagaWithoutJournal().abort()],
    ['it has reached the limit', () => saga({ signals: stored }).request({ sent: { signal: 'sent' } })],
  ])('is refused because %s (%#)', (why, start) => {
    expect(refusalOf(start())).toContain(why);
  });

  it('is accepted beyond the limit only once for each wait', () => {
    const driven = saga({ signals: stored }).request({ nap: sleep(5), paid: PAID, ship: PIVOT });
    expect([driven.signal('paid', 'first').answer, driven.signal('paid', 'second').answer]).toEqual([
      'done',
      expect.stringContaining('the limit'),
    ]);
  });

  it('counts as unread if it arrives during the last call of the function', () => {
    const driven = saga()
      .request({ paid: PAID, sent: { signal: 'sent' } })
      .signal('sent')
      .send(FUNCTION)
      .signal('paid');
    expect(unreadSignals(driven.functionEnds({ kind: 'succeeded' }).tx).map(({ name }) => name)).toEqual(['paid']);
  });
});

describe('waking a saga', () => {
  const asleep = (wait: string) => current().request({ long: sleep(20), short: sleep(10), paid: { ...PAID, timeoutMs: 5 } }, { wait });

  it('ends the named sleep, or else the earliest or all, depending on what the function waits for', () => {
    const journals = [wake(asleep('any'), 'long'), wake(asleep('any')), wake(asleep('all'))].map(({ history }) => history.journal);
    expect(journals).toEqual([['long'], ['short'], ['long', 'short']]);
    expect(wake(asleep('any')).history.steps.short).toMatchObject({ woken: true, endsAtMs: START_MS });
  });

  it('says that it is not in that sleep', () => {
    expect(wake(asleep('any'), 'paid').answer).toBe('refused not_sleeping: Transaction g is not in a sleep "paid".');
    expect(wake(transaction()).answer).toBe('refused not_sleeping: Transaction g is not sleeping.');
  });
});

describe('a response that closes and frees', () => {
  const racing = () =>
    current()
      .request({ a: STEP, paid: PAID, nap: sleep(10), v: { value: 1 } })
      .call('a');

  it('ends open and new waits as closed, once each', () => {
    const { history } = racing().request(
      { late: sleep(5), dated: { sleepUntil: START_MS + 5 } },
      { close: ['nap', 'nap', 'late', 'dated'] },
    );
    expect([history.journal, history.steps.nap]).toMatchObject([['v', 'a', 'nap', 'late', 'dated'], { closed: true }]);
  });

  it.each(['a', 'v', 'b', 'ghost'])('is retried if it closes "%s", which is no sleep or wait', (id) => {
    expect(racing().request({ b: STEP }, { close: ['nap', id] }).verdict).toBe('bad_steps: "close" may list only sleeps and waits');
  });

  it('leaves an end alone that the function has received, and replaces one that came during the call', () => {
    expect(
      racing()
        .wait(10)
        .respond({ close: ['nap'] }).history.steps.nap,
    ).not.toHaveProperty('closed');
    const driven = racing()
      .send(FUNCTION)
      .wait(10)
      .respond({ close: ['nap'] });
    expect([driven.history.journal, driven.history.steps.nap]).toMatchObject([['v', 'a', 'nap'], { closed: true }]);
  });

  it('gives a freed signal to the next wait, in front of one that came during the call', () => {
    const driven = racing().signal('paid', 'first', '{"n":1}').request({ again: PAID, b: STEP }).call('b').send(FUNCTION);
    const { steps } = driven.signal('paid', 'second', '{"n":2}').respond({ free: ['paid'] }).history;
    expect([steps.paid, steps.again]).toMatchObject([{ freed: true }, { result: { n: 1 } }]);
  });

  it('has changed nothing if it frees a signal again, or an entry without one', () => {
    const driven = racing()
      .signal('paid')
      .respond({ free: ['paid'], wait: 'none' });
    expect([driven.verdict, driven.respond({ free: ['paid', 'a'], wait: 'none' }).verdict]).toEqual([
      'accepted',
      expect.stringContaining('"wait": "none"'),
    ]);
  });

  it('keeps older libraries out of a saga under rules 1', () => {
    const plain = () =>
      saga()
        .request({ a: STEP, nap: sleep(10) })
        .call('a');
    const guarded = [
      plain().respond({ close: ['nap'] }),
      plain().request({ back: { undo: 'a', loser: true }, b: STEP }),
      plain().request({ b: STEP }),
    ];
    expect(guarded.map(({ history }) => 'seen' in history)).toEqual([true, true, false]);
  });
});

describe('a response that extends', () => {
  const ended = (nap: object = sleep(10)) => current().request({ nap, a: STEP, paid: PAID }).wait(10);
  const extend = (driven: Driven, time: object, id = 'nap') => driven.respond({ extend: { [id]: time } });

  it.each([
    [{ forMs: 30.5 }, { endsAtMs: START_MS + 31, forMs: 30.5 }],
    [{ untilMs: START_MS + 30.5 }, { endsAtMs: START_MS + 31, untilMs: START_MS + 31 }],
  ])('opens a sleep again with %j', (time, timer) => {
    const driven = extend(ended(), time);
    expect(driven.history.open.nap).toEqual({ namedAfter: 0, atMs: START_MS, extended: 1, ...timer });
    expect(extend(driven.wait(21), { forMs: 50 }).history.open.nap).toEqual({
      namedAfter: 0,
      atMs: START_MS,
      extended: 2,
      endsAtMs: START_MS + 50,
      forMs: 50,
    });
  });

  it.each([{ forMs: 5 }, { untilMs: START_MS + 5 }])('never shortens one with %j', (time) => {
    expect(extend(ended(), time).history.steps.nap).toMatchObject({ endsAtMs: START_MS + 10 });
  });

  it('removes the timeout of a wait', () => {
    expect(extend(ended({ signal: 'sent', timeoutMs: 10 }), {}).history.open.nap).toEqual({ namedAfter: 0, extended: 1 });
  });

  it('can close the same sleep', () => {
    expect(ended().respond({ extend: { nap: { forMs: 30 } }, close: ['nap'] }).history.steps.nap).toMatchObject({ closed: true });
  });

  it('does not extend a sleep that an operator has woken during the call', () => {
    const driven = wake(
      current()
        .request({ nap: sleep(10), a: STEP })
        .call('a')
        .send(FUNCTION),
    );
    expect(extend(driven, { forMs: 30 }).history.steps.nap).toMatchObject({ woken: true, endsAtMs: START_MS });
  });

  it('may extend another timer in the next call if it does nothing else', () => {
    const first = (more: object) =>
      current()
        .request({ nap: sleep(10), rest: sleep(10) })
        .wait(10)
        .respond({ extend: { nap: { forMs: 30 } }, wait: 'none', ...more });
    expect(extend(first({}), { forMs: 30 }, 'rest').verdict).toBe('accepted');
    expect(extend(first({ steps: { a: STEP } }), { forMs: 30 }, 'rest').verdict).toContain('has no timer');
  });

  it.each<[string, () => Driven]>([
    ['has no timer', () => extend(ended(), { forMs: 30 }, 'ghost')],
    ['has no timer', () => extend(ended(), { forMs: 30 }, 'paid')],
    ['has no timer', () => extend(ended().respond({}).call('a'), { forMs: 30 })],
    ['has no timer', () => extend(wake(current().request({ nap: sleep(10) })), { forMs: 30 })],
    [
      'has no timer',
      () =>
        extend(
          current()
            .request({ nap: { ...PAID, timeoutMs: 10 } })
            .signal('paid'),
          { forMs: 30 },
        ),
    ],
    ['needs a "forMs" or an "untilMs"', () => extend(ended(), {})],
  ])('is retried if the entry %s (%#)', (words, play) => {
    expect(play().verdict).toContain(words);
  });
});

describe('the deadline', () => {
  const start = () => current(standard);

  it('names everything that the saga was waiting for', () => {
    const driven = start().request({ done: STEP }).call('done');
    driven
      .request({ paid: PAID, nap: sleep(60_000), back: { undo: 'done' }, a: STEP, b: STEP })
      .call('b', FAILURE)
      .wait(30_000);
    const open = 'the signal "paid", the sleep "nap", the undo of "done", the step "a", the step "b", whose last call ended with http_500';
    expect(reasonOf(driven)).toBe(`it was waiting for ${open}`);
  });

  it('does not name a step that has ended, and adds nothing if nothing was open', () => {
    expect(reasonOf(saga({}, standard).request({ a: STEP, b: STEP }).call('a', REJECTION).wait(30_000))).toBe(
      'it was waiting for the step "b"',
    );
    expect([reasonOf(start().wait(30_000)), reasonOf(transaction().wait(30_000))]).toEqual([undefined, undefined]);
  });

  it('quotes the last failure of the function, in at most 400 characters', () => {
    const reason = reasonOf(
      start()
        .functionEnds({ kind: 'unknown', code: 'http_500', message: 'x'.repeat(500) })
        .wait(30_000),
    );
    expect([reason, reason?.length]).toEqual([expect.stringMatching(/^the last call of its function ended with http_500: x+$/), 398]);
  });

  it('aborts at once only if nothing but sleeps beyond it is open', () => {
    const late = sleep(30_001);
    expect(reasonOf(start().request({ later: sleep(40_000), late }))).toMatch(/^the sleep "late" would end after it/);
    for (const other of [STEP, PAID, sleep(30_000), sleep(0)]) expect(start().request({ late, other }).tx.status).toBe('active');
  });

  it('aborts a saga, but only makes a message ask its initiator', () => {
    expect([abortsAtMs(transaction().tx), abortsAtMs(message().tx)]).toEqual([START_MS + 30_000, null]);
  });
});

describe('a response with "before"', () => {
  /** The signal arrived before the sleep ended, but the function has not requested a wait for it yet. */
  const overtaken = () =>
    current()
      .request({ a: STEP, nap: sleep(10) })
      .call('a')
      .pass(5)
      .signal('paid')
      .wait(5);

  it('journals the signal in front of that entry', () => {
    expect(overtaken().history.earlier).toEqual({ nap: ['paid'] });
    const { history } = overtaken().request({ paid: PAID }, { before: 'nap' });
    expect([history.journal, history.earlier]).toEqual([['a', 'paid', 'nap'], undefined]);
  });

  it('gives no signal to a wait that it closes', () => {
    const { history } = overtaken().request({ paid: PAID }, { before: 'nap', close: ['paid'] });
    expect(history.steps.paid).not.toHaveProperty('result');
  });

  it.each<object>([{ rest: sleep(5) }, { paid: PAID, b: STEP }, { paid: PAID, back: { undo: 'a' } }])(
    'is retried if it requests %j',
    (steps) => {
      expect(overtaken().request(steps, { before: 'nap' }).verdict).toContain('must request a wait for a signal');
    },
  );

  it('is retried if that entry has ended only during the call', () => {
    const driven = current()
      .request({ a: STEP, nap: sleep(10) })
      .call('a')
      .send(FUNCTION)
      .wait(10);
    expect(driven.request({ paid: PAID }, { before: 'nap' }).verdict).toContain('must name an entry of the call');
  });
});
