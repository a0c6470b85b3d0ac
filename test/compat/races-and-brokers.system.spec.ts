/** The program of the build f196a6ec runs with today's libraries, and finishes the sagas and events that the build left open. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { schemaStatements } from '@assent/participant/schema';
import { describeOn, postgres, type TestDatabase } from '../support/databases.js';
import { queryOnce } from '../support/sql-connection.js';
import { until } from '../support/until.js';
import { resume, run } from './f196a6ec/program.js';

const RELEASED_SCHEMA_VERSION = 7;
/** The program makes events fail on purpose, which the library logs as errors. */
const logger = { info() {}, warn() {}, error() {} };

const notes = [{ id: 'a' }, { id: 'b' }];
const outcome = {
  sagas: {
    waiters: [['first-waiter', 'aborted-waiter', 'second-waiter', 'in-outbox'], 'waiting'],
    ends: {
      approved: ['committed', { key: 'approved', value: 'yes' }],
      cancelled: ['committed', { key: 'cancelled', value: {} }],
      kept: ['committed', { key: 'cancelled', value: {} }],
      refunding: ['committed', {}],
      asleep: ['committed', 'rested'],
      freed: ['committed', notes],
      taken: ['committed', notes],
      continued: ['committed', { text: 'hello' }],
      'behind-successor': ['committed', 'rested'],
      holder: ['committed', {}],
      'first-waiter': ['committed', {}],
      'aborted-waiter': ['aborted', null],
      'second-waiter': ['committed', {}],
      'in-outbox': ['committed', {}],
      long: ['aborted', 'NOT_APPROVED'],
    },
  },
  events: {
    failed: ['large'],
    deadLetters: [
      ['catalogue', 'priced'],
      ['shop.unhandled', expect.any(String)],
      ['shop.unhandled', expect.any(String)],
      ['warehouse', 'placed'],
    ],
    discarded: [['warehouse', 'placed']],
    replays: [{ kind: 'handled' }, { kind: 'stale' }],
    isNew: false,
  },
  effects: {
    approved: ['booked'],
    cancelled: ['booked', 'not booked'],
    kept: ['booked'],
    refunding: ['charged', 'refunded', 'cancelled'],
    continued: ['month 1', 'month 2', 'month 3'],
    account: ['holder', 'first-waiter', 'second-waiter', 'in-outbox'].flatMap((gid) => [`opened by ${gid}`, `closed by ${gid}`]),
    long: ['guest', 'not guest'].flatMap((what) => Array.from({ length: 20 }, () => what)),
    'events of ada': ['handled', 'after-dead', 'dead'],
    'events of bob': ['in-broker', 'large', 'behind'],
    'events of cyd': ['waiting', 'also-waiting'],
    'events of tea': ['new-price'],
  },
};

/** Otherwise the cleanup would forget the recorded events a month after the recording. */
const makeRecent = (nowMs: number) => `
  UPDATE outcome_inbox SET handled_at = ${nowMs} WHERE handled_at < ${nowMs};
  UPDATE outcome_newest SET handled_at = ${nowMs} WHERE handled_at < ${nowMs};
  UPDATE outbox_used_id SET used_at = ${nowMs};
  UPDATE dead_letter SET ended_at = ${nowMs} WHERE ended_at IS NOT NULL;
  UPDATE outbox_message SET created_at = ${nowMs}, ended_at = ${nowMs} WHERE ended_at IS NOT NULL`;

describeOn(postgres, 'the program of the build f196a6ec', (server) => {
  let database: TestDatabase;
  beforeEach(async () => {
    database = await server.createDatabase();
  });
  afterEach(() => database.drop());

  const migrate = async (from: number) =>
    queryOnce(`${database.url}?schema=public`, (await schemaStatements({ database: 'postgres', from })).join(';'));

  /** The program reads the waiters as soon as the outbox's saga is stored, but the coordinator queues it for its lock only afterwards. */
  async function untilSettled(what: string, condition: () => Promise<boolean>): Promise<void> {
    await until(what, condition);
    if (what !== 'the outbox has started its saga') return;
    const ticket = "SELECT gid FROM assent.lock_ticket WHERE gid = 'in-outbox'";
    await until('that saga is in the queue of its lock', async () => (await queryOnce(database.url, ticket)).length > 0);
  }

  it('works as with that build', async () => {
    await migrate(0);
    expect(await run({ database: database.url, logger, until: untilSettled })).toEqual(outcome);
  });

  it('finishes sagas in races, successors and waiters for a lock, and continues with its outbox, inbox and dead letters', async () => {
    await queryOnce(database.url, gunzipSync(readFileSync(join(__dirname, 'f196a6ec/embedded.sql.gz'))).toString());
    await queryOnce(`${database.url}?schema=public`, makeRecent(Date.now()));
    await migrate(RELEASED_SCHEMA_VERSION);
    expect(await resume({ database: database.url, logger, until: untilSettled })).toEqual(outcome);
  });
});
