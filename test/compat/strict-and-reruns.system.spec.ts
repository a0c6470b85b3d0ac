/** The program of the build 30150dad runs with today's libraries, and finishes the sagas and events that the build left open. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { schemaStatements } from '@assent/participant/schema';
import { describeOn, postgres, type TestDatabase } from '../support/databases.js';
import { queryOnce } from '../support/sql-connection.js';
import { until } from '../support/until.js';
import { resume, run } from './30150dad/program.js';

const RELEASED_SCHEMA_VERSION = 9;
/** The program makes events and sagas fail on purpose, which the library logs as errors. */
const logger = { info() {}, warn() {}, error() {} };

const orders = ['rerun-singly', 'rerun-by-job', 'rerun-later'];
const outcome = {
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
  const dump = gunzipSync(readFileSync(join(__dirname, '30150dad/embedded.sql.gz'))).toString();
  const ageMs = Date.now() - RECORDED_AT_MS;
  return dump.replace(/^INSERT INTO public\..*$/gm, (row) => row.replace(/\b\d{13}\b/g, (atMs) => String(Number(atMs) + ageMs)));
}

describeOn(postgres, 'the program of the build 30150dad', (server) => {
  let database: TestDatabase;
  beforeEach(async () => {
    database = await server.createDatabase();
  });
  afterEach(() => database.drop());

  const migrate = async (from: number) =>
    queryOnce(`${database.url}?schema=public`, (await schemaStatements({ database: 'postgres', from })).join(';'));

  it('works as with that build', async () => {
    await migrate(0);
    expect(await run({ database: database.url, logger, until })).toEqual({ ...outcome, wasParked: false });
  });

  it('finishes a parked saga, reruns and batched steps, and releases its held events in order', async () => {
    await queryOnce(database.url, recentDump());
    await migrate(RELEASED_SCHEMA_VERSION);
    expect(await resume({ database: database.url, logger, until })).toEqual({ ...outcome, wasParked: true });
  });
});
