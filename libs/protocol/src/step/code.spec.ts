/** Which well-formed responses of a saga function fit the state of its saga, and what they change. */
import {
  type Driven,
  FUNCTION,
  PIVOT,
  patient,
  REJECTION,
  START_MS,
  STEP,
  SUCCESS,
  saga,
  sagaWithoutJournal,
  standard,
} from '../../test/driven.js';

const SLEEP = { sleepMs: 1_000 };
const CHILD = { child: 'shop.part' };

const withoutOffer = () => saga({ maxEntries: undefined });
const pastPivot = () => saga().request({ a: STEP }).call('a').request({ ship: PIVOT }).call('ship');
/** The step `a` has ended, so the function is due while the other entries are open. */
const beside = (others: object, start = saga()) => start.request({ a: STEP, ...others }).call('a');
const childAt = (depth: number, isHeld = false) => saga({ parent: { gid: 'p', step: 'part', isHeld, depth } });
const many = (count: number, prefix: string, entry: object) =>
  Object.fromEntries(Array.from({ length: count }, (_, n) => [prefix + n, entry]));

describe('a response that another instance may get right', () => {
  it.each<[string, () => Driven]>([
    ['has no "wait"', () => beside({ b: STEP }).respond({ wait: undefined })],
    ['has no "wait"', () => beside({ b: STEP, nap: SLEEP }).respond({ wait: undefined })],
    ['returned while the step "b" was running', () => beside({ b: STEP }).functionEnds(SUCCESS)],
    ['returned while the step "b" was running', () => beside({ b: STEP }).respond({ end: {} })],
    ['with "end" cannot request', () => saga().request({ nap: SLEEP }, { end: {} })],
    ['"a" was named before', () => beside({}).request({ a: SLEEP })],
    ['"nap" was named before', () => beside({ nap: SLEEP, rest: SLEEP }).request({ nap: SLEEP })],
    ['must be the only step', () => saga().request({ a: STEP, ship: PIVOT })],
    ['must be the only step', () => beside({ b: STEP }).request({ ship: PIVOT })],
    ['must be the only step', () => sagaWithoutJournal().request({ nap: SLEEP, ship: PIVOT })],
    ['has passed its pivot', () => pastPivot().request({ again: PIVOT })],
    ['not a valid contract name', () => saga().request({ a: { contract: 'two words' } })],
    ['"wait": "none" needs', () => saga().respond({ wait: 'none' })],
    ['"wait": "none" needs', () => saga().respond({ wait: 'none', progress: {} }).respond({ wait: 'none', progress: {} })],
    ['"wait": "none" needs', () => saga().respond({ wait: 'none', progress: {} }).respond({ wait: 'none' })],
    ['"wait": "none" needs', () => withoutOffer().request({ a: STEP }, { wait: 'none' })],
    ['"before" must name an entry', () => beside({}).request({ paid: { signal: 'paid' } }, { before: 'ghost' })],
    ['step "b": unknown', () => beside({}).respond({ steps: { b: STEP } }, { problemOf: () => 'unknown' })],
  ])('is retried with "%s" (%#)', (words, play) => {
    const { verdict, tx } = play();
    expect([verdict.split(':')[0], verdict, tx.next?.state.kind]).toEqual(['bad_steps', expect.stringContaining(words), 'retrying']);
  });

  it.each<object>([
    { rules: 2 },
    { version: 1 },
    { end: {} },
    { before: 'a' },
    { close: ['a'] },
    { close: ['a'], free: ['a'] },
    { free: ['a'], extend: { a: {} } },
    { steps: { b: STEP, a: { ...STEP, callTimeoutMs: 5 } } },
    { steps: { a: { ...CHILD, key: 'k' } } },
    { steps: { a: { ...CHILD, signalsFrom: {} } } },
    { steps: { a: { ...CHILD, detached: true } } },
    { steps: { a: { undo: 'b', loser: true } } },
  ])('is retried if it uses %j without the offer', (body) => {
    expect(withoutOffer().respond(body).verdict).toContain('needs "maxRules"');
  });

  it.each<object>([
    { sleepUntil: 1 },
    { signal: 'paid' },
    { undo: 'b' },
    { inline: true },
    CHILD,
    { ...STEP, timeoutMs: 1 },
    { ...STEP, attempts: 1 },
  ])('is retried if it requests %j from a saga without a journal', (a) => {
    expect(sagaWithoutJournal().request({ a }).verdict).toContain('"a" needs a journal');
  });

  it('has a cause of at most 500 characters', () => {
    const { verdict } = saga().respond({ steps: { a: STEP } }, { problemOf: () => 'x'.repeat(600) });
    expect(verdict).toHaveLength('bad_steps: '.length + 500);
  });
});

