/** Every saga with a journal gets the offers, however it was stored or started. */
import { childGidOf } from '@assent/protocol';
import { responds, Sagas } from '../../test/sagas.js';

it.each([{}, { maxEntries: 200 }])('makes the offers to a saga that was stored with %j', async (offers) => {
  const sagas = await Sagas.with(({ steps }) => responds('go' in steps ? { end: {} } : { steps: { go: { signal: 'go' } } }));
  await sagas.takeOver({ journal: true, ...offers });
  await sagas.signal('go');
  await sagas.ended();
  expect(sagas.asked.map(({ maxRules, offers }) => [maxRules, offers])).toEqual(Array(2).fill([2, ['abandon']]));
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
