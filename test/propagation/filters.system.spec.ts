/** The replies of a message handler's exception filters, with and without Assent, on each major version of Nest. */
import { describeInMatrix, itInMatrix } from '../support/databases.js';
import type * as FilteredService from './support/filtered-service.js';
import { loadOnNest, useNest } from './support/versions.js';

/** One for a microservice, and one each for a hybrid application with and without the inherited configuration. */
const MAIN_PLACES = ['a global instance', 'an inherited global provider', 'a class on a method'];

// The library wraps the filters of Nest 10 and 11 in the same way.
describe.each([10, 12])('on Nest %i', rules);
describeInMatrix.each([11])('on Nest %i', rules);

function rules(major: number): void {
  const kit = loadOnNest<typeof FilteredService>(major, './filtered-service.js');
  useNest(major);

  it.each(Object.keys(kit.places) as (keyof typeof kit.places)[])('%s replies as it does without Assent', async (place) => {
    const expected = await kit.repliesOf(kit.places[place](), null);
    expect(JSON.stringify(expected.replies.asyncError)).toMatch(/"error":"declined"|isText/);
    expect(await kit.repliesOf(kit.places[place](), {})).toEqual(expected);
  });

  describe.each(kit.interceptors)('with the interceptor "%s"', (interceptor) => {
    for (const place of Object.keys(kit.places) as (keyof typeof kit.places)[])
      (MAIN_PLACES.includes(place) ? it : itInMatrix)(`${place} replies to every error as without Assent`, async () => {
        const setup = () => ({ ...kit.places[place](), interceptor, sources: kit.sources });
        const { replies } = await kit.repliesOf(setup(), null);
        const expected = { replies: kit.withAsyncFiltersAwaited(replies), warnings: [] };
        expect(await kit.repliesOf(setup(), {})).toEqual(expected);
      });
  });

  it('warns once of a filter that it cannot reach, unless Nest needs no help', async () => {
    const { warnings } = await kit.repliesOf(kit.frozen(), {});
    expect(warnings).toEqual(major < 12 ? [expect.stringContaining('the exception filter PropertyFilter')] : []);
  });

  (major > 10 ? it : it.skip)("keeps the error of a connected microservice's own global filter", async () => {
    const { replies } = await kit.repliesOf(kit.deferred(), {});
    expect(replies.asyncError).toMatchObject([{ error: 'declined' }]);
  });
}
