/** What the engine tells its monitor about missed signals. */
import { byHand, names, Sagas, sequence, step } from '../../test/sagas.js';

const waitFor = (timeoutMs?: number) => ({ wait: { signal: 'paid', timeoutMs } });

describe('a refused signal', () => {
  it('is reported by the node that refuses it, which shows the saga and stores nothing', async () => {
    const sagas = await Sagas.with(sequence(waitFor(1_000), 'refuses'));
    const { version } = await sagas.run();
    const other = await sagas.world.start('b');
    const refusal = { code: 'signal_refused', detail: expect.stringContaining('payments.md'), view: { status: 'aborted' } };
    await expect(sagas.signal('paid', { id: 'event-1' }, other.engine)).rejects.toMatchObject(refusal);
    expect([sagas.monitor.missedSignals, other.monitor.missedSignals]).toEqual([[], ['g event-1']]);
    expect(await sagas.get()).toMatchObject({ version });
  });

  it('is reported while the rollback is still failing', async () => {
    const sagas = await Sagas.with(sequence({ open: step('pay') }, waitFor(1_000), 'refuses'));
    sagas.world.branches.script('open', 'compensate', ...Array.from({ length: 20 }, () => ({ kind: 'fails' }) as const));
    await sagas.begin();
    await sagas.until('the rollback has begun', () => sagas.sent('open').includes('compensate'));
    await expect(sagas.signal('paid')).rejects.toMatchObject({ view: { status: 'aborting' } });
    expect(sagas.monitor.missedSignals).toEqual(['g paid']);
  });

  it.each([
    ['the deadline has ended a wait without a timeout', sequence(waitFor())],
    ['the saga has committed', sequence(waitFor(1_000))],
  ])('is not reported if %s', async (_what, code) => {
    const sagas = await Sagas.with(code);
    await sagas.run();
    await expect(sagas.signal('paid')).rejects.toMatchObject({ code: 'signal_refused', detail: expect.not.stringContaining('payment') });
    expect(sagas.monitor.missedSignals).toEqual([]);
  });
});

describe('an unread signal', () => {
  it('is reported at the abort if it came between the timeout and the abort', async () => {
    const sagas = await Sagas.with(sequence({ open: step('pay') }, waitFor(1_000), { more: { signal: 'more' } }, 'refuses'));
    sagas.world.branches.script('open', 'compensate', ...Array.from({ length: 20 }, () => ({ kind: 'fails' }) as const));
    await sagas.begin();
    await sagas.world.clock.advance(5_000);
    await sagas.signal('paid');
    await sagas.signal('more');
    await sagas.until('the rollback has begun', () => sagas.sent('open').includes('compensate'));
    expect(sagas.monitor.missedSignals).toEqual(['g paid']);
  });

  it('is reported if its wait took it, but the function failed until the deadline', async () => {
    const failure = { kind: 'decides', outcome: { kind: 'unknown', code: 'http_500', message: '' } } as const;
    const sagas = await Sagas.with(({ journal }) => (journal.length === 0 ? names(waitFor(20_000)) : failure));
    await sagas.begin();
    await sagas.world.clock.advance(1_000);
    await sagas.signal('paid');
    expect(await sagas.ended()).toMatchObject({ status: 'aborted' });
    expect(new Set(sagas.monitor.missedSignals)).toEqual(new Set(['g paid']));
  });

  it('is not reported if the function has read another of its name', async () => {
    const sagas = await Sagas.with(sequence(waitFor(20_000), { more: { signal: 'more' } }));
    await sagas.begin();
    await sagas.signal('paid', { id: 'first' });
    await sagas.signal('paid', { id: 'second' });
    await sagas.world.clock.advance(1_000);
    await sagas.act(byHand({ kind: 'abort', code: 'CANCELLED', message: '' }));
    expect(await sagas.ended()).toMatchObject({ status: 'aborted', unreadSignals: [{ id: 'second' }] });
    expect(sagas.monitor.missedSignals).toEqual([]);
  });
});
