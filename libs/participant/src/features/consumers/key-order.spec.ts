/** How the events of a key wait for one that was given back to the broker. */
import { Latch } from '../../../test/support/latch.js';
import type { ServiceEvent } from '../outbox/index.js';
import { KeyOrder } from './key-order.js';

const event = (seq: number, fields: Partial<ServiceEvent> = {}): ServiceEvent => {
  return { topic: 't', id: `e${seq}`, service: 'order', key: 'k', seq, atMs: 0, payload: {}, ...fields };
};

let order: KeyOrder;
let seen: { nowMs: number; processed: string[]; missing: string[]; lookups: number };
const passes = (one: ServiceEvent) =>
  order
    .run(one, async () => undefined)
    .then(
      () => true,
      () => false,
    );

beforeEach(() => {
  seen = { nowMs: 0, processed: [], missing: [], lookups: 0 };
  order = new KeyOrder({
    isProcessed: async ({ id }) => {
      seen.lookups += 1;
      return seen.processed.includes(id);
    },
    isHeldInOrder: ({ topic }) => topic === 'held',
    onMissing: ({ id }) => seen.missing.push(id),
    now: () => seen.nowMs,
  });
});

it('runs the events of a key one at a time, and others at once', async () => {
  const [first, second] = [new Latch(), new Latch()];
  const ran: string[] = [];
  const note = (one: ServiceEvent) => order.run(one, async () => void ran.push(one.id));
  const running = [order.run(event(1), () => first.opened), order.run(event(2), () => second.opened)];
  void order.run(event(7, { key: null }), () => second.opened);
  first.open();
  await running[0];
  await Promise.all([note(event(4, { key: 'other' })), note(event(5, { service: 'billing' })), note(event(6, { key: null }))]);
  const last = note(event(3));
  await note(event(8, { key: 'other' }));
  expect(ran.toSorted()).toEqual(['e4', 'e5', 'e6', 'e8']);
  second.open();
  await last;
  expect(ran.at(-1)).toBe('e3');
});

it('gives back the successors of a failed event, also under the new name of its publisher, until it is delivered again', async () => {
  await expect(order.run(event(2), () => Promise.reject(new Error('away')))).rejects.toThrow('away');
  const renamed = event(3, { service: 'store', source: 'order' });
  const results: boolean[] = [];
  for (const one of [renamed, event(1), event(2), event(4), renamed, event(4)]) results.push(await passes(one));
  expect(results).toEqual([false, true, true, false, true, true]);
  const { lookups } = seen;
  expect([await passes(event(5)), seen.lookups, seen.missing]).toEqual([true, lookups, []]);
});

it('lets a duplicate pass, and asks only once about an event that another instance has processed', async () => {
  order.giveBack(event(1));
  seen.processed = ['e2'];
  expect(await passes(event(2))).toBe(true);
  Object.assign(seen, { processed: ['e1'], lookups: 0 });
  expect([await passes(event(3)), await passes(event(4)), seen.lookups, seen.missing]).toEqual([true, true, 1, []]);
});

it('continues after ten minutes without a redelivery, and reports that once', async () => {
  order.giveBack(event(1));
  seen.nowMs = 599_999;
  expect(await passes(event(2))).toBe(false);
  seen.nowMs = 600_000;
  expect([await passes(event(2)), await passes(event(3)), seen.missing]).toEqual([true, true, ['e1']]);
});

it('leaves the order to the handlers only if they hold both events', async () => {
  order.giveBack(event(1, { topic: 'held' }));
  expect([await passes(event(2, { topic: 'held' })), await passes(event(3)), await passes(event(4, { topic: 'held' }))]).toEqual([
    true,
    false,
    false,
  ]);
});

it('forgets the expired events of other keys when it has 10,000 keys', async () => {
  for (let key = 1; key < 10_000; key += 1) order.giveBack(event(1, { key: `k${key}` }));
  seen.nowMs = 600_001;
  order.giveBack(event(1, { key: 'recent' }));
  order.giveBack(event(1));
  expect([await passes(event(2, { key: 'k1' })), await passes(event(2, { key: 'recent' })), seen.missing]).toEqual([true, false, []]);
});
