/**
 * The order of events over generated lives of two services. `LIVES=1000` runs more of them, and `FIRST_LIFE` chooses the first seed. With
 * `EARLIER_CHECKOUT=DIR`, instances of the release in that folder also take part.
 */
import { type Biography, type Databases, Life } from '../../../test/event-life/life.js';
import { releaseIn, thisRelease } from '../../../test/event-life/services.js';
import { openDataSource, openSqlite } from '../../../test/support/data-sources.js';
import { eventMigrations } from '../../../test/support/event-instances.js';

const { LIVES = '12', FIRST_LIFE = '1', EARLIER_CHECKOUT } = process.env;
const seeds = Array.from({ length: Number(LIVES) }, (_, at) => Number(FIRST_LIFE) + at);
const open = () => openDataSource(openSqlite(), { migrations: eventMigrations, database: ':memory:' });

let databases: Databases;
let close: () => Promise<unknown>;

beforeAll(async () => {
  const [publisher, consumer] = [await open(), await open()];
  databases = { publisher: publisher.dataSource, consumer: consumer.dataSource };
  close = () => Promise.all([publisher.close(), consumer.close()]);
});
afterAll(() => close());

function failureIn({ violations, story }: Biography): string {
  return violations.length === 0 ? '' : [...story, ...violations].join('\n');
}

it.each(seeds)('no event is silently late or repeated, and a key is held only until its repair (life %d)', async (seed) => {
  const life = await new Life(seed, databases, [thisRelease]).run();
  expect(failureIn(life)).toBe('');
});

if (EARLIER_CHECKOUT !== undefined)
  it.each(seeds)('mixed releases keep the guarantee wherever the earlier one alone keeps it (life %d)', async (seed) => {
    const earlier = await releaseIn(EARLIER_CHECKOUT);
    const alone = await new Life(seed, databases, [earlier]).run();
    const mixed = await new Life(seed, databases, [earlier, thisRelease]).run();
    expect(alone.violations.length === 0 ? failureIn(mixed) : '').toBe('');
  });
