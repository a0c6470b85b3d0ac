/** One payment from a hot account, written in each of the ways in which the MySQL drivers can send a statement. */

export interface Way {
  readonly client: 'mysql2' | 'mariadb' | 'typeorm';
  readonly method: 'query' | 'execute' | 'batch';
  /** By default, each statement is sent by itself. */
  readonly as?: 'one string' | 'procedure';
  /** The options of the driver. */
  readonly options?: object;
}

export const ways: Readonly<Record<string, Way>> = {
  'mysql2-query': { client: 'mysql2', method: 'query' },
  'mysql2-execute': { client: 'mysql2', method: 'execute' },
  'mysql2-small-cache': { client: 'mysql2', method: 'execute', options: { maxPreparedStatements: 2 } },
  'mysql2-string': { client: 'mysql2', method: 'query', as: 'one string', options: { multipleStatements: true } },
  'mysql2-call': { client: 'mysql2', method: 'query', as: 'procedure' },
  'mariadb-query': { client: 'mariadb', method: 'query' },
  // The cache is too small for a payment, so each statement is new on its connection.
  'mariadb-execute': { client: 'mariadb', method: 'execute', options: { prepareCacheLength: 2 } },
  'mariadb-no-cache': { client: 'mariadb', method: 'execute', options: { prepareCacheLength: 0 } },
  'mariadb-batch': { client: 'mariadb', method: 'batch' },
  'mariadb-no-bulk': { client: 'mariadb', method: 'batch', options: { bulk: false } },
  'mariadb-string': { client: 'mariadb', method: 'query', as: 'one string', options: { multipleStatements: true } },
  'mariadb-call': { client: 'mariadb', method: 'query', as: 'procedure' },
  typeorm: { client: 'typeorm', method: 'query' },
};

export const OPENING_BALANCE = 1_000_000;
/** The numbers of the lines that each payment writes. */
export const LINES = [1, 2];

/** A line has no unique key apart from its id, so that one which is written twice shows. */
export const ledgerSchema = [
  'CREATE TABLE account (id INT PRIMARY KEY, balance INT NOT NULL)',
  'CREATE TABLE line (id INT AUTO_INCREMENT PRIMARY KEY, gid VARCHAR(64) NOT NULL, number INT NOT NULL)',
  `INSERT INTO account VALUES (1, ${OPENING_BALANCE}), (2, 0)`,
  `CREATE PROCEDURE pay(payment VARCHAR(64), amount INT) BEGIN
    UPDATE account SET balance = balance + amount WHERE id = 2;
    INSERT INTO line (gid, number) VALUES (payment, 1), (payment, 2);
    UPDATE account SET balance = balance - amount WHERE id = 1 AND balance >= amount;
    SELECT ROW_COUNT() AS affectedRows;
  END`,
];

const WRITE_LINE = 'INSERT INTO line (gid, number) VALUES (?, ?)';
const CREDIT = 'UPDATE account SET balance = balance + ? WHERE id = ?';
const DEBIT = 'UPDATE account SET balance = balance - ? WHERE id = 1 AND balance >= ?';

export type Sender = Record<Way['method'], (sql: string, values: unknown[]) => Promise<unknown>>;

interface Changed {
  readonly affectedRows: number | bigint;
}

/** Returns false if the balance is too low. The debit comes last, when a conflict can make it report that it has changed no row. */
export async function pay(way: Way, tx: Sender, gid: string, amount: number): Promise<boolean> {
  const send = async (sql: string, values: unknown[]) => {
    const response = await tx[way.method](sql, values);
    return way.client === 'mysql2' ? (response as unknown[])[0] : response;
  };
  if (way.as === 'procedure') {
    const [[debit]] = (await send('CALL pay(?, ?)', [gid, amount])) as [[Changed]];
    return debit.affectedRows > 0;
  }
  const lines = LINES.map((number) => [gid, number]);
  // Round trips are most of the cost of a call.
  const isSentSingly = way.as === undefined && way.method !== 'batch';
  const batches = [
    isSentSingly ? { sql: `${WRITE_LINE}, (?, ?)`, rows: [lines.flat()] } : { sql: WRITE_LINE, rows: lines },
    { sql: CREDIT, rows: [[amount, 2]] },
    { sql: DEBIT, rows: [[amount, amount]] },
  ];
  const statements = batches.flatMap(({ sql, rows }) => rows.map((values) => ({ sql, values })));
  const responses: unknown[] = [];
  if (way.as === 'one string') {
    const text = statements.map(({ sql }) => sql).join('; ');
    const values = statements.flatMap((statement) => statement.values);
    responses.push(await send(text, values));
  } else if (way.method === 'batch') {
    for (const { sql, rows } of batches) responses.push(await send(sql, rows));
  } else {
    for (const { sql, values } of statements) responses.push(await send(sql, values));
  }
  return (responses.flat().at(-1) as Changed).affectedRows > 0;
}
