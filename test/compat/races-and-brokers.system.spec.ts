/** Today's libraries finish the sagas and events that the build f196a6ec left open. */
import { describeOn, postgres } from '../support/databases.js';
import { queryOnce } from '../support/sql-connection.js';
import { until } from '../support/until.js';
import { resume } from './f196a6ec/program.js';
import { dumpIn, restoringOn } from './recordings.js';

const RELEASED_SCHEMA_VERSION = 7;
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

/** The program reads the waiters as soon as the outbox's saga is stored, but the coordinator queues it for its lock only afterwards. */
function untilSettledIn(database: string) {
  return async (what: string, condition: () => Promise<boolean>) => {
    await until(what, condition);
    if (what !== 'the outbox has started its saga') return;
    const ticket = "SELECT gid FROM assent.lock_ticket WHERE gid = 'in-outbox'";
    await until('that saga is in the queue of its lock', async () => (await queryOnce(database, ticket)).length > 0);
  };
}

describeOn(postgres, 'the service of the build f196a6ec', (server) => {
  const restore = restoringOn(server);

  it('finishes sagas in races, successors and waiters for a lock, and continues with its outbox, inbox and dead letters', async () => {
    const database = await restore(dumpIn('f196a6ec/embedded.sql.gz'), RELEASED_SCHEMA_VERSION);
    await queryOnce(`${database}?schema=public`, makeRecent(Date.now()));
    expect(await resume({ database, logger, until: untilSettledIn(database) })).toEqual(outcome);
  });
});
