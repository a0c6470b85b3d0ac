/** Today's libraries end the reservations that the build 804ccf84 left open. */
import { describeOn, postgres } from '../support/databases.js';
import { until } from '../support/until.js';
import { resume } from './804ccf84/program.js';
import { dumpIn, restoringOn } from './recordings.js';

const RELEASED_SCHEMA_VERSION = 9;
/** The program makes a step fail on purpose, which the library logs as an error. */
const logger = { info() {}, warn() {}, error() {} };

const confirmed = ['reserved', 'confirmed'];
const cancelled = ['reserved', 'cancelled'];
const outcome = {
  paid: ['committed', 'paid', confirmed],
  unpaid: ['aborted', 'rejection', cancelled],
  substituted: ['committed', 'substituted', confirmed],
  released: ['committed', 'released', cancelled],
  parent: ['committed', 'parent', confirmed],
  'unpaid-parent': ['aborted', 'rejection', cancelled],
  shipped: ['committed', 'shipped', ['reserved', 'shipped', 'confirmed']],
  registered: ['committed', null, confirmed],
  refused: ['aborted', 'rejection', cancelled],
  failed: ['aborted', 'error', cancelled],
};

describeOn(postgres, 'the service of the build 804ccf84', (server) => {
  const restore = restoringOn(server);

  it('confirms or cancels the reservations of waiting sagas and of their children', async () => {
    const database = await restore(dumpIn('804ccf84/embedded.sql.gz'), RELEASED_SCHEMA_VERSION);
    expect(await resume({ database, logger, until })).toEqual(outcome);
  });
});
