import { checkedOptions } from './providers.js';

const made = { name: 'bank', dataSource: 'money' };
const provide = (options: object) => checkedOptions(Symbol('x'), { ...options, useFactory: () => made }, (given) => given).useFactory();

it('refuses a data source that only the factory names, because the handlers would write to another database', async () => {
  await expect(provide({})).rejects.toThrow('write dataSource beside useFactory');
});

it('lets the factory repeat the name of the data source', async () => {
  expect(await provide({ dataSource: 'money' })).toBe(made);
});
