import { resolveOptions } from '@assent/context';
import { outcomesOptions } from './options.js';

it.each(['firstMs', 'capMs'])('The retries of a consumer refuse the removed option %s', (name) => {
  const resolving = () => resolveOptions('a', outcomesOptions, { name: 'a', nats: null, retry: { [name]: 50 } });
  expect(resolving).toThrow(`the option "${name}" no longer exists`);
});
