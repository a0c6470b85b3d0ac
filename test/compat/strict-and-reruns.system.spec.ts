/** Today's libraries finish the sagas and events that the build 30150dad left open. */
import { describeOn, postgres } from '../support/databases.js';
import { until } from '../support/until.js';
import { resume } from './30150dad/program.js';
import { dumpIn, restoringOn } from './recordings.js';

const RELEASED_SCHEMA_VERSION = 9;
const logger = { info() {}, warn() {}, error() {} };

const orders = ['rerun-singly', 'rerun-by-job', 'rerun-later'];
const outcome = {
  wasParked: true,
  resumed: true,
  ends: [['committed', 'tomorrow'], ...orders.map((item) => ['committed', item]), ['aborted', { missing: 5 }]],
  aborted: orders.toSorted(),
  letters: ['shop:paid:after-failed', 'shop:paid:after-lost', 'shop:placed:after-delayed', 'shop:placed:failed'],
  effects: {
    refused: ['booked'],
    ...Object.fromEntries(orders.map((item) => [item, ['booked', 'released', 'booked']])),
    crates: ['booked', 'released'].flatMap((what) => Array.from({ length: 8 }, () => what)),
    'events of ada': ['handled', 'delayed', 'after-delayed'],
    'events of bob': ['failed', 'after-failed'],
    'events of cyd': ['after-lost'],
    'events of dan': ['first', 'unsent', 'new'],
  },
};

/** A moment shortly after the recording, when the lease of its event relay had ended. */
const RECORDED_AT_MS = 1_798_570_700_000;

/** Moves the times in the service's tables and events to the present. Otherwise the events would be too old a month after the recording. */
function recentDump(): string {
  const dump = dumpIn('30150dad/embedded.sql.gz');
  const ageMs = Date.now() - RECORDED_AT_MS;
  return dump.replace(/^INSERT INTO public\..*$/gm, (row) => row.replace(/\b\d{13}\b/g, (atMs) => String(Number(atMs) + ageMs)));
}

describeOn(postgres, 'the service of the build 30150dad', (server) => {
  const restore = restoringOn(server);

  it('finishes a parked saga, reruns and batched steps, and releases its held events in order', async () => {
    const database = await restore(recentDump(), RELEASED_SCHEMA_VERSION);
    expect(await resume({ database, logger, until })).toEqual(outcome);
  });
});
