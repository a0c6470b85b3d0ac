/** Today's libraries finish the sagas that the build 9cb6eff6 left open in an embedded coordinator. */
import { describeOn, postgres } from '../support/databases.js';
import { queryOnce } from '../support/sql-connection.js';
import { until } from '../support/until.js';
import { resume } from './9cb6eff6/program.js';
import { dumpIn, restoringOn } from './recordings.js';

const RELEASED_SCHEMA_VERSION = 7;
const logger = { info() {}, warn() {}, error: console.error };

const outcome = {
  ends: {
    unmarked: ['committed', { isInsured: false }],
    marked: ['committed', { isInsured: true }],
    approved: ['committed', { booked: 'approved:0', verdict: 'yes' }],
    declined: ['aborted', 'NOT_APPROVED'],
    large: ['committed', { booked: 'large:20000', verdict: 'yes' }],
    greeted: ['committed', { text: 'hello' }],
    parent: ['committed', { parts: ['parent-a:0', 'parent-b:0'], verdict: 'yes' }],
    'declined-parent': ['aborted', 'NOT_APPROVED'],
    delegated: ['committed', { booked: 'delegated:0', verdict: 'yes' }],
    inline: ['committed', 'charged'],
  },
  booked: ['approved', 'delegated', 'greeted', 'inline', 'large', 'marked', 'marked-insurance', 'parent-a', 'parent-b', 'unmarked'],
  charges: 1,
};

describeOn(postgres, 'the service of the build 9cb6eff6', (server) => {
  const restore = restoringOn(server);

  it('finishes sagas that wait for a signal, are inside an inline step, have children or have a marker', async () => {
    const database = await restore(dumpIn('9cb6eff6/embedded.sql.gz'), RELEASED_SCHEMA_VERSION);
    // Otherwise the sagas would time out some days after the recording.
    await queryOnce(database, 'UPDATE assent.retry_policy SET deadline_ms = NULL');
    expect(await resume({ database, logger, until })).toEqual(outcome);
  });
});