describe('a mistake that every replay would repeat', () => {
  it.each<[string, () => Driven]>([
    ['another wait for the signal "paid"', () => beside({ paid: { signal: 'paid' } }).request({ again: { signal: 'paid' } })],
    ['another wait for the signal "paid"', () => saga().request({ paid: { signal: 'paid' }, again: { signal: 'paid' } })],
    ['the parent p may still undo', () => childAt(1, true).request({ ship: PIVOT })],
    ['deeper than 4 levels', () => childAt(4).request({ part: CHILD })],
    ['is the pivot or follows it', () => saga().request({ ship: { ...PIVOT, attempts: 2 } })],
    ['is the pivot or follows it', () => pastPivot().request({ mail: { ...STEP, timeoutMs: 5 } })],
    ['commits by itself', () => saga().request({ part: { ...CHILD, compensate: 'none', attempts: 2 } })],
    ['"ghost" cannot be undone', () => saga().request({ back: { undo: 'ghost' } })],
    ['"a" cannot be undone', () => pastPivot().request({ back: { undo: 'a' } })],
    ['"mail" cannot be undone', () => beside({ mail: { ...STEP, compensate: 'none' } }).request({ back: { undo: 'mail', loser: true } })],
    [
      '"part" cannot be undone',
      () => beside({ part: { ...CHILD, compensate: 'none' } }, saga({ canAbandon: true })).request({ back: { undo: 'part', loser: true } }),
    ],
  ])('is a rejection with "%s" (%#)', (words, play) => {
    const { verdict } = play();
    expect([verdict.split(':')[0], verdict]).toEqual(['handler_invalid', expect.stringContaining(words)]);
  });
});

it.each<[string, () => Driven]>([
  ['a pivot beside a sleep and a value', () => saga().request({ nap: SLEEP, price: { value: 1 }, ship: PIVOT })],
  ['a pivot beside a value, without a journal', () => sagaWithoutJournal().request({ price: { value: 1 }, ship: PIVOT })],
  ['a sleep that calls itself a pivot', () => saga().request({ a: STEP, b: STEP, nap: { ...SLEEP, pivot: true } })],
  ['a pivot in a child that commits by itself', () => childAt(1).request({ ship: PIVOT })],
  ['a child at the deepest level', () => childAt(3).request({ part: CHILD })],
  ['a step at the deepest level', () => childAt(4, true).request({ a: { ...STEP, compensate: 'none', attempts: 2 } })],
  ['a timed wait after the pivot', () => pastPivot().request({ paid: { signal: 'paid', timeoutMs: 5 } })],
  [
    'a second wait for a signal if it is closed at once',
    () => saga().request({ a: { signal: 's' }, b: { signal: 's' } }, { close: ['a'] }),
  ],
  ['an immediate call after a new step', () => saga().request({ a: STEP }, { wait: 'none' })],
  ['an immediate call after new progress', () => saga().respond({ wait: 'none', progress: { stage: 1 } })],
  ['an immediate call after a value, without the offer', () => withoutOffer().request({ a: STEP, v: { value: 1 } }, { wait: 'none' })],
  ['rules 1 without the offer', () => withoutOffer().request({ a: STEP }, { rules: 1 })],
  ['a value beside the end', () => saga().request({ price: { value: 1 } }, { end: {} })],
  ['a return while only a sleep is open', () => beside({ nap: SLEEP }).functionEnds(SUCCESS)],
])('accepts %s', (_what, play) => {
  expect(play().verdict).toBe('accepted');
});

