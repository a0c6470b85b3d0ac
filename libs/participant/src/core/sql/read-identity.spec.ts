/** Which reads count as the same one, so that a grouped handler must not send them at the same time. */
import { identitiesOfRead, identityOfRead } from './read-identity.js';

it.each([
  ['SELECT units FROM shelf WHERE sku = $1 AND units >= 2', 'SELECT units FROM shelf WHERE sku = $1 AND units >= 30'],
  ['SELECT * FROM shelf WHERE sku IN (?) FOR UPDATE', 'SELECT * FROM shelf WHERE sku IN (?, ?) FOR UPDATE'],
  ['SELECT * FROM shelf WHERE (sku = $1)', 'SELECT * FROM shelf WHERE ((sku = $1) OR (sku = $2)) AND size = $3'],
  ['SELECT * FROM shelf LIMIT 1', "SELECT * FROM shelf WHERE sku = 'tea from Assam'"],
  ["SELECT units - 2, 'a' FROM shelf /* trace=x */", "SELECT units - 5, 'b' FROM shelf /* trace=y */"],
  ['SELECT * FROM shelf JOIN (VALUES ($1)) v USING (sku)', 'SELECT * FROM shelf JOIN (VALUES ($1), ($2)) v USING (sku)'],
])('takes %s and %s for the same read', (first, second) => {
  expect(identityOfRead(first)).toEqual(expect.any(String));
  expect(identityOfRead(first)).toBe(identityOfRead(second));
});

it.each([
  ['SELECT * FROM shelf WHERE id = ?', 'SELECT * FROM price WHERE id = ?'],
  ['SELECT * FROM "shop"."shelf_1"', 'SELECT * FROM "shop"."shelf_2"'],
  ['SELECT COUNT(*) FROM shelf', 'SELECT * FROM shelf'],
  ['SELECT 1 FROM (SELECT 1) d WHERE EXISTS (SELECT 1 FROM `shelf`)', 'SELECT 1 FROM (SELECT 1) d WHERE EXISTS (SELECT 1 FROM `price`)'],
])('tells %s from %s', (first, second) => {
  expect(identityOfRead(first)).not.toBe(identityOfRead(second));
});

it('ignores a write', () => {
  expect(identityOfRead('UPDATE shelf SET units = (SELECT 1 FROM price)')).toBeUndefined();
});

describe('two reads with different columns', () => {
  const areRepeated = (first: string, second: string) => identitiesOfRead(first).some((one) => identitiesOfRead(second).includes(one));
  const PURCHASE = 'SELECT balance FROM account WHERE id = $1 FOR UPDATE';

  it.each([
    'SELECT balance, daily_limit FROM account WHERE id = $1 for update',
    'SELECT * FROM account FOR NO KEY UPDATE NOWAIT',
    'SELECT * FROM account FOR SHARE',
    'SELECT * FROM account LOCK IN SHARE MODE',
    'SELECT "a"."balance" AS "a_balance" FROM "public"."account" "a" FOR UPDATE',
    'SELECT * FROM `bank`.`Account` FOR UPDATE',
    'SELECT * FROM customer c JOIN account a ON a.id = c.account FOR UPDATE OF a',
    'SELECT * FROM customer AS c, card, account a WHERE a.id = c.account FOR UPDATE',
    'SELECT * FROM (account JOIN customer USING (id)) FOR UPDATE',
    'WITH held AS (SELECT * FROM\n  account FOR UPDATE) SELECT * FROM held',
  ])('count as repeated if both lock the table, as %j does', (withdrawal) => {
    expect(areRepeated(PURCHASE, withdrawal)).toBe(true);
  });

  it.each([
    [PURCHASE, 'SELECT balance FROM card WHERE account = $1 ORDER BY id, account FOR UPDATE'],
    [PURCHASE, 'SELECT name FROM account WHERE id = $1'],
    [PURCHASE, "SELECT name FROM account WHERE note = 'ask for update' -- not FOR UPDATE"],
    ['SELECT balance FROM account', 'SELECT name FROM account'],
    ['SELECT * FROM (SELECT * FROM account FOR UPDATE) a', 'SELECT * FROM (SELECT * FROM card FOR UPDATE) a'],
  ])('may overlap, as %s and %s', (first, second) => {
    expect(areRepeated(first, second)).toBe(false);
  });
});
