/** A request that sends a signal and waits until the saga is suspended again. */
import { codeSaga, under } from '../test/requests.js';
import { aTroubledWorld } from '../test/troubled-world.js';

/** Signals a resting saga, which then runs a step and waits for another signal. `signal` is the id that the wait asks about. */
async function signalAndWait(signal: string | undefined) {
  const world = aTroubledWorld();
  const { clock, branches } = world;
  const { engine, store } = await world.start('a');
  const named = [{ first: { signal: 'first' } }, { work: { contract: 'stock.work' } }, { second: { signal: 'second' } }];
  branches.script('_initiator', 'next', ...named.map((steps) => ({ kind: 'names', steps }) as const));
  await clock.settled(engine.begin(under('patient', codeSaga('g'))));
  await clock.advance(60_000);
  const read = jest.spyOn(store, 'read');
  const sent = engine.signal('g', { id: 'one', name: 'first', payload: '{}', by: 'local' });
  const waited = await clock.settled(sent.then(() => engine.wait('g', { until: 'suspended', timeoutMs: 10_000, signal })));
  const reads = read.mock.calls.length;
  return { waited, reads, stored: await clock.settled(engine.get('g')) };
}

it('loads the saga once, and answers with what it has stored', async () => {
  const { waited, reads, stored } = await signalAndWait('one');
  expect(waited).toEqual({ ...stored, isSuspended: true, isSignalRead: true });
  expect(stored.waitsFor).toMatchObject([{ name: 'second' }]);
  expect(reads).toBe(1);
});

it.each([undefined, 'sent-through-another-node'])('reads the store again for the signal %s, which its state lacks', async (signal) => {
  const { reads } = await signalAndWait(signal);
  expect(reads).toBe(2);
});
