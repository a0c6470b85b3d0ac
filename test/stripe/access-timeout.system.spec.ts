/** The end of the wait with a real coordinator, which has access control and an API key for each service. */
import { shopWithKeys } from './support/keyed-shop.js';

process.env.WAIT_MS = '1000';
const shop = shopWithKeys();
const { stripe } = shop;

it('releases an abandoned order when its wait ends', async () => {
  const { id } = await shop.checkout();
  await shop.expectEnd('released');
  expect(await shop.sagaOf(id)).toMatchObject({ rejection: { code: 'NOT_PAID' } });
  expect(await shop.report()).toEqual([200]);
  expect(shop.log.filter((line) => line.includes('make sure that it is refunded'))).toEqual([]);
  expect([...stripe.sessions.all.values()]).toMatchObject([{ status: 'expired' }]);
});
