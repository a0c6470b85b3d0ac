import { Logger } from '@nestjs/common';
import { checkedOptions } from './providers.js';

it('a data source that only the factory names is not overlooked, because another database would hold the barrier', async () => {
  const warn = jest.spyOn(Logger.prototype, 'warn').mockReturnValue(undefined);
  const made = { name: 'bank', dataSource: 'money' };
  const provide = (options: object) => checkedOptions(Symbol('x'), { ...options, useFactory: () => made }, (given) => given).useFactory();
  expect(await provide({ dataSource: 'money' })).toBe(made);
  expect(warn).not.toHaveBeenCalled();
  expect(await provide({})).toBe(made);
  expect(warn.mock.calls).toEqual([[expect.stringContaining('The data source "default" is used, not "money": write dataSource beside')]]);
});
