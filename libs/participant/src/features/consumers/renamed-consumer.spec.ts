/** A renamed service whose handlers share one method name, as all handlers of a standalone participant do, and take the printed names. */
import { openDataSource, openSqlite } from '../../../test/support/data-sources.js';
import { consumersOn, derivedName, eventMigrations, onMessage, Process } from '../../../test/support/event-instances.js';
import type { OutcomesService } from '../../service/outcomes-service.js';

describe('a handler without a method of its own', () => {
  let database: Awaited<ReturnType<typeof openDataSource>>;
  let service: OutcomesService | undefined;
  let isOnlyDeclaration: boolean;
  const handle = jest.fn();
  const event = (seq: number) =>
    JSON.stringify({ topic: 'order.placed', id: `e${seq}`, service: 'order', key: null, seq, atMs: Date.now(), payload: {} });

  beforeEach(async () => {
    handle.mockReset();
    isOnlyDeclaration = false;
    database = await openDataSource(openSqlite(), { migrations: eventMigrations });
  });
  afterEach(async () => {
    await service?.stop();
    service = undefined;
    await database.close();
  });

  async function restartAs(name: string, ...formerly: string[]): Promise<OutcomesService> {
    await service?.stop();
    service = consumersOn(new Process(database.dataSource), { name, formerly, retry: { attempts: 1 } }, []);
    await service.start([{ ...onMessage('order.placed', handle, { consumer: derivedName(name, 'order.placed') }), isOnlyDeclaration }]);
    return service;
  }

  it('recognizes a duplicate after a renaming, also once "formerly" is removed', async () => {
    const placed = event(1);
    await (await restartAs('shop')).receiver.receive(placed);
    await (await restartAs('store', 'shop')).receiver.receive(placed);
    await (await restartAs('store')).receiver.receive(placed);
    expect(handle).toHaveBeenCalledTimes(1);
  });

  it('shares its inbox with an earlier release that has started under the new name, but has had no event yet', async () => {
    await (await restartAs('shop')).receiver.receive(event(1));
    const earlier = await restartAs('store');
    service = undefined;
    try {
      const upgraded = await restartAs('store', 'shop');
      const placed = event(2);
      await earlier.receiver.receive(placed);
      await upgraded.receiver.receive(placed);
      expect(handle).toHaveBeenCalledTimes(2);
    } finally {
      await earlier.stop();
    }
  });

  it('differs from one with its own method, which every release lets make up for a forgotten "formerly"', async () => {
    isOnlyDeclaration = true;
    const placed = event(1);
    await (await restartAs('shop')).receiver.receive(placed);
    await restartAs('store');
    await (await restartAs('store', 'shop')).receiver.receive(placed);
    expect(handle).toHaveBeenCalledTimes(1);
  });

  it('keeps the dead letters that an earlier release has stored under the new name', async () => {
    await (await restartAs('shop')).receiver.receive(event(1));
    handle.mockImplementationOnce(() => Promise.reject(new Error('down')));
    await (await restartAs('store')).receiver.receive(event(2));
    const { deadLetters } = await restartAs('store', 'shop');
    expect(await deadLetters.replayAll(undefined)).toMatchObject({ replayed: 1, failed: 0 });
  });
});
