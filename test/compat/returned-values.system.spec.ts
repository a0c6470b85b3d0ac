/** The program of the build 47625960 runs with today's libraries, and its results that look like failures still commit. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { schemaStatements } from '@assent/participant/schema';
import { describeOn, postgres, type TestDatabase } from '../support/databases.js';
import { queryOnce } from '../support/sql-connection.js';
import { until } from '../support/until.js';
import { resume, run } from './47625960/program.js';

const RELEASED_SCHEMA_VERSION = 9;
const logger = { info() {}, warn() {}, error: console.error };

const confirmed = ['reserved', 'confirmed'];
const outcome = {
  calls: ['returned', 'threw'],
  waiting: ['committed', { ok: false }, confirmed],
  repeated: ['committed', null, confirmed],
  unknown: ['aborted', 'rejection', []],
};

describeOn(postgres, 'the program of the build 47625960', (server) => {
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

  it('repeats an order of that build without buying again, and finishes its saga', async () => {
    await queryOnce(database.url, gunzipSync(readFileSync(join(__dirname, '47625960/embedded.sql.gz'))).toString());
    await migrate(RELEASED_SCHEMA_VERSION);
    expect(await resume({ database: database.url, logger, until })).toEqual(outcome);
  });
});