describe('a limit', () => {
  const steps = { a: STEP, b: { ...STEP, payload: { text: 'é'.repeat(10) } } };

  it.each([
    ['too_many_branches', { maxBranches: 1 }],
    ['payload_too_large', { maxPayloadBytes: 30 }],
    ['saga_too_large', { rowBytes: 300 }],
  ])('aborts with %s under a policy that aborts, and otherwise parks', (code, limits) => {
    expect(saga({}, standard).respond({ steps }, limits).tx.decision?.reason?.code).toBe(code);
    const { tx } = saga().respond({ steps }, limits);
    expect([tx.status, tx.branches, tx.next?.state]).toMatchObject(['active', [], { kind: 'parked', problem: { code } }]);
  });

  it('admits what fits exactly, and lets a saga finish whose steps exceed a lowered limit', () => {
    const full = saga().respond({ steps }, { maxBranches: 2, maxPayloadBytes: 31 }).call('a');
    expect(full.respond({ steps: { nap: SLEEP } }, { maxBranches: 1, maxPayloadBytes: 1 }).verdict).toBe('accepted');
  });

  it('of 200 entries counts steps and values, but not the markers of the library', () => {
    const markers = { '_patch.a': { value: true }, '_mark.a': { value: true } };
    const request = (more: object) => saga().request({ a: STEP, ...many(199, 'v', { value: 1 }), ...more }).verdict;
    expect(request(markers)).toBe('accepted');
    for (const extra of [{ b: STEP }, { 'my_patch.a': { value: 1 } }, { '_patch.a': SLEEP }])
      expect(request(extra)).toContain('at most 200');
  });

  it('of entries or steps names the recipe for long loops', () => {
    const pointer = 'See "Loop over hundreds of items" in docs/guides/recipes.md.';
    expect(saga().request(many(201, 'v', { value: 1 })).verdict).toContain(`sleeps and waits. ${pointer}`);
    expect(saga().respond({ steps }, { maxBranches: 1 }).verdict).toContain(`at most 1 steps. ${pointer}`);
  });

  it('of 1,000 records bounds the markers', () => {
    const request = (markers: number) => saga().request({ a: STEP, ...many(markers, '_mark.', { value: true }) }).verdict;
    expect([request(999), request(1_000)]).toEqual(['accepted', expect.stringContaining('at most 1000 entries')]);
  });

  it.each([{ steps: { b: STEP } }, { end: {} }, { end: { continueWith: {} } }])('stops a saga at %j if a result was not stored', (body) => {
    const driven = saga().request({ a: STEP }).call('a');
    const [a] = driven.tx.branches;
    const state = { kind: 'succeeded', by: 'answer', resultLeftOut: true } as const;
    driven.tx = { ...driven.tx, branches: [{ ...a!, forward: { ...a!.forward, state } }] };
    expect(driven.history.steps).toEqual({ a: { resultLeftOut: true } });
    expect(driven.respond(body).verdict).toContain('saga_too_large: the result of step "a"');
  });
});

