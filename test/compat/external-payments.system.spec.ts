/** Today's libraries finish the payments of the build ed75a21b, whose provider gets the same requests with the same keys. */
import { describeOn, postgres } from '../support/databases.js';
import { until } from '../support/until.js';
import { resume } from './ed75a21b/program.js';
import { dumpIn, restoringOn } from './recordings.js';

const RELEASED_SCHEMA_VERSION = 9;
const logger = { info() {}, warn() {}, error() {} };

const authorizeLost = 'authorize 98735638-c9a1-4bab-8bc3-8b23d4292bd1';
const outcome = {
  good: {
    signal: 'accepted',
    status: 'committed',
    requests: ['authorize e076b716-153c-47c1-8ab3-c4f3cf3a7858', 'capture payment-good d1883a83-e34b-44b0-80f1-fafcb96105f1'],
  },
  declined: { signal: 'signal_refused', status: 'aborted', requests: ['authorize 1c6548e2-944a-4034-8fe2-7ab91fa0a924'] },
  lost: {
    signal: 'accepted',
    status: 'committed',
    requests: [authorizeLost, authorizeLost, 'capture payment-lost d9d8ca92-1179-47c6-8a9c-8fa025a0cb6a'],
  },
  cancelled: {
    signal: 'accepted',
    status: 'aborted',
    requests: ['authorize 8fd229d1-b267-4c68-8160-a56eaf311284', 'release payment-cancelled 2cc0b5a0-c937-410e-8607-391e06505d15'],
  },
};

describeOn(postgres, 'the service of the build ed75a21b', (server) => {
  const restore = restoringOn(server);

  it('captures or releases the payments that this build has authorized', async () => {
    const database = await restore(dumpIn('ed75a21b/embedded.sql.gz'), RELEASED_SCHEMA_VERSION);
    expect(await resume({ database, logger, until })).toEqual(outcome);
  });
});
