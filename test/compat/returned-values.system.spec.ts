/** Today's libraries finish the work of the build 47625960, whose results look like failures. */
import { describeOn, postgres } from '../support/databases.js';
import { until } from '../support/until.js';
import { resume } from './47625960/program.js';
import { dumpIn, restoringOn } from './recordings.js';

const RELEASED_SCHEMA_VERSION = 9;
const logger = { info() {}, warn() {}, error: console.error };

const confirmed = ['reserved', 'confirmed'];
const outcome = {
  calls: ['returned', 'threw'],
  waiting: ['committed', { ok: false }, confirmed],
  repeated: ['committed', null, confirmed],
  unknown: ['aborted', 'rejection', []],
};

describeOn(postgres, 'the service of the build 47625960', (server) => {
  const restore = restoringOn(server);

  it('repeats an order of that build without buying again, and finishes its saga', async () => {
    const database = await restore(dumpIn('47625960/embedded.sql.gz'), RELEASED_SCHEMA_VERSION);
    expect(await resume({ database, logger, until })).toEqual(outcome);
  });
});
