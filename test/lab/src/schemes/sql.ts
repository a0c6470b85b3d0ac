/**
 * Schemes on an SQL database. Most take all lines of an order in one local transaction, sorted by SKU, and insert a row for each line, whose
 * primary key stops a repeated order.
 */
import { randomInt, randomUUID } from 'node:crypto';
import { Database, isDuplicate, OutdatedError, type Session } from '../database.js';
import type { Answer, CheckName, Gap, Line, Order, Scheme, Servers, Stock } from '../scheme.js';

export type Take = (database: Database, order: Order, gap: Gap) => Promise<Answer>;

/** Takes one line. Returns false if there are too few units. */
type TakeLine = (session: Session, line: Line, gap: Gap) => Promise<boolean>;

/** How the units of a SKU are stored. `read` returns `available` and a `version`. */
interface Shelf {
  readonly fill: string;
  readonly read: string;
}

const row: Shelf = {
  fill: 'INSERT INTO stock (sku, available) VALUES (:sku, :units)',
  read: 'SELECT available, version FROM stock WHERE sku = :sku',
};

const BUCKETS = 16;
const spread = (units: string) => `${units} DIV ${BUCKETS} + (number < ${units} MOD ${BUCKETS})`;
const buckets: Shelf = {
  fill: `INSERT INTO bucket (sku, number, available) SELECT :sku, number, ${spread(':units')} FROM (SELECT seq AS number FROM seq_0_to_${BUCKETS - 1}) AS numbers`,
  read: 'SELECT SUM(available) AS available, 0 AS version FROM bucket WHERE sku = :sku',
};

/** Each event has the units that are left after it, so that a reader needs only the last one. */
const events: Shelf = {
  fill: 'INSERT INTO event (sku, version, available) VALUES (:sku, 0, :units)',
  read: 'SELECT available, version FROM event WHERE sku = :sku ORDER BY version DESC LIMIT 1',
};

const tables = `
  CREATE TABLE IF NOT EXISTS stock (sku VARCHAR(64) PRIMARY KEY, available INT NOT NULL, version BIGINT NOT NULL DEFAULT 0);
  CREATE TABLE IF NOT EXISTS bucket (sku VARCHAR(64), number INT, available INT NOT NULL, PRIMARY KEY (sku, number));
  CREATE TABLE IF NOT EXISTS event (sku VARCHAR(64), version BIGINT, available INT NOT NULL, PRIMARY KEY (sku, version));
  CREATE TABLE IF NOT EXISTS order_line (order_id VARCHAR(64), sku VARCHAR(64), PRIMARY KEY (order_id, sku));
  CREATE TABLE IF NOT EXISTS order_note (order_id VARCHAR(64), INDEX (order_id))`;

const guarded: TakeLine = async (session, { sku, quantity }) =>
  (await session.change('UPDATE stock SET available = available - :quantity WHERE sku = :sku AND available >= :quantity', {
    sku,
    quantity,
  })) > 0;

/** `write` may use what was read (`:seen`, `:version`) and the units that are `:left` then. If it finds no row, the order reads anew. */
export function readThen(write: string, lock = '', { read } = row): TakeLine {
  return async (session, { sku, quantity }, gap) => {
    const [found] = await session.rows<{ available: number; version: number }>(`${read} ${lock}`, { sku });
    const { available: seen = 0, version = 0 } = found ?? {};
    if (seen < quantity) return false;
    await gap('read');
    const written = await session.change(write, { sku, quantity, seen, version, left: seen - quantity });
    if (written === 0) throw new OutdatedError();
    return true;
  };
}

const fromOneBucket: TakeLine = async (session, { sku, quantity }) => {
  const update = 'UPDATE bucket SET available = available - :quantity WHERE sku = :sku AND number = :number AND available >= :quantity';
  return (await session.change(update, { sku, quantity, number: randomInt(BUCKETS) })) > 0;
};

/** Locks all buckets in the order of their key, and spreads the rest evenly. */
const fromAllBuckets: TakeLine = async (session, { sku, quantity }) => {
  const all = await session.rows<{ available: number }>('SELECT available FROM bucket WHERE sku = :sku ORDER BY number FOR UPDATE', {
    sku,
  });
  const left = all.reduce((sum, { available }) => sum + available, 0) - quantity;
  return left >= 0 && (await session.change(`UPDATE bucket SET available = ${spread(':left')} WHERE sku = :sku`, { sku, left })) > 0;
};

const uniqueLine = 'INSERT INTO order_line (order_id, sku) VALUES (:id, :sku)';

/** Takes all lines in one local transaction. `record` is the statement that stores each line of the order, if any. */
export function together(takeLine: TakeLine, record: string | null = uniqueLine, isolation?: string): Take {
  return async (database, { id, lines }, gap) => {
    const sorted = [...lines].sort((a, b) => (a.sku < b.sku ? -1 : 1));
    const work = async (session: Session) => {
      for (const [index, line] of sorted.entries()) {
        if (index > 0) await gap('line');
        if (record !== null) await session.change(record, { id, sku: line.sku });
        if (!(await takeLine(session, line, gap))) return false;
      }
      await gap('commit');
      return true;
    };
    try {
      return (await database.transaction(work, isolation)) ? 'taken' : 'refused';
    } catch (error) {
      if (isDuplicate(error)) return 'taken';
      throw error;
    }
  };
}

/** Takes each line in a local transaction of its own. */
function eachAlone(takeLine: TakeLine): Take {
  return async (database, { lines }, gap) => {
    for (const [index, line] of lines.entries()) {
      if (index > 0) await gap('line');
      if (!(await database.repeated(() => takeLine(database, line, gap)))) return 'refused';
    }
    return 'taken';
  };
}

