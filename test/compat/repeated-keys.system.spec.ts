/** Today's libraries find the orders of the build fa48554d by their keys, also for a method that runs again. */
import { describeOn, postgres } from '../support/databases.js';
import { until } from '../support/until.js';
import { resume } from './fa48554d/program.js';
import { dumpIn, restoringOn } from './recordings.js';

const RELEASED_SCHEMA_VERSION = 9;
const logger = { info() {}, warn() {}, error: console.error };

const boughtOnce = ['asked', 'reserved', 'confirmed', 'asked'];
const outcome = {
  tea: { answer: ['ordered tea', 'committed'], effects: boughtOnce },
  'sold-out': { answer: ['OUT_OF_STOCK', true], effects: ['asked', 'asked'] },
  free: { answer: ['ordered free', 'committed'], effects: ['asked', 'asked'] },
  // Such a key is now refused before its method runs.
  undefined: { answer: ['OptionError', undefined], effects: ['asked', 'reserved', 'confirmed'] },
};

describeOn(postgres, 'the service of the build fa48554d', (server) => {
  const restore = restoringOn(server);

  it('repeats the keys of that build without buying again', async () => {
    const database = await restore(dumpIn('fa48554d/embedded.sql.gz'), RELEASED_SCHEMA_VERSION);
    expect(await resume({ database, logger, until })).toEqual(outcome);
  });
});
