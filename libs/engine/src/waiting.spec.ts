/** What the monitor is told about intentional waits, which alerts about slow transactions leave out. */
import { lockOf } from '@assent/protocol';
import { RecordingMonitor } from '../test/recording-monitor.js';
import { branch, saga, under } from '../test/requests.js';
import { byHand, names, returns, Sagas, sequence, step } from '../test/sagas.js';
import type { BeginRequest } from './api.js';
import type { Monitor } from './ports.js';

const HOUR_MS = 3_600_000;
const finished = jest.spyOn(RecordingMonitor.prototype as Monitor, 'finished');

/** Returns how long the transaction `g` has taken in all, and after its last wait. */
async function timesOf({ world }: Sagas): Promise<{ readonly totalMs: number; readonly workMs: number }> {
  await world.allFinal(['g'], 2 * HOUR_MS);
  await world.clock.advance(100);
  const [view, , waitedUntilMs = 0] = finished.mock.calls.findLast(([{ gid }]) => gid === 'g')!;
  return { totalMs: view.finishedAtMs! - view.createdAtMs, workMs: view.finishedAtMs! - Math.max(view.createdAtMs, waitedUntilMs) };
}

const begin = ({ world, engine }: Sagas, request: BeginRequest, more: Partial<BeginRequest['definition']> = {}) =>
  world.clock.settled(engine.begin(under('own', { ...request, definition: { ...request.definition, ...more } })));

const approval = () => Sagas.with(sequence({ a: step('a') }, { wait: { signal: 'go' } }, { b: step('b') }));

const waits: Readonly<Record<string, () => Promise<Sagas>>> = {
  'a sleep': async () => {
    const sagas = await Sagas.with(sequence({ nap: { sleepMs: 60_000 } }, { a: step('a') }));
    await sagas.begin({ policy: 'own' });
    return sagas;
  },
  'a sleep after the pivot': async () => {
    const sagas = await Sagas.with(sequence({ a: step('a', { pivot: true }) }, { nap: { sleepMs: 60_000 } }, { b: step('b') }));
    await sagas.begin({ policy: 'own' });
    return sagas;
  },
  'a wait for a signal': async () => {
    const sagas = await approval();
    await sagas.begin({ policy: 'own' });
    await sagas.world.clock.advance(60_000);
    await sagas.signal('go');
    return sagas;
  },
  'a wait that an abort ends': async () => {
    const sagas = await approval();
    await sagas.begin({ policy: 'own', deadlineMs: 60_000 });
    return sagas;
  },
  'a child that sleeps': async () => {
    const sagas = await Sagas.with(({ journal, payload }) =>
      journal.length > 0
        ? returns()
        : names(payload.isChild ? { nap: { sleepMs: 60_000 } } : { part: { child: 'order.part', payload: { isChild: true } } }),
    );
    await sagas.begin({ policy: 'own' });
    return sagas;
  },
  'a pending step': async () => {
    const sagas = await approval();
    const untilMs = sagas.world.clock.databaseMs() + 60_000;
    sagas.world.branches.otherwise(() => ({ kind: sagas.world.clock.databaseMs() < untilMs ? 'pends' : 'succeeds' }));
    await begin(sagas, saga('g', 'a'));
    return sagas;
  },
  'the delay of a message': async () => {
    const sagas = await approval();
    await begin(sagas, saga('g'), { pattern: 'message', branches: [branch('mail')], delayMs: 60_000 });
    return sagas;
  },
  'a wait for a lock': async () => {
    const sagas = await Sagas.with(sequence({ nap: { sleepMs: 60_000 } }));
    const code = { endpoint: { contract: 'order.checkout' }, payload: '{}', notes: [] };
    await begin(sagas, saga('holder'), { code, lock: lockOf('k') });
    await begin(sagas, saga('g', 'a'), { lock: lockOf('k') });
    return sagas;
  },
  'a pause': async () => {
    const sagas = await approval();
    sagas.world.branches.script('a', 'action', { kind: 'fails' });
    await begin(sagas, saga('g', 'a', 'b'));
    await sagas.act(byHand({ kind: 'pause' }));
    await sagas.world.clock.advance(60_000);
    await sagas.act(byHand({ kind: 'resume' }));
    return sagas;
  },
  'the pause of a participant': async () => {
    const sagas = await approval();
    const order = (kind: 'pause' | 'resume') =>
      sagas.world.clock.settled(sagas.engine.controlParticipant({ participant: 'a', by: 'ada', reason: 'maintenance', kind }));
    await order('pause');
    await begin(sagas, saga('g', 'a'));
    await sagas.world.clock.advance(60_000);
    await order('resume');
    return sagas;
  },
};

it.each(Object.entries(waits))('does not count %s as work', async (_wait, arrange) => {
  const { totalMs, workMs } = await timesOf(await arrange());
  expect(totalMs).toBeGreaterThan(59_000);
  expect(workMs).toBeLessThan(5_000);
});

it('counts the retries of a failing step as work, even after a sleep', async () => {
  const sagas = await Sagas.with(sequence({ nap: { sleepMs: 60_000 } }, { a: step('a') }));
  sagas.world.branches.script('a', 'action', { kind: 'lost' }, { kind: 'fails' }, { kind: 'lost' });
  await sagas.begin({ policy: 'own' });
  const { totalMs, workMs } = await timesOf(sagas);
  expect(workMs).toBeGreaterThan(5_000);
  expect(totalMs - workMs).toBeGreaterThanOrEqual(60_000);
});
