import { allServers, describeOn, inMatrix, sqlites } from '../../../../../test/support/databases.js';
import { barrierSuite } from '../../../test/support/barrier-suite.js';
import { openOn } from '../../../test/support/data-sources.js';
import { runService } from '../../../test/support/running-service.js';

describeOn([sqlites, inMatrix(allServers)], 'a branch behind the barrier, called over HTTP', (dbms) =>
  barrierSuite(openOn(dbms), {
    start: async (database) => runService(await database()),
    busy: { status: 425, body: { code: 'still_running' } },
  }),
);
