import { createServer } from 'node:http';
import { BusinessRejection, createParticipant, guardPool, poolDatabase } from 'assent/participant/standalone';
import pg from 'pg';
import { placeOrders, take } from './orders.js';

const pool = guardPool(new pg.Pool({ connectionString: process.env.DATABASE_URL }));
const shop = createParticipant({
  name: 'shop',
  keys: process.env.SHOP_KEY ?? '',
  database: { ...poolDatabase(pool), isolationLevel: 'READ COMMITTED' },
});
shop.step('take', {
  async action(_, { tx }) {
    if (!(await take(tx, 2))) throw new BusinessRejection('OUT_OF_STOCK', 'too few are left');
  },
  compensate: (_, { tx }) => take(tx, -2),
});
shop.saga('checkout', {}, async (_, saga) => {
  await saga.step('shop.take', {}, { id: 'first' });
  await saga.step('shop.take', {}, { id: 'second' });
});
await shop.start();
createServer(shop.listener).listen(process.env.PORT);
await placeOrders(pool);
