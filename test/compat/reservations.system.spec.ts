/** The program of the build 804ccf84 runs with today's libraries, and ends the reservations that the build left open. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { schemaStatements } from '@assent/participant/schema';
import { describeOn, postgres, type TestDatabase } from '../support/databases.js';
import { queryOnce } from '../support/sql-connection.js';
import { until } from '../support/until.js';
import { resume, run } from './804ccf84/program.js';

const RELEASED_SCHEMA_VERSION = 9;
/** The program makes a step fail on purpose, which the library logs as an error. */
const logger = { info() {}, warn() {}, error() {} };

const confirmed = ['reserved', 'confirmed'];
const cancelled = ['reserved', 'cancelled'];
const outcome = {
  paid: ['committed', 'paid', confirmed],
  unpaid: ['aborted', 'rejection', cancelled],
  substituted: ['committed', 'substituted', confirmed],
  released: ['committed', 'released', cancelled],
  parent: ['committed', 'parent', confirmed],
  'unpaid-parent': ['aborted', 'rejection', cancelled],
  shipped: ['committed', 'shipped', ['reserved', 'shipped', 'confirmed']],
  registered: ['committed', null, confirmed],
  refused: ['aborted', 'rejection', cancelled],
  failed: ['aborted', 'error', cancelled],
};

describeOn(postgres, 'the program of the build 804ccf84', (server) => {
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

  it('confirms or cancels the reservations of waiting sagas and of their children', async () => {
    await queryOnce(database.url, gunzipSync(readFileSync(join(__dirname, '804ccf84/embedded.sql.gz'))).toString());
    await migrate(RELEASED_SCHEMA_VERSION);
    expect(await resume({ database: database.url, logger, until })).toEqual(outcome);
  });
});
