/** The program of the build fa48554d runs with today's libraries: its own writes are sent, and a repeated key runs its method again. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { schemaStatements } from '@assent/participant/schema';
import { describeOn, postgres, type TestDatabase } from '../support/databases.js';
import { queryOnce } from '../support/sql-connection.js';
import { until } from '../support/until.js';
import { captureWarnings } from '../support/warnings.js';
import { resume, run } from './fa48554d/program.js';

const RELEASED_SCHEMA_VERSION = 9;
const logger = { info() {}, warn() {}, error: console.error };

const boughtOnce = ['asked', 'reserved', 'confirmed', 'asked'];
const outcome = {
  tea: { answer: ['ordered tea', 'committed'], effects: boughtOnce },
  'sold-out': { answer: ['OUT_OF_STOCK', true], effects: ['asked', 'asked'] },
  free: { answer: ['ordered free', 'committed'], effects: ['asked', 'asked'] },
  undefined: { answer: ['ordered undefined', 'committed'], effects: boughtOnce },
};

captureWarnings('idempotencyKey', 'outsideTransaction');

describeOn(postgres, 'the program of the build fa48554d', (server) => {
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

  it('repeats the keys of that build without buying again', async () => {
    await queryOnce(database.url, gunzipSync(readFileSync(join(__dirname, 'fa48554d/embedded.sql.gz'))).toString());
    await migrate(RELEASED_SCHEMA_VERSION);
    expect(await resume({ database: database.url, logger, until })).toEqual(outcome);
  });
});
