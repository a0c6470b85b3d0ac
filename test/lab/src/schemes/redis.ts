/** Schemes on Redis, alone or with an SQL database. */
import { randomUUID } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { isDuplicate } from '../database.js';
import type { Answer, CheckName, Gap, Order, Scheme, Servers, Stock } from '../scheme.js';
import { connectRedis, giveBackScript, keysOf, type Redis, runScript, takeScript } from './redis-client.js';
import { RedisLog } from './redis-log.js';
import { openSql, readThen, setVersion, together } from './sql.js';

type Take = (redis: Redis, order: Order, gap: Gap) => Promise<Answer>;

/** Schemes share Redis, but no keys. */
const keysIn = (name: string) => keysOf(name);

/** Redis alone has the stock. */
async function openRedis({ redis: url }: Servers, name: string, take: Take): Promise<Stock & { readonly redis: Redis }> {
  const redis = await connectRedis(url);
  const { stock } = keysIn(name);
  return {
    redis,
    async fill(units) {
      await redis.hSet(stock, Object.fromEntries([...units].map(([sku, count]) => [sku, String(count)])));
    },
    take: (order, gap) => take(redis, order, gap),
    async adjust(sku, by) {
      await redis.hIncrBy(stock, sku, by);
    },
    left: async (sku) => Number(await redis.hGet(stock, sku)),
    close: async () => redis.destroy(),
  };
}

/** Counts each line down by itself. A negative result means that it is refused; `givesBack` says whether the units return then. */
function countDown(name: string, givesBack: 'gives-back' | 'keeps'): Take {
  const { stock } = keysIn(name);
  return async (redis, { lines }, gap) => {
    for (const [index, { sku, quantity }] of lines.entries()) {
      if (index > 0) await gap('line');
      if ((await redis.hIncrBy(stock, sku, -quantity)) >= 0) continue;
      if (givesBack === 'gives-back') for (const line of lines.slice(0, index + 1)) await redis.hIncrBy(stock, line.sku, line.quantity);
      return 'refused';
    }
    return 'taken';
  };
}

const scripted = async (redis: Redis, name: string, { id, lines }: Order): Promise<Answer> =>
  (await runScript(redis, takeScript, keysIn(name), id, lines)) ? 'taken' : 'refused';

function redisScheme(name: string, how: string, breaks: readonly CheckName[], take: Take): Scheme {
  return { name, how, breaks, open: (servers) => openRedis(servers, name, take) };
}

/** Takes the units in Redis while a transaction that logs the order is open. After an error, the units are returned. */
async function openLogOpen(servers: Servers): Promise<Stock> {
  const name = 'redis-log-open';
  const { redis, ...stock } = await openRedis(servers, name, async () => 'refused');
  const sql = await openSql(
    servers,
    together(async () => true),
  );
  const takeLogged = async (order: Order, gap: Gap): Promise<Answer> => {
    try {
      const isTaken = await sql.database.transaction(async (session) => {
        await session.change("INSERT INTO order_line (order_id, sku) VALUES (:id, '')", { id: order.id });
        const answer = await scripted(redis, name, order);
        await gap('commit');
        return answer === 'taken';
      });
      return isTaken ? 'taken' : 'refused';
    } catch (error) {
      if (isDuplicate(error)) return 'taken';
      await runScript(redis, giveBackScript, keysIn(name), order.id);
      throw error;
    }
  };
  return { ...stock, take: takeLogged, close: () => Promise.all([stock.close(), sql.close()]).then(() => undefined) };
}

/** Prepares a message, takes the units in Redis, and submits the message. Its delivery writes the table. */
async function openMessage(servers: Servers): Promise<Stock> {
  const name = 'redis-message';
  const { redis, ...stock } = await openRedis(servers, name, async () => 'refused');
  const sql = await openSql(
    servers,
    together(async () => true),
  );
  const { database } = sql;
  await database.rows('CREATE TABLE IF NOT EXISTS message (id VARCHAR(64) PRIMARY KEY, content JSON, state VARCHAR(9))');
  const setState = (id: string, state: string) =>
    database.change("UPDATE message SET state = :state WHERE id = :id AND state = 'prepared'", { id, state });
  return {
    async fill(units) {
      await stock.fill(units);
      await sql.fill(units);
    },
    async take(order, gap) {
      const { id, lines } = order;
      await database.change("INSERT IGNORE INTO message VALUES (:id, :content, 'prepared')", { id, content: JSON.stringify(lines) });
      const answer = await scripted(redis, name, order);
      await gap('commit');
      await setState(id, answer === 'taken' ? 'submitted' : 'refused');
      return answer;
    },
    async adjust(sku, by) {
      await database.change('UPDATE stock SET available = available + :by WHERE sku = :sku', { sku, by });
      await stock.adjust(sku, by);
    },
    left: sql.left,
    /** Asks Redis about messages that were never submitted, and delivers the submitted ones. */
    async repair() {
      for (const { id } of await database.rows<{ id: string }>("SELECT id FROM message WHERE state = 'prepared'"))
        await setState(id, (await redis.exists(keysIn(name).order + id)) === 1 ? 'submitted' : 'refused');
      await database.rows(`UPDATE stock JOIN (SELECT line.sku, SUM(line.quantity) AS units FROM message,
        JSON_TABLE(content, '$[*]' COLUMNS (sku VARCHAR(64) PATH '$.sku', quantity INT PATH '$.quantity')) AS line
        WHERE state = 'submitted' GROUP BY line.sku) AS sold ON sold.sku = stock.sku SET available = available - units;
        UPDATE message SET state = 'delivered' WHERE state = 'submitted'`);
    },
    close: () => Promise.all([stock.close(), sql.close()]).then(() => undefined),
  };
}

