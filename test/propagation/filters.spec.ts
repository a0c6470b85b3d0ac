/** The replies of exception filters on the workspace's own Nest. `filters.system.spec.ts` covers all places and major versions. */
import { probeFilterHandling } from '@assent/runtime/nest-internals';
import { deferred, frozen, interceptors, places, repliesOf, sources, withAsyncFiltersAwaited } from './support/filtered-service.js';

it.each(Object.entries(places))('%s replies as it does without Assent', async (_place, setup) => {
  expect(await repliesOf(setup(), {})).toEqual(await repliesOf(setup(), null));
});

it.each(interceptors)('a filter behind the interceptor "%s" replies to every error as without Assent', async (interceptor) => {
  const setup = () => ({ ...places['an inherited global provider'](), interceptor, sources });
  const { replies } = await repliesOf(setup(), null);
  const expected = { replies: withAsyncFiltersAwaited(replies), warnings: [] };
  expect(await repliesOf(setup(), {})).toEqual(expected);
});

it('warns once for each class of frozen filters, unless Nest resolves their results itself', async () => {
  const { resolvesResults } = await probeFilterHandling();
  const expected = resolvesResults ? [] : [expect.stringContaining('the exception filter PropertyFilter')];
  expect((await repliesOf(frozen(), {})).warnings).toEqual(expected);
  expect((await repliesOf(frozen(), {})).warnings).toEqual([]);
});

it("keeps the error of a connected microservice's own global filter", async () => {
  expect((await repliesOf(deferred(), {})).replies.asyncError).toMatchObject([{ error: 'declined' }]);
});

it('leaves the result of a filter unchanged for HTTP and for direct calls, and lets a test replace it', async () => {
  const result = Promise.resolve('declined');
  const global = Object.create({ catch: () => result }) as { catch: (error: unknown, host: unknown) => unknown };
  await repliesOf({ global }, {});
  for (const host of [{ getType: () => 'http' }, {}, undefined]) expect(global.catch(new Error(), host)).toBe(result);
  expect(Reflect.set(global, 'catch', () => 'replaced')).toBe(true);
  expect(Reflect.deleteProperty(global, 'catch')).toBe(true);
});
