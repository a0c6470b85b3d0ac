/** The program of the build 1075dae7 runs with today's libraries: a step that is not external stays a transaction that can run again. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { schemaStatements } from '@assent/participant/schema';
import { describeOn, postgres, type TestDatabase } from '../support/databases.js';
import { queryOnce } from '../support/sql-connection.js';
import { until } from '../support/until.js';
import { run } from './1075dae7/program.js';

const logger = { info() {}, warn() {}, error: console.error };

const outcome = {
  good: { status: 'committed', effects: ['reserved', 'charged'], requests: 1 },
  declined: { status: 'aborted', effects: ['reserved', 'declined', 'released'], requests: 1 },
  false: { status: 'aborted', effects: ['reserved', 'released'], requests: 1 },
  deadlock: { status: 'committed', effects: ['reserved', 'charged'], requests: 2 },
};

describeOn(postgres, 'the program of the build 1075dae7', (server) => {
  let database: TestDatabase;
  beforeEach(async () => {
    database = await server.createDatabase();
  });
  afterEach(() => database.drop());

  it('works as with that build', async () => {
    await queryOnce(`${database.url}?schema=public`, (await schemaStatements({ database: 'postgres', from: 0 })).join(';'));
    expect(await run({ database: database.url, logger, until })).toEqual(outcome);
  });

  it('finds the waiting sagas of that build by their tags, and finishes them', async () => {
    await queryOnce(database.url, gunzipSync(readFileSync(join(__dirname, '1075dae7/embedded.sql.gz'))).toString());
    expect(await run({ database: database.url, logger, until })).toEqual(outcome);
  });
});
