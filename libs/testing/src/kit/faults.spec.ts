import { AssentClient } from '@assent/client';
import { type Bug, Ledger } from '../../test/ledger.js';
import { type FaultKind, refuses, TestCoordinator } from '../index.js';

const DAY = 86_400_000;

async function open(bug?: Bug, coordinator = new TestCoordinator({ 'mail.send': () => undefined })) {
  const ledger = new Ledger(bug);
  await coordinator.start(ledger);
  const assent = new AssentClient({ coordinator });
  const transfer = (gid?: string) =>
    assent.saga('transfer', { gid }).step('ledger.debit', { amount: 1 }).step('ledger.credit', { amount: 10 });
  /** The books hold 11 after a commit, and nothing after an abort. */
  const underEveryFault = (run: () => unknown) =>
    coordinator.underEveryFault({
      before: () => (ledger.total = 0),
      run,
      check: ({ transactions: [{ status }] }) => expect(ledger.total).toBe(status === 'committed' ? 11 : 0),
    });
  return { coordinator, ledger, assent, transfer, underEveryFault };
}

describe('underEveryFault', () => {
  it('runs a saga of two steps 26 times, and reports nothing if it is correct', async () => {
    const { transfer, underEveryFault } = await open();
    expect(await underEveryFault(() => transfer().run())).toEqual({ runs: 26, warnings: [], neverRan: [] });
  });

  it('reports nothing for a correct saga that is rejected, nor for TCC, XA and messages', async () => {
    const { assent, transfer, underEveryFault } = await open();
    const [debit, credit] = [{ amount: 1 }, { amount: 10 }];
    const runs = [
      () => transfer().step('ledger.refuse', {}).run({ wait: 'final' }),
      () => assent.tcc('transfer').branch('ledger.debit', debit).branch('ledger.credit', credit).run(),
      () => assent.xa('transfer').branch('ledger.debit', debit).branch('ledger.credit', credit).run(),
      () => assent.message('transfer').deliver('ledger.debit', debit).deliver('ledger.credit', credit).run(),
      () =>
        assent.globalTransaction('transfer', async (tx) => [await tx.try('ledger.debit', debit), await tx.try('ledger.credit', credit)]),
    ];
    for (const run of runs) expect((await underEveryFault(run)).runs).toBeGreaterThanOrEqual(19);
  });

  it.each<[FaultKind, Bug]>([
    ['request_lost', 'refunds what was never booked'],
    ['response_lost', 'books a repeated call again'],
    ['rolled_back', 'books outside its transaction'],
    ['duplicate', 'reads before it writes'],
    ['late', 'forgets a compensated branch'],
    ['crash', 'remembers only the latest call'],
  ])('finds with %s a participant that %s', async (kind, bug) => {
    const { transfer, underEveryFault } = await open(bug);
    const run = () => (kind === 'late' ? transfer().step('ledger.refuse', {}) : transfer()).run();
    await expect(underEveryFault(run)).rejects.toThrow(`coordinator.inject({ kind: '${kind}', contract: 'ledger.`);
  });

  it('describes a failed run, with a line that repeats it', async () => {
    const { coordinator, ledger, transfer, underEveryFault } = await open('reads before it writes');
    const { message } = (await underEveryFault(() => transfer().run()).catch((error: unknown) => error)) as Error;
    expect(message.split('\n').slice(0, 6)).toEqual([
      '2 of 26 runs failed.',
      '',
      "coordinator.inject({ kind: 'duplicate', contract: 'ledger.debit', op: 'action' });",
      '  ledger.debit action: duplicate',
      '  ledger.credit action: succeeded',
      expect.stringMatching(/^ {2}> expect\(received\)/),
    ]);
    ledger.total = 0;
    coordinator.inject({ kind: 'duplicate', contract: 'ledger.debit', op: 'action' });
    await transfer().run({ wait: 'final' });
    expect(ledger.total).toBe(12);
  });

  it('reaches both outcomes, and gives fakes only the faults that need no barrier', async () => {
    const { coordinator, assent } = await open();
    const outcomes: string[] = [];
    await coordinator.underEveryFault({
      run: () => assent.saga('greeting', { policy: 'standard' }).step('mail.send', {}).run({ wait: 'final' }),
      check: ({ result, transactions: [{ status, rejection }] }) => outcomes.push(`${result?.status} ${status} ${rejection?.code}`),
    });
    const aborted = 'aborted aborted aborted_by_request';
    const committed = 'committed committed undefined';
    expect(outcomes).toEqual([committed, 'active committed undefined', committed, 'active aborted deadline', aborted, aborted]);
  });

  it('does not pass a scenario that starts nothing', async () => {
    const { assent, underEveryFault } = await open();
    const run = () => assent.saga('transfer').step('ledger.debt', {}).run();
    await expect(underEveryFault(run)).rejects.toThrow(/fails without any fault.*No application of the test serves "ledger.debt"/s);
  });
});

