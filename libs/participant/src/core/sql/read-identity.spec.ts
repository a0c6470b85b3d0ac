/** Which reads count as the same one, so that a grouped handler must not send them at the same time. */
import { identityOfRead } from './read-identity.js';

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
