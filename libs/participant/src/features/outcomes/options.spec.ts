import { checkOutcomesOptions, readRetryRule } from './options.js';

it('The retries of a consumer have the same effect by the names of the first version', () => {
  expect(readRetryRule('a', { firstMs: 50, capMs: 400 })).toEqual({ initialIntervalMs: 50, maxIntervalMs: 400 });
  expect(readRetryRule('a', { firstMs: 50, initialIntervalMs: 60 })).toEqual({ initialIntervalMs: 60 });
  expect(checkOutcomesOptions({ name: 'a', nats: null, retry: { firstMs: 50 } }).retry).toEqual({ initialIntervalMs: 50 });
  expect(() => readRetryRule('a', { firstMs: -1 })).toThrow('initialIntervalMs is -1');
});
