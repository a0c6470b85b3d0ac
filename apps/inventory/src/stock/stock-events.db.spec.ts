import { LocalTransactions } from 'assent/participant';
import { createSqliteDatabase } from 'assent/testing';
import { DataSource } from 'typeorm';
import { RunningInventory } from '../../test/running-inventory.js';
import { StockMoved } from '../contracts/index.js';
import { StockLog } from './stock-log.js';

/** The payloads of the events that an inventory has not published yet, after one order. */
async function eventsOf(options: { readonly nats?: { readonly servers: readonly string[] } }): Promise<StockMoved[]> {
  const database = await createSqliteDatabase();
  const inventory = await RunningInventory.start(database.url, options);
  await inventory.stockUp('tea', 5);
  const lines = [{ sku: 'tea', quantity: 2 }];
  const hold = inventory.branch('inventory.hold', { order: 'o1', payUntilMs: 0, lines });
  await hold.call('action');
  await hold.call('action', 2);
  await inventory.branch('inventory.hold', { order: 'o2', payUntilMs: 0, lines: [{ sku: 'tea', quantity: 4 }] }).call('action');
  const { body } = await inventory.send('GET', '/assent/outbox?state=waiting');
  await inventory.stop();
  await database.drop();
  return (body as { messages: { payload: unknown }[] }).messages.map(({ payload }) => StockMoved.parse(payload));
}

describe('the event stock.moved', () => {
  it('is published once for each movement, and not for refusals', async () => {
    const none = { available: 0, reserved: 0, sold: 0, inspection: 0, writtenOff: 0 };
    // Nothing listens there, so the events stay in the outbox.
    expect(await eventsOf({ nats: { servers: ['127.0.0.1:1'] } })).toEqual([
      expect.objectContaining({ gid: 'opening', branch: 'tea', op: 'open', order: null, lines: [{ ...none, sku: 'tea', available: 5 }] }),
      expect.objectContaining({ op: 'action', order: 'o1', lines: [{ ...none, sku: 'tea', available: -2, reserved: 2 }] }),
    ]);
  });

  it('is published for each of several movements, also if a restored backup has forgotten one that was published', async () => {
    const database = await createSqliteDatabase();
    const inventory = await RunningInventory.start(database.url, { nats: { servers: ['127.0.0.1:1'] } });
    const movement = (gid: string) => {
      const changes = [{ sku: 'tea', available: -1, sold: 1 }];
      const cause = { gid, branch: 'b', op: 'action', contract: 'inventory.deduct', begunAt: new Date(), payload: {} };
      return { ...cause, changes, traceparent: `trace of ${gid}` };
    };
    const record = (...gids: readonly string[]) =>
      inventory.app.get(LocalTransactions).run((manager) => inventory.app.get(StockLog).record(gids.map(movement), manager));
    await record('first');
    await inventory.app.get(DataSource).query('DELETE FROM stock_movement');
    await record('first', 'second', 'third');
    const { body } = await inventory.send('GET', '/assent/outbox?state=waiting');
    const gids = (body as { messages: { payload: unknown }[] }).messages.map(({ payload }) => StockMoved.parse(payload).gid);
    expect(gids).toEqual(['first', 'second', 'third']);
    const rows = await inventory.app.get(DataSource).query<{ trace: string }[]>('SELECT trace FROM outbox_message');
    expect(rows.map(({ trace }) => trace)).toEqual(['trace of first', 'trace of second', 'trace of third']);
    await inventory.stop();
    await database.drop();
  });

  it('is not published without a NATS address', async () => {
    expect(await eventsOf({})).toEqual([]);
  });
});