const LEASE_MS = 500;
const unlock = "if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end";

/** The order holds a lock in Redis for each SKU, with a lease. `writeOf` gets a number that is higher for each later holder. */
async function openLocked(servers: Servers, name: string, writeOf: (token: number) => string) {
  const redis = await connectRedis(servers.redis);
  const keyOf = (sku: string) => `{${name}}lock:${sku}`;
  const lock = async (sku: string, owner: string) => {
    const key = keyOf(sku);
    const condition = { condition: 'NX', expiration: { type: 'PX', value: LEASE_MS } } as const;
    while ((await redis.set(key, owner, condition)) === null && (await redis.get(key)) !== owner) await setTimeout(2);
    return redis.incr(`{${name}}token`);
  };
  const sql = await openSql(servers, async (database, order, gap) => {
    const owner = randomUUID();
    const take = together(async (session, line, lineGap) => readThen(writeOf(await lock(line.sku, owner)))(session, line, lineGap));
    try {
      return await take(database, order, gap);
    } finally {
      // A lock that stays ends with its lease.
      for (const { sku } of order.lines) await redis.eval(unlock, { keys: [keyOf(sku)], arguments: [owner] }).catch(() => undefined);
    }
  });
  return { ...sql, close: () => sql.close().then(() => redis.destroy()) };
}

/** The merchant's tool does not know the lock. */
async function openLock(servers: Servers): Promise<Stock> {
  const stock = await openLocked(servers, 'redis-lock', () => 'UPDATE stock SET available = :left WHERE sku = :sku');
  const { database } = stock;
  return {
    ...stock,
    async adjust(sku, by) {
      await database.change('UPDATE stock SET available = available + :by WHERE sku = :sku', { sku, by });
    },
  };
}

const fenced = (token: number) => `UPDATE stock SET available = :left, version = ${token} WHERE sku = :sku AND version < ${token}`;
/** A lock lets one order at a time pass. */
const share = 0.1;

export const redisSchemes: readonly Scheme[] = [
  redisScheme(
    'redis-decr',
    'Per line item: runs `HINCRBY stock :sku -:n`, and rejects the order if the result is negative.',
    ['race', 'pause', 'late-commit', 'together', 'repeat', 'lost-answer', 'basket', 'edit', 'caller-killed', 'server-killed'],
    countDown('redis-decr', 'keeps'),
  ),
  redisScheme(
    'redis-items',
    'The same, but returns the deducted units if the order is rejected.',
    ['together', 'repeat', 'lost-answer', 'caller-killed', 'server-killed'],
    countDown('redis-items', 'gives-back'),
  ),
  redisScheme(
    'redis-script',
    'A Redis script deducts all lines atomically, and stores the order under a key to detect retries.',
    ['server-killed'],
    (redis, order) => scripted(redis, 'redis-script', order),
  ),
  {
    name: 'redis-log-open',
    how: 'Inserts a log row in an SQL transaction, runs the Redis script, and then commits. After an error, it returns the units.',
    breaks: ['lost-answer', 'server-killed'],
    open: openLogOpen,
  },
  {
    name: 'redis-message',
    how: 'Prepares a transactional message, runs the Redis script, and submits the message, whose delivery updates the SQL table. The check-back looks for the order in Redis.',
    breaks: ['server-killed'],
    open: openMessage,
  },
  {
    name: 'redis-log',
    how: 'Runs the Redis script, then inserts a row into an SQL log, which is the source of truth. See [below](#a-stock-in-redis).',
    breaks: [],
    open: (servers) => RedisLog.open(servers, 'redis-log'),
  },
  {
    name: 'redis-lock',
    how: 'Acquires a Redis lock with a lease, reads the count, then runs `SET available = :computed` + order.',
    breaks: ['pause', 'late-commit', 'aba', 'edit'],
    share,
    open: openLock,
  },
  {
    name: 'redis-lock-fenced',
    how: 'The same, but with a fencing token: `SET ..., version = :token WHERE version < :token`.',
    breaks: ['late-commit'],
    share,
    open: (servers) => openLocked(servers, 'redis-lock-fenced', fenced),
  },
  {
    name: 'redis-lock-version',
    how: 'The same, but checks `WHERE version = :seen` instead of a token, which is safe even without the lock.',
    breaks: [],
    share,
    open: (servers) => openLocked(servers, 'redis-lock-version', () => setVersion),
  },
];
