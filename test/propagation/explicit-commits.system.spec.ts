/** On each version of Nest, a method in a service with a database commits only through `commitWith`. */
import type * as OrderRows from './support/order-rows.js';
import type { Service } from './support/services.js';
import { loadOnNest, useNest } from './support/versions.js';

const kits = [10, 11, 12].map((major) => [major, loadOnNest<typeof OrderRows>(major, './order-rows.js')] as const);

describe.each(kits)('a method with a branch on Nest %i', (major, { kit, openOrderRows }) => {
  const services = new kit.Services('0.9');
  let rows: Awaited<ReturnType<typeof openOrderRows>>;
  let shop: Service;

  useNest(major);
  beforeAll(async () => {
    rows = await openOrderRows();
    shop = await services.start({ imports: rows.imports() });
  });
  afterAll(() => services.stop().then(() => rows.close()));

  it('aborts if it returns early', async () => {
    const placed = await services.order(shop, () => kit.reserve(shop.assent).then(() => ({ status: 'rejected' })));
    expect(placed).toMatchObject({ error: { message: expect.stringContaining('without commitWith') }, cancelled: ['tea'] });
  });

  it('commits with its row', async () => {
    const placed = await services.order(shop, () => kit.reserve(shop.assent).then(() => rows.store(shop, 'o1', ['tea'], 'none')));
    expect(placed).toMatchObject({ status: 'committed', confirmed: ['tea'] });
    expect(await rows.read('o1')).toEqual([['tea']]);
  });
});
