import { resolveOptions } from '@assent/context';
import { outcomesOptions, retryOptions } from './options.js';

const readRetryRule = (owner: string, given: object) => resolveOptions(owner, retryOptions, given);

it('The retries of a consumer have the same effect by the names of the first version', () => {
  expect(readRetryRule('a', { firstMs: 50, capMs: 400 })).toEqual({ initialIntervalMs: 50, maxIntervalMs: 400 });
  expect(readRetryRule('a', { firstMs: 50, initialIntervalMs: 60 })).toEqual({ initialIntervalMs: 60 });
  expect(resolveOptions('a', outcomesOptions, { name: 'a', nats: null, retry: { firstMs: 50 } }).retry).toEqual({ initialIntervalMs: 50 });
  expect(() => readRetryRule('a', { firstMs: -1 })).toThrow('initialIntervalMs is -1');
});
