/** The check for request contexts fails towards single calls. `test/clients` runs it with frameworks, on each version of Node. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { runInContext } from '@assent/context';
import { requestContextCheck } from './request-context.js';

it.each([
  ['hides its stores', () => []],
  [
    'makes the check throw',
    () => {
      throw new TypeError('another layout');
    },
  ],
])('allows no batches on a runtime that %s', (_case, symbols) => {
  const spy = jest.spyOn(Object, 'getOwnPropertySymbols').mockImplementation(symbols);
  const findObstacle = requestContextCheck();
  spy.mockRestore();
  expect(findObstacle()).toContain('this runtime does not show');
});

it("allows batches inside Assent's own context, which each call replaces", () => {
  const findObstacle = requestContextCheck();
  expect(runInContext({ gid: 'g' }, findObstacle)).toBeNull();
});

describe('with a store that existed at startup', () => {
  const storage = new AsyncLocalStorage<object>();
  const store = {};
  afterAll(() => storage.disable());

  it('allows no batch in the request that has created the participant, even after other requests', () => {
    const findObstacle = storage.run(store, requestContextCheck);
    expect(storage.run({}, findObstacle)).toContain('would share');
    expect(storage.run(store, findObstacle)).not.toBeNull();
  });

  it('allows batches once a second request shows that the store surrounds the whole service', () => {
    const findObstacle = storage.run(store, requestContextCheck);
    storage.run(store, findObstacle);
    expect(storage.run(store, findObstacle)).toBeNull();
  });
});
