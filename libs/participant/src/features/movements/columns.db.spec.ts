/** Each type and attribute of a column either works exactly, or is refused at the start or in the first operation. */
import { createPool } from 'mysql2/promise';
import { Pool } from 'pg';
import { describeOn, mainServers, type TestDatabase, type TestServer } from '../../../../../test/support/databases.js';
import { callAt, keptLog, type Sql } from '../../../test/support/plain-pools.js';
import { KEY, newGid } from '../../../test/support/running-service.js';
import { createParticipant, guardPool, type Move, move, placesOf, poolDatabase } from '../../bindings/standalone/index.js';
import { schemaStatements } from '../../databases/schema/index.js';

let database: TestDatabase;
let pool: ReturnType<typeof poolOn>;
let tables = 0;
const closers: (() => Promise<void>)[] = [];

function poolOn(url: string) {
  return url.startsWith('postgres')
    ? guardPool(new Pool({ connectionString: url, max: 1 }))
    : guardPool(createPool({ uri: url, connectionLimit: 1 }));
}

async function sql(text: string): Promise<object[]> {
  const result = await (pool as Sql).query(text);
  return (Array.isArray(result) ? result[0] : (result as { rows: unknown }).rows) as object[];
}

/** Creates a table with the key `id` and the quantities `a` and `b`, and a participant that is not started yet. */
async function shopOn(columns: string, options: object = {}, on = pool) {
  const table = `odd_${++tables}`;
  await sql(`CREATE TABLE ${table} (${columns})`);
  const places = placesOf(table, { columns: ['a', 'b'], refuse: 'SHORT', ...options });
  const database = { ...poolDatabase<Sql>(on), isolationLevel: 'READ COMMITTED' } as const;
  const shop = createParticipant({ name: 'shop', keys: KEY, database, places: [places], logger: keptLog() });
  let planned: Record<'forward' | 'confirm', Move[]>;
  shop.tcc('move', { moves: { try: () => planned.forward, confirm: () => planned.confirm } });
  closers.push(() => shop.stop());
  const tryOf = async (forward: Move[], confirm: Move[] = []) => {
    planned = { forward, confirm };
    const { status, body } = await callAt('http://shop', { gid: newGid(), contract: 'shop.move', op: 'try' }, shop.fetch);
    return status === 204 ? 'moved' : body.code;
  };
  const held = async () => (await sql(`SELECT a, b FROM ${table} ORDER BY id`)).flatMap((row) => Object.values(row).map(Number));
  const fill = (rows: string) => sql(`INSERT INTO ${table} (id, a, b) VALUES ${rows}`);
  return { a: places.a, b: places.b, table, start: () => shop.start(), tryOf, held, fill };
}

type KeyCase = readonly [definition: string, stored: string, given: string, other: string];
const UUID = 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a1';
const KEYS: Readonly<Record<'postgres' | 'mysql', readonly KeyCase[]>> = {
  postgres: [
    ['bpchar PRIMARY KEY', 'cup ', 'cup  ', 'tea'],
    ['UUID PRIMARY KEY', `${UUID}1`, `{${UUID.toUpperCase()}1}`, `${UUID}2`],
  ],
  mysql: [
    ['CHAR(8) CHARACTER SET utf16 PRIMARY KEY', 'cup ', 'cup  ', 'tea'],
    ['INT(5) ZEROFILL PRIMARY KEY', '7', '00007', '8'],
    ['TEXT, PRIMARY KEY (id(10))', 'cup', 'cup', 'tea'],
    ['VARCHAR(8) NOT NULL UNIQUE', 'cup', 'cup', 'tea'],
  ],
};

