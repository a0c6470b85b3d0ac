/** The program of the build 86f81faf runs with today's libraries: a return commits, so does `false`, and work is repeated after a deadlock. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { schemaStatements } from '@assent/participant/schema';
import { describeOn, postgres, type TestDatabase } from '../support/databases.js';
import { queryOnce } from '../support/sql-connection.js';
import { until } from '../support/until.js';
import { captureWarnings } from '../support/warnings.js';
import { run } from './86f81faf/program.js';

const RELEASED_SCHEMA_VERSION = 9;
const logger = { info() {}, warn() {}, error: console.error };

const effects = ['reserved', 'stored', 'confirmed'];
const outcomeWith = (value: (first: string) => string) => ({
  tea: { answer: [value('ordered in run 1'), 'committed'], effects },
  'sold-out': { answer: ['OUT_OF_STOCK', true], effects: [] },
  returned: { answer: [value('ordered without a row'), 'committed'], effects: ['reserved', 'confirmed'] },
  false: { answer: [value('ordered in run 1'), 'committed'], effects },
  deadlock: { answer: [value('ordered in run 2'), 'committed'], effects },
});

captureWarnings('commitWith', 'commitsOnReturn');

describeOn(postgres, 'the program of the build 86f81faf', (server) => {
  let database: TestDatabase;
  beforeEach(async () => {
    database = await server.createDatabase();
  });
  afterEach(() => database.drop());

  async function migrate(from: number): Promise<void> {
    const statements = await schemaStatements({ database: 'postgres', from });
    await queryOnce(`${database.url}?schema=public`, statements.join(';'));
  }

  it('works as with that build', async () => {
    await migrate(0);
    expect(await run({ database: database.url, logger, until })).toEqual(outcomeWith((first) => first));
  });

  it('repeats the keys of that build without running their methods again', async () => {
    await queryOnce(database.url, gunzipSync(readFileSync(join(__dirname, '86f81faf/embedded.sql.gz'))).toString());
    await migrate(RELEASED_SCHEMA_VERSION);
    expect(await run({ database: database.url, logger, until })).toEqual(outcomeWith(() => 'ordered before'));
  });
});
