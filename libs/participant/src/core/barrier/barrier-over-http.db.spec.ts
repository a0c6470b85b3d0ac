import { barrierSuite } from '../../../test/support/barrier-suite.js';
import { describeOnEachDatabaseInMatrix } from '../../../test/support/data-sources.js';
import { runService } from '../../../test/support/running-service.js';

describeOnEachDatabaseInMatrix('a branch behind the barrier, called over HTTP', (open) =>
  barrierSuite(open, {
    start: async (database) => runService(await database()),
    busy: { status: 425, body: { code: 'still_running' } },
  }),
);
