import { barrierSuite } from '../../../test/support/barrier-suite.js';
import { describeOnEachDatabaseInCi } from '../../../test/support/data-sources.js';
import { runService } from '../../../test/support/running-service.js';

describeOnEachDatabaseInCi('a branch behind the barrier, called over HTTP', (open) =>
  barrierSuite(open, {
    start: async (database) => runService(await database()),
    busy: { status: 425, body: { code: 'still_running' } },
  }),
);
