/** Today's libraries find the orders that the build 86f81faf has committed, with `commitWith` or by returning. */
import { describeOn, postgres } from '../support/databases.js';
import { until } from '../support/until.js';
import { resume } from './86f81faf/program.js';
import { dumpIn, restoringOn } from './recordings.js';

const RELEASED_SCHEMA_VERSION = 9;
const logger = { info() {}, warn() {}, error: console.error };

const effects = ['reserved', 'stored', 'confirmed'];
const answer = ['ordered before', 'committed'];
const outcome = {
  tea: { answer, effects },
  'sold-out': { answer: ['OUT_OF_STOCK', true], effects: [] },
  returned: { answer, effects: ['reserved', 'confirmed'] },
  false: { answer, effects },
  deadlock: { answer, effects },
};

describeOn(postgres, 'the service of the build 86f81faf', (server) => {
  const restore = restoringOn(server);

  it('repeats the keys of that build without running their methods again', async () => {
    const database = await restore(dumpIn('86f81faf/embedded.sql.gz'), RELEASED_SCHEMA_VERSION);
    expect(await resume({ database, logger, until })).toEqual(outcome);
  });
});