describe('an accepted response', () => {
  it('orders a new step only after the last steps that the function has seen take effect', () => {
    const driven = saga({ rules: 2 }).request({ first: STEP }).call('first').request({ second: STEP }).call('second');
    driven.request({ refused: STEP, running: STEP, undone: STEP }).call('undone').call('refused', REJECTION);
    driven
      .request({ back: { undo: 'undone' } })
      .call('undone')
      .send(FUNCTION)
      .call('running')
      .request({ last: STEP });
    expect(['second', 'last'].map((id) => driven.branch(id).definition.after)).toEqual([['first'], ['second']]);
  });

  it('delivers the steps after the pivot one after the other', () => {
    const driven = pastPivot().request({ mail: STEP }).call('mail').request({ points: STEP });
    expect([driven.branch('points').definition.after, driven.due]).toEqual([['mail'], ['points deliver']]);
  });

  it('is dropped if it requests a pivot although a signal has arrived during the call', () => {
    const driven = beside({ cancel: { signal: 'cancel' } })
      .send(FUNCTION)
      .signal('cancel');
    driven.request({ price: { value: 1 }, ship: PIVOT });
    expect([driven.history.journal, driven.history.open, driven.due]).toEqual([['a', 'cancel'], {}, [`${FUNCTION} next`]]);
  });

  it('journals its values where the function has computed them, in front of what has ended during the call', () => {
    const driven = beside({ b: STEP })
      .send(FUNCTION)
      .call('b')
      .request({ price: { value: 1 } });
    expect([driven.history.journal, driven.due]).toEqual([['a', 'price', 'b'], [`${FUNCTION} next`]]);
    expect(beside({ b: STEP }).request({ price: { value: 1 } }).due).toEqual(['b action']);
  });

  it('keeps the last progress, and the highest version', () => {
    const driven = saga()
      .request({ a: STEP }, { progress: { stage: 1 }, version: 2 })
      .call('a')
      .request({ b: STEP }, { version: 1 });
    expect([driven.tx.journal?.progress, driven.history.version]).toEqual(['{"stage":1}', 2]);
    expect(driven.call('b').request({ c: STEP }, { version: 3 }).history.version).toBe(3);
  });

  it('is stored at once if it suspends the saga, and later if a step is still running', () => {
    const flushBeside = (others: object, start = saga()) => beside(others, start).respond({}).flush;
    expect([flushBeside({ nap: SLEEP }), flushBeside({ b: STEP }), flushBeside({ nap: SLEEP }, withoutOffer())]).toEqual([
      'now',
      'lazily',
      'lazily',
    ]);
  });

  it('is polled again if it requests nothing and nothing is open', () => {
    const driven = saga().respond({});
    expect([driven.due, driven.wait(patient.pollIntervalMs).due]).toEqual([[], [`${FUNCTION} next`]]);
  });

  it('marks exactly the signals that it lists as unread', () => {
    const driven = beside({ paid: { signal: 'paid' }, sent: { signal: 'sent' } })
      .signal('paid')
      .signal('sent');
    driven.respond({ wait: 'none', unread: ['paid', 'a'] });
    expect(driven.history.steps).toEqual({ a: {}, paid: { result: {}, unread: true }, sent: { result: {} } });
    expect(driven.respond({ wait: 'none', unread: ['paid', 'a'] }).verdict).toContain('"wait": "none" needs');
    expect(driven.wait(1_000).respond({ wait: 'none' }).history.steps.paid).toEqual({ result: {} });
  });

  it('records when a saga without a journal has woken up', () => {
    const driven = sagaWithoutJournal().request({ a: STEP }).call('a').request({ nap: SLEEP });
    expect(driven.tx.timing).toBeNull();
    driven.wait(5_000).request({ b: STEP });
    expect([driven.tx.timing, driven.tx.definition.code?.notes]).toEqual([{ wokeAtMs: START_MS + 1_000 }, [{ id: 'nap' }]]);
  });
});

describe('the first response', () => {
  const first = { input: { kind: 'unchanged' }, rules: 2 };

  it('alone records the input and the rules', () => {
    expect(saga().request({ a: STEP }, first).history).toMatchObject(first);
    for (const started of [beside({}), saga().request({ nap: SLEEP, a: STEP }).call('a'), saga().request({ v: { value: 1 } })]) {
      const { input, rules } = started.request({ b: STEP }, first).history;
      expect([input, rules]).toEqual([undefined, undefined]);
    }
  });

  it('loses its input once a library without a journal has answered', () => {
    const after = (wait: string | undefined) => saga().request({ a: STEP }, { input: {} }).call('a').request({ b: STEP }, { wait });
    expect([after('any').history.input, after(undefined).history.input]).toEqual([{}, undefined]);
  });

  it.each([
    [true, { payload: {}, ...STEP, check: '0123456789abcdef' }, undefined],
    [undefined, { payload: {}, ...STEP, check: '0123456789abcdef' }, 'any'],
    [undefined, { ...STEP, payload: {}, check: '0123456789abcdef' }, undefined],
    [undefined, { payload: {}, ...STEP, check: '0123456789abcdef0' }, undefined],
    [undefined, { payload: {}, ...STEP }, undefined],
  ])('shows whether the first library runs the saga: %s for %j with the wait %s', (isLegacy, a, wait) => {
    const driven = saga().request({ price: { value: 1 }, a }, { wait });
    expect(driven.tx.definition.code?.isLegacy).toBe(isLegacy);
    expect(driven.call('a').request({ b: STEP }).tx.definition.code?.isLegacy).toBeUndefined();
  });
});
