/** The texts of docs/guides/any-language.md work as they are printed. The suites of the examples run its transaction. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Webhook } from 'standardwebhooks';
import { describeOn, inMatrix, mariadb, mysqlServer } from '../support/databases.js';
import { type PostgresServer, startPostgres } from '../support/postgres.js';
import { findProgram } from '../support/programs.js';
import { testFolder } from './support/coordinators.js';
import { mysqlSession, postgresSession, type SqlSession, sqliteSession } from './support/sql-session.js';

const page = readFileSync('docs/guides/any-language.md', 'utf8');

it('shows a call with its signatures', () => {
  const [, call = ''] = /```http\n([\s\S]*?)```/.exec(page) ?? [];
  const [head = '', body = ''] = call.trim().split('\n\n');
  const headers = Object.fromEntries([...head.matchAll(/^([\w-]+): (.*)$/gm)].map(([, name, value]) => [name, value]));
  const [key = ''] = /whsec_\w+/.exec(page) ?? [];
  const signedAt = new Date(Number(headers['webhook-timestamp']) * 1_000);
  const sign = (id: string, text = '') => new Webhook(key).sign(id, signedAt, text);
  expect(sign(headers['webhook-id'] ?? '', body)).toBe(headers['webhook-signature']);
  expect(sign(`begun/${headers['webhook-id']}`, headers['assent-begun'])).toBe(headers['assent-begun-signature']);
});

it('shows the saga of the example in Python', () => {
  const [, code = ''] = /```python\n([\s\S]*?)```/.exec(page) ?? [];
  expect(readFileSync('examples/python/hotel.py', 'utf8')).toContain(code);
});

/** The statements under a heading. */
function statementsOf(database: string) {
  const [, text = ''] = new RegExp(`^### ${database}\n+\`\`\`sql\n([\\s\\S]*?)\`\`\``, 'm').exec(page) ?? [];
  const statements = text.split(';').map((statement) => statement.trim());
  const find = (verb: string) => statements.find((statement) => statement.startsWith(verb)) ?? `no ${verb}`;
  return {
    creates: statements.filter((statement) => statement.startsWith('CREATE')),
    ...{ insert: find('INSERT'), select: find('SELECT'), update: find('UPDATE'), remove: find('DELETE') },
  };
}

/** Follows the page with two connections. SQLite lets only one of them write at a time. */
function barrierOf(database: string, begin: string, open: () => Promise<readonly [SqlSession, SqlSession]>): void {
  const { creates, insert, select, update, remove } = statementsOf(database);
  const branch = { gid: 'order-77', branch: 'room', phase: 1 };
  let one: SqlSession;
  let other: SqlSession;
  beforeAll(async () => {
    [one, other] = await open();
    for (const create of creates) await one.run(create);
  });
  afterAll(async () => {
    await one.close();
    await other.close();
  });

  it('accepts one of two calls at the same time, and shows its row to the other', async () => {
    await one.run(begin);
    expect(await one.run(insert, { ...branch, op: 'try' })).toBe(1);
    const isAlone = database === 'SQLite';
    if (isAlone) await one.run('COMMIT');
    await other.run(begin);
    const late = other.run(insert, { ...branch, op: 'cancel' });
    if (!isAlone) await one.run('COMMIT');
    expect(await late).toBe(0);
    expect(await other.run(select, branch)).toEqual([['try', 'succeeded', '']]);
    expect(await other.run(insert, { ...branch, phase: 2, op: 'cancel' })).toBe(1);
    await other.run('COMMIT');
  });

  it('keeps a refusal, but not the refused work', async () => {
    const { phase: _phase, ...refused } = { ...branch, gid: 'order-78' };
    await one.run(begin);
    await one.run(insert, { ...branch, ...refused, op: 'try' });
    await one.run('SAVEPOINT work');
    await one.run(insert, { ...branch, ...refused, phase: 3, op: 'work' });
    await one.run('ROLLBACK TO SAVEPOINT work');
    expect(await one.run(update, { ...refused, outcome: 'rejected', result: '{"code":"SOLD_OUT"}' })).toBe(1);
    await one.run('COMMIT');
    expect(await other.run(select, { ...branch, ...refused })).toEqual([['try', 'rejected', '{"code":"SOLD_OUT"}']]);
    expect(await other.run(select, { ...branch, ...refused, phase: 3 })).toEqual([]);
  });

  it('deletes only old rows', async () => {
    const nowSeconds = Math.floor(Date.now() / 1_000);
    expect(await one.run(remove, { seconds: nowSeconds - 3_600 })).toBe(0);
    expect(await one.run(remove, { seconds: nowSeconds + 3_600 })).toBe(3);
  });
}

describe('the barrier on SQLite', () => {
  const folder = testFolder();
  const file = join(folder.path, 'barrier.sqlite');
  afterAll(() => folder.remove());
  barrierOf('SQLite', 'BEGIN IMMEDIATE', async () => [sqliteSession(file), sqliteSession(file)]);
});

describeOn([mariadb, inMatrix(mysqlServer)], 'the barrier', (server) => {
  barrierOf('MySQL and MariaDB', 'BEGIN', async () => {
    const { url } = await server.createDatabase();
    return [await mysqlSession(url), await mysqlSession(url)];
  });
});

(findProgram('postgres') === null ? describe.skip : describe)('the barrier on PostgreSQL', () => {
  let postgres: PostgresServer;
  barrierOf('PostgreSQL', 'BEGIN', async () => {
    postgres = await startPostgres();
    return [await postgresSession(postgres.url), await postgresSession(postgres.url)];
  });
  // After the hook that closes the sessions.
  afterAll(() => postgres.stop());
});
