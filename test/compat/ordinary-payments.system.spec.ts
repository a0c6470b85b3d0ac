/** Today's libraries finish the sagas of the build 1075dae7. A step that is not external stays a transaction that can run again. */
import { describeOn, postgres } from '../support/databases.js';
import { until } from '../support/until.js';
import { resume } from './1075dae7/program.js';
import { dumpIn, restoringOn } from './recordings.js';

const RELEASED_SCHEMA_VERSION = 9;
const logger = { info() {}, warn() {}, error: console.error };

const outcome = {
  good: { status: 'committed', effects: ['reserved', 'charged'], requests: 1 },
  declined: { status: 'aborted', effects: ['reserved', 'declined', 'released'], requests: 1 },
  false: { status: 'aborted', effects: ['reserved', 'released'], requests: 1 },
  deadlock: { status: 'committed', effects: ['reserved', 'charged'], requests: 2 },
};

describeOn(postgres, 'the service of the build 1075dae7', (server) => {
  const restore = restoringOn(server);

  it('finds the waiting sagas of that build by their tags, and finishes them', async () => {
    const database = await restore(dumpIn('1075dae7/embedded.sql.gz'), RELEASED_SCHEMA_VERSION);
    expect(await resume({ database, logger, until })).toEqual(outcome);
  });
});
