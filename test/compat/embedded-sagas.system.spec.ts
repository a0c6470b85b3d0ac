/** The program of the build 9cb6eff6, which embeds its coordinator, runs with today's libraries and finishes the sagas that the build left open. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { schemaStatements } from '@assent/participant/schema';
import { describeOn, postgres, type TestDatabase } from '../support/databases.js';
import { queryOnce } from '../support/sql-connection.js';
import { until } from '../support/until.js';
import { resume, run } from './9cb6eff6/program.js';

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

describeOn(postgres, 'the program of the build 9cb6eff6', (server) => {
  let database: TestDatabase;
  beforeEach(async () => {
    database = await server.createDatabase();
  });
  afterEach(() => database.drop());

  const migrate = async (from: number) =>
    queryOnce(`${database.url}?schema=public`, (await schemaStatements({ database: 'postgres', from })).join(';'));

  it('works as with that build', async () => {
    await migrate(0);
    expect(await run({ database: database.url, logger, until })).toEqual(outcome);
  });

  it('finishes sagas that wait for a signal, are inside an inline step, have children or have a marker', async () => {
    await queryOnce(database.url, gunzipSync(readFileSync(join(__dirname, '9cb6eff6/embedded.sql.gz'))).toString());
    // Otherwise the sagas would time out some days after the recording.
    await queryOnce(database.url, 'UPDATE retry_policy SET deadline_ms = NULL');
    await migrate(RELEASED_SCHEMA_VERSION);
    expect(await resume({ database: database.url, logger, until })).toEqual(outcome);
  });
});