describe('TestCoordinator', () => {
  it('makes the same calls at the same times in every run', async () => {
    const play = async () => {
      const { coordinator, transfer } = await open();
      const startMs = coordinator.now.getTime();
      coordinator.inject({ kind: 'rolled_back', contract: 'ledger.credit', forMs: 40_000 });
      for (const gid of ['a', 'b', 'c']) await transfer(gid).run();
      await coordinator.settle();
      return { calls: coordinator.calls, tookMs: coordinator.now.getTime() - startMs };
    };
    const first = await play();
    expect(first.calls.length).toBeGreaterThan(20);
    expect(await play()).toEqual(first);
  });

  it('ends the wait of a client after five virtual seconds', async () => {
    const { coordinator, transfer } = await open();
    const startMs = coordinator.now.getTime();
    coordinator.inject({ kind: 'request_lost', contract: 'ledger.credit', op: 'action', forMs: 10_000 });
    expect(await transfer().run({ wait: 'final' })).toMatchObject({ status: 'active' });
    expect(coordinator.now.getTime() - startMs).toBe(5_000);
  });

  it('hits the call after those that it skips', async () => {
    const { coordinator, transfer } = await open();
    coordinator.inject({ kind: 'rolled_back', contract: 'ledger.debit', skip: 1 });
    for (const gid of ['a', 'b', 'c']) await transfer(gid).run({ wait: 'final' });
    expect(coordinator.calls.filter(({ contract }) => contract === 'ledger.debit').map(({ gid }) => gid)).toEqual(['a', 'b', 'b', 'c']);
  });

  it('delivers a delayed message when its time has come, also across a crash', async () => {
    const { coordinator, assent } = await open();
    await assent
      .message('reminder', { delayMs: 7 * DAY })
      .deliver('mail.send', { to: 'ada' })
      .run();
    await coordinator.advance(6 * DAY);
    coordinator.crash();
    await coordinator.advance(DAY - 1_000);
    expect(coordinator.calls).toEqual([]);
    await coordinator.advance(1_000);
    expect(coordinator.calls).toMatchObject([{ contract: 'mail.send', op: 'deliver', payload: { to: 'ada' } }]);
  });

  it('polls a step that is pending for days only a few times, and notices soon when it has ended', async () => {
    const { coordinator, assent, ledger } = await open();
    const { gid } = await assent
      .saga('slow', { policy: 'patient', deadlineMs: 4 * DAY })
      .step('ledger.slow', {})
      .run();
    await coordinator.advance(3 * DAY);
    // There are 13 polls in the first minute, and then one for each doubling.
    expect(coordinator.calls.length).toBeGreaterThan(20);
    expect(coordinator.calls.length).toBeLessThan(30);
    ledger.isSlowDone = true;
    await coordinator.settle(60_000);
    expect(await assent.get(gid)).toMatchObject({ status: 'committed' });
  });

  it('never jumps over the deadline of a pending step', async () => {
    const { coordinator, assent } = await open();
    const startMs = coordinator.now.getTime();
    const { gid } = await assent.saga('slow', { policy: 'patient', deadlineMs: DAY }).step('ledger.slow', {}).run();
    await coordinator.settle();
    expect(await assent.get(gid)).toMatchObject({ status: 'aborted', decision: { reason: { code: 'deadline' } } });
    expect(coordinator.now.getTime() - startMs).toBe(DAY);
  });

  it('names the transactions that are parked or still open', async () => {
    const fakes = { 'mail.send': { compensate: () => Promise.reject(new Error('no printer')) }, 'mail.check': refuses('NO') };
    const { coordinator, assent } = await open(undefined, new TestCoordinator(fakes, { policies: { hasty: { endAttempts: 2 } } }));
    await assent.saga('letter', { gid: 'a', policy: 'hasty' }).step('mail.send', {}).step('mail.check', {}).run();
    await assent.saga('slow', { gid: 'b', policy: 'patient' }).step('ledger.slow', {}).run();
    await expect(coordinator.settle(DAY)).rejects.toThrow(
      /"letter" \(a\) is parked: "mail.send compensate" fails with attempts_exhausted .*no printer.*\n.*"slow" \(b\) is active: "ledger.slow action" is pending/,
    );
  });

  it('rejects the requests that production rejects', async () => {
    const { assent } = await open();
    const saga = (payload: object, policy?: string) => assent.saga('transfer', { policy }).step('ledger.debit', payload).run();
    await expect(saga({ text: 'x'.repeat(70_000) })).rejects.toMatchObject({ code: 'payload_too_large' });
    await expect(saga({ constructor: 1, ['__proto__']: 1 })).rejects.toMatchObject({ code: 'forbidden_key' });
    await expect(saga({}, 'hasty')).rejects.toMatchObject({ code: 'unknown_policy' });
  });

  it('rejects a fault that could never hit', async () => {
    const { coordinator } = await open();
    expect(() => coordinator.inject({ kind: 'lost' as FaultKind, contract: 'ledger.debit' })).toThrow('kind');
    coordinator.inject({ kind: 'late', contract: 'ledger.debt' });
    await expect(coordinator.settle()).rejects.toThrow('An injected fault can never hit');
  });

  it('fails a wait with the name of a handler that does not end', async () => {
    const hanging = new TestCoordinator({ 'mail.send': () => new Promise(() => undefined) }, { handlerTimeoutMs: 20 });
    const greeting = new AssentClient({ coordinator: hanging }).saga('greeting').step('mail.send', {});
    await expect(greeting.run({ wait: 'final' })).rejects.toThrow('The handler of "mail.send action" did not end within 20 ms');
    await expect(hanging.settle()).rejects.toThrow('The handler of "mail.send action"');
  });

  it('continues a transaction when the application has restarted', async () => {
    const { coordinator, ledger, transfer } = await open();
    await coordinator.stop();
    await transfer().run();
    await coordinator.advance(1_000);
    expect(ledger.total).toBe(0);
    await coordinator.start(ledger);
    await coordinator.settle();
    expect(ledger.total).toBe(11);
  });

  it('works while the test runner fakes the timers', async () => {
    jest.useFakeTimers({ doNotFake: ['nextTick'] });
    try {
      const { transfer, underEveryFault } = await open();
      expect(await underEveryFault(() => transfer().run())).toEqual({ runs: 26, warnings: [], neverRan: [] });
    } finally {
      jest.useRealTimers();
    }
  });

  it('leaves no timer or socket behind, even with an open transaction', async () => {
    const handles = () => process.getActiveResourcesInfo().filter((kind) => /Timeout|TCP/.test(kind)).length;
    const before = handles();
    const { coordinator, assent } = await open();
    await assent.saga('slow', { policy: 'patient' }).step('ledger.slow', {}).run();
    await coordinator.advance(1_000);
    await new Promise((resolve) => setImmediate(resolve));
    expect(handles()).toBeLessThanOrEqual(before);
  });
});
