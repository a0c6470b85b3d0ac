/** Which statements count as a method's own writes, and what their warnings name. */
import { watchWrites } from '@assent/context';
import { type DatabaseKind, ownWritesOn } from '../sql/index.js';

function subjectsOf(database: DatabaseKind, ...statements: string[]): (string | undefined)[] {
  const warnings: string[] = [];
  const writes = ownWritesOn(database);
  writes.logWith((warning) => warnings.push(warning));
  watchWrites({ name: 'checkout', role: () => 'initiator' }).enter(() => statements.map((sql) => writes.check(sql)));
  return warnings.map((warning) => /writes to the (.*) in a global/.exec(warning)?.[1]);
}

it.each<[DatabaseKind, string, ...string[]]>([
  ['postgres', 'INSERT INTO "public"."Order"("id") VALUES ($1) ON CONFLICT (id) DO UPDATE SET id = 1', 'table "Order"'],
  ['postgres', 'WITH gone AS (DELETE FROM cart RETURNING *)\nUPDATE ONLY bücher SET n = 1', 'table "cart"', 'table "bücher"'],
  ['postgres', "-- note\nINSERT INTO notes VALUES ('); DELETE FROM secret', replace('a', 'b', 'c'))", 'table "notes"'],
  ['postgres', 'COPY orders (id) FROM STDIN', 'table "orders"'],
  ['postgres', 'TRUNCATE TABLE table_orders', 'table "table_orders"'],
  ['mysql', 'INSERT IGNORE INTO `shop`.`order line` VALUES (1) ON DUPLICATE KEY UPDATE n = 1', 'table "order line"'],
  ['mysql', "CALL place_order('secret')", 'database (CALL place_order)'],
  ['sqlite', 'INSERT OR REPLACE INTO orders VALUES (1)', 'table "orders"'],
  ['sqlite', 'INSERT INTO outbox_message VALUES (1)', 'table "outbox_message"'],
  ['sqlite', 'UPDATE outbox_message SET state = 1'],
  ['postgres', 'INSERT INTO "public".branch_barrier VALUES (1)'],
  ['postgres', 'DELETE FROM "query-result-cache"'],
  ['postgres', "SELECT 'DELETE FROM orders' FROM orders FOR UPDATE"],
  ['postgres', 'COPY (SELECT * FROM orders) TO STDOUT'],
  ['mysql', 'SET TRANSACTION ISOLATION LEVEL READ COMMITTED'],
])('names what %s changes with %j', (database, sql, ...subjects) => {
  expect(subjectsOf(database, sql)).toEqual(subjects);
});

it('stops warning if the names never repeat', () => {
  const statements = Array.from({ length: 1_001 }, (_, tenant) => `DELETE FROM cart_${tenant}`);
  expect(subjectsOf('sqlite', ...statements)).toHaveLength(1_000);
});