function working({ type }: TestServer): void {
  const keys: KeyCase[] = [['CHAR(8) PRIMARY KEY', 'cup', 'cup     ', 'tea'], ...KEYS[type === 'postgres' ? type : 'mysql']];
  it.each(keys)('find a key of %s in each of its spellings', async (definition, stored, given, other) => {
    const { a, b, fill, tryOf, held } = await shopOn(`a INT, b INT, id ${definition}`);
    await fill(`('${stored}', 5, 0), ('${other}', 0, 0)`);
    expect(await tryOf([move(1, a(given), b(stored))])).toBe('moved');
    expect(await tryOf([move(3, a(given), a(other)), move(2, a(stored))])).toBe('SHORT');
    expect(await tryOf([move(2, a(given), a(other)), move(2, a(stored))])).toBe('moved');
    expect(await held()).toEqual([0, 1, 2, 0]);
  });

  it('reject a try whose confirm could not store its amount or its key', async () => {
    const { a, b, fill, tryOf, held } = await shopOn('id INT PRIMARY KEY, a DECIMAL(12, 3), b DECIMAL(4, 2)');
    await fill('(1, 500, 0)');
    const pay = (amount: string, to: string) => tryOf([move(amount, a(1))], [move(amount, null, b(to))]);
    expect([await pay('0.001', '1'), await pay('100', '1'), await pay('1', 'one')]).toEqual(Array(3).fill('payload_invalid'));
    expect([await pay('501', '1'), await pay('99.99', '1')]).toEqual(['SHORT', 'moved']);
    expect(await held()).toEqual([400.01, 0]);
  });

  it('lose no units to an overflow, and find padded keys, in any SQL mode', async () => {
    const { a, b, fill, tryOf, held, start } = await shopOn('id CHAR(8) PRIMARY KEY, a INT, b SMALLINT');
    await fill("('cup', 9, 0), ('tea', 0, 32766)");
    await start();
    if (type !== 'postgres') await sql("SET SESSION sql_mode = 'PAD_CHAR_TO_FULL_LENGTH'");
    expect([await tryOf([move(2, a('cup'), b('tea'))]), await tryOf([move(1, a('cup'), b('tea'))])]).toEqual(['payload_invalid', 'moved']);
    expect(await held()).toEqual([8, 0, 0, 32_767]);
  });
}

function refused({ type }: TestServer): void {
  it.each([
    ['b INT GENERATED ALWAYS AS (a + 1) STORED', {}, 'b is generated'],
    [`b INT GENERATED ALWAYS AS ${type === 'postgres' ? 'IDENTITY' : '(a) VIRTUAL'}`, {}, 'b is generated'],
    ['b INT, c INT GENERATED ALWAYS AS (a) STORED', { version: 'c' }, 'c is generated'],
    ['b INT, c TIMESTAMP', { version: 'c' }, 'a version must be a number'],
    ['b INT, c BOOLEAN NOT NULL', { deletedAt: 'c' }, 'every row would count as deleted'],
    ...['REAL', 'BIT(8)', type === 'postgres' ? 'INT[]' : 'YEAR'].map((other): [string, object, string] => [
      `b ${other}`,
      {},
      'must be a whole number',
    ]),
  ])('refuse to start with %s', async (columns, options, words) => {
    await expect((await shopOn(`id INT PRIMARY KEY, a INT, ${columns}`, options)).start()).rejects.toThrow(words);
  });

  it('refuse to start with a column that the account may not update', async () => {
    const user = database.name;
    const limited = poolOn(database.url.replace(/\/\/\w+@/, `//${user}@`));
    const { table, start } = await shopOn('id INT PRIMARY KEY, a INT, b INT', {}, limited);
    closers.push(() => limited.end());
    await sql(`CREATE USER ${user}`);
    for (const grant of ['ALL ON branch_barrier', `SELECT, UPDATE (a) ON ${table}`]) await sql(`GRANT ${grant} TO ${user}`);
    await expect(start()).rejects.toThrow('may not update');
  });
}

describeOn(mainServers, 'declared movements', (server) => {
  beforeAll(async () => {
    database = await server.createDatabase();
    pool = poolOn(database.url);
    for (const statement of await schemaStatements({ database: server.type === 'postgres' ? 'postgres' : 'mysql' })) await sql(statement);
  });
  afterEach(async () => {
    for (const close of closers.splice(0)) await close();
  });
  afterAll(() => pool.end().then(() => database.drop()));
  refused(server);
  working(server);
});
