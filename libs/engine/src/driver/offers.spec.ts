/** A saga function may abandon steps only if every node can drive such a saga. */
import { childGidOf } from '@assent/protocol';
import { responds, Sagas } from '../../test/sagas.js';

const older = { incarnation: '7', name: 'old', state: 'alive', flushes: 0, stateMachineVersion: 6 } as const;

it('makes the offer to a running saga once the last older node has stopped', async () => {
  const sagas = await Sagas.with(
    ({ steps }) => responds('go' in steps ? { end: {} } : { steps: { go: { signal: 'go' } } }),
    ({ database }) => database.nodes.set('7', older),
  );
  await sagas.begin();
  await sagas.until('it has been called', () => sagas.asked.length === 1);
  sagas.world.database.nodes.set('7', { ...older, state: 'stopped' });
  await sagas.world.clock.advance(2_000);
  await sagas.signal('go');
  await sagas.ended();
  expect(sagas.asked.map(({ maxRules, offers }) => [maxRules, offers])).toEqual([
    [2, undefined],
    [2, ['abandon']],
  ]);
});

it('makes the offer to children and successors', async () => {
  const sagas = await Sagas.with(({ payload, steps }) => {
    if (payload.isLast) return responds({ end: {} });
    const kid = { child: 'order.checkout', payload: { isLast: true } };
    return responds('kid' in steps ? { end: { continueWith: { isLast: true } } } : { steps: { kid } });
  });
  const { continuedAs } = await sagas.run();
  await sagas.world.allFinal([continuedAs!, childGidOf('g', 'kid')]);
  expect(sagas.asked.map(({ offers }) => offers)).toEqual(Array(4).fill(['abandon']));
});
