import type { OrderOptions } from '../configuration.js';
import type { Order } from './order.js';
import type { OrderService } from './order.service.js';
import type { Orders } from './orders.js';
import { OutcomeReader } from './outcome-reader.js';

describe('reading outcomes', () => {
  it('continues after an order that fails, for example because another session has locked it', async () => {
    const left = new Set(Array.from({ length: 450 }, (_, number) => `order-${number}`));
    const orders = {
      withoutOutcome: async (_sinceMs: number, limit: number) => [...left].slice(0, limit).map((id) => ({ id }) as Order),
    };
    const orderService = {
      readOutcome: async ({ id }: Order) => {
        if (id === 'order-0') throw new Error('Lock wait timeout exceeded');
        left.delete(id);
      },
    };
    const options = { readOutcomesMs: 3_600_000 } as OrderOptions;
    const reader = new OutcomeReader(orders as Orders, orderService as OrderService, options);
    reader.onApplicationBootstrap();
    const deadline = Date.now() + 60_000;
    while (left.size > 1 && Date.now() < deadline) await new Promise((resolve) => setImmediate(resolve));
    await reader.beforeApplicationShutdown();
    expect([...left]).toEqual(['order-0']);
  });
});
