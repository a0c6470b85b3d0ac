import { allServers, describeOn, inMatrix, sqlites } from '../../../../../test/support/databases.js';
import { describeOnNats, type NatsServer, startNats } from '../../../../../test/support/nats.js';
import { barrierSuite } from '../../../test/support/barrier-suite.js';
import { openOn } from '../../../test/support/data-sources.js';
import { runServiceOnNats } from '../../../test/support/nats-service.js';

describeOnNats('over NATS', () => {
  let server: NatsServer;
  beforeAll(async () => {
    server = await startNats();
  });
  afterAll(() => server.stop());

  describeOn([sqlites, inMatrix(allServers)], 'a branch behind the barrier, called over NATS', (dbms) =>
    barrierSuite(openOn(dbms), {
      start: async (database) => runServiceOnNats(await database(), server.url),
      busy: { status: 202 },
    }),
  );
});
