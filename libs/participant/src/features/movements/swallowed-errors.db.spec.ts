/** An `@OnMovement` method gets the movements of many calls, so what it swallows for one call must not cost the others their rows. */
import { z } from 'zod';
import { describeOn, postgresFirst, sqlites } from '../../../../../test/support/databases.js';
import { openOn } from '../../../test/support/data-sources.js';
import { groupedShelves, useGroupedShelves } from '../../../test/support/grouped-shelves.js';
import { ignore, Note, Shelf, useScriptedService } from '../../../test/support/scripted-service.js';
import { type GroupContext, type Movement, move, OnMovement, placesOf, SagaStep } from '../../index.js';

type Manager = GroupContext['manager'];

const Order = z.object({ name: z.string() });
type Order = z.infer<typeof Order>;

const { units } = placesOf(Shelf, { refuse: 'SOLD_OUT' });
let store: (manager: Manager, rows: Order[]) => Promise<unknown>;

@SagaStep('theatre.sell', { payload: Order, action: () => move(1, units('tea'), null) })
class Sell {
  @OnMovement(Shelf)
  async record(movements: readonly Movement<Shelf, Order>[], manager: Manager) {
    const rows = movements.map(({ payload }) => ({ name: payload.name }));
    await store(manager, rows).catch(ignore);
  }
}

describeOn([sqlites, postgresFirst], 'an @OnMovement method', (dbms) => {
  const service = useScriptedService(openOn(dbms), {}, { providers: [...groupedShelves, Sell] });
  const { together } = useGroupedShelves(service);

  it.each<[string, typeof store]>([
    ['a statement', (manager, rows) => manager.insert(Note, rows)],
    ['an inner transaction', (manager, rows) => manager.transaction((inner) => inner.insert(Note, rows))],
  ])('keeps the rows of the other calls if it swallows the error of %s', async (_name, insert) => {
    store = insert;
    await service.notes.insert({ name: 'b' });
    await together(['a', 'b', 'c'].map((name) => ({ contract: 'theatre.sell', op: 'action', payload: { name } })));
    expect(await service.names()).toEqual(['a', 'b', 'c']);
  });
});