/** Looks for the order first, without a unique key. */
function lookedUp(take: Take): Take {
  return async (database, order, gap) => {
    const found = await database.rows('SELECT order_id FROM order_note WHERE order_id = :id LIMIT 1', { id: order.id });
    await gap('line');
    return found.length > 0 ? 'taken' : take(database, order, gap);
  };
}

/** One worker takes one order at a time. */
function inQueue(take: Take): Take {
  let last: Promise<unknown> = Promise.resolve();
  return (database, order, gap) => {
    const answer = last.then(() => take(database, order, gap));
    last = answer.catch(() => undefined);
    return answer;
  };
}

const takeFromOne = together(fromOneBucket);
const takeFromAll = together(fromAllBuckets);
/** In the same transaction, the locks on all buckets would lead to deadlocks with the lock on the first. */
const fromBuckets: Take = async (database, order, gap) =>
  (await takeFromOne(database, order, gap)) === 'taken' ? 'taken' : takeFromAll(database, order, gap);

/** The stock of a scheme that takes orders by `take`. An edit of the merchant is an order of a negative quantity. */
export async function openSql(
  { database: url }: Servers,
  take: Take,
  { fill, read }: Shelf = row,
): Promise<Stock & { readonly database: Database }> {
  const database = new Database(url);
  await database.rows(tables);
  return {
    database,
    conflicts: database.conflicts,
    async fill(units) {
      await database.transaction(async (session) => {
        for (const [sku, count] of units) await session.change(fill, { sku, units: count });
        return true;
      });
    },
    take: (order, gap) => take(database, order, gap),
    async adjust(sku, by) {
      await take(database, { id: randomUUID(), lines: [{ sku, quantity: -by }] }, async () => undefined);
    },
    left: async (sku) => (await database.rows<{ available: number }>(read, { sku }))[0]?.available ?? 0,
    close: () => database.close(),
  };
}

function scheme(name: string, how: string, breaks: readonly CheckName[], take: Take, shelf?: Shelf): Scheme {
  return { name, how, breaks, open: (servers) => openSql(servers, take, shelf) };
}

const subtract = 'UPDATE stock SET available = available - :quantity WHERE sku = :sku';
const set = 'UPDATE stock SET available = :left WHERE sku = :sku';
export const setVersion = 'UPDATE stock SET available = :left, version = version + 1 WHERE sku = :sku AND version = :version';
const append = 'INSERT IGNORE INTO event (sku, version, available) VALUES (:sku, :version + 1, :left)';

const unguarded = ['race', 'pause', 'late-commit', 'aba', 'together', 'repeat', 'lost-answer', 'basket', 'edit'] as const;
/** Many orders at the same time meet conflicts again and again. */
const SHARE = 0.1;

export const sqlSchemes: readonly Scheme[] = [
  scheme(
    'guarded-order',
    '`UPDATE stock SET available = available - :n WHERE sku = :sku AND available >= :n` + order.',
    [],
    together(guarded),
  ),
  scheme('guarded', 'The same, but without the row for the order.', ['repeat', 'lost-answer'], together(guarded, null)),
  scheme(
    'guarded-lookup',
    'The same, but first checks whether the order is already recorded, in a table that has no unique key.',
    ['repeat'],
    lookedUp(together(guarded, 'INSERT INTO order_note (order_id) VALUES (:id)')),
  ),
  scheme(
    'read-subtract',
    'Per line item: reads the count, then runs `SET available = available - :n`.',
    unguarded,
    eachAlone(readThen(subtract)),
  ),
  scheme('read-set', 'Per line item: reads the count, then runs `SET available = :computed`.', unguarded, eachAlone(readThen(set))),
  scheme(
    'cas-value',
    'Per line item: reads the count, then does a compare-and-set with `SET available = :computed WHERE ... AND available = :seen`.',
    ['aba', 'together', 'repeat', 'lost-answer', 'basket'],
    eachAlone(readThen(`${set} AND available = :seen`)),
  ),
  {
    ...scheme(
      'cas-version',
      '`SET available = :computed, version = version + 1 WHERE ... AND version = :seen` + order. After a conflict, it reads the row again and retries.',
      [],
      together(readThen(setVersion)),
    ),
    share: SHARE,
  },
  scheme('for-update', '`SELECT ... FOR UPDATE`, then UPDATE + order.', [], together(readThen(set, 'FOR UPDATE'))),
  scheme(
    'serial-queue',
    'The same, but a single worker processes one order at a time.',
    [],
    inQueue(together(readThen(set, 'FOR UPDATE'))),
  ),
  {
    ...scheme(
      'share-lock',
      '`SELECT ... LOCK IN SHARE MODE`, then UPDATE + order. A transaction that deadlocks is retried.',
      [],
      together(readThen(set, 'LOCK IN SHARE MODE')),
    ),
    share: SHARE,
  },
  {
    ...scheme(
      'serializable',
      'SELECT, then UPDATE + order, at the isolation level SERIALIZABLE. A transaction that deadlocks is retried.',
      [],
      together(readThen(set), uniqueLine, 'SERIALIZABLE'),
    ),
    share: SHARE,
  },
  scheme(
    'buckets',
    'Splits each SKU into 16 rows, and runs `guarded-order` on a random one. If that row has too few units, a new transaction locks all 16, deducts the units, and spreads the rest evenly.',
    [],
    fromBuckets,
    buckets,
  ),
  {
    ...scheme(
      'events',
      'Inserts an event with the next version and the remaining units + order. A unique key on (sku, version) detects conflicts.',
      [],
      together(readThen(append, '', events)),
      events,
    ),
    share: SHARE,
  },
];
