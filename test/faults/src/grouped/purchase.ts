/** What the scenario `grouped-orders` and its order service agree on. */

export interface Purchase {
  readonly id: string;
  readonly pattern: 'tcc' | 'saga';
  readonly account: string;
  readonly amount: number;
  readonly lines: readonly { readonly sku: string; readonly quantity: number }[];
  /** Makes the grouped handler throw a rejection for every list that has this purchase. */
  readonly isBanned: boolean;
}

/** Each call adds an entry, with the length of its list. There is no unique key, so that a call that takes effect twice shows. */
export const TABLES = [
  `CREATE TABLE purchase_entry (number SERIAL PRIMARY KEY, id VARCHAR(64) NOT NULL, gid VARCHAR(64) NOT NULL, op VARCHAR(16) NOT NULL,
    calls INT NOT NULL)`,
  'CREATE TABLE turnover (id INT PRIMARY KEY, amount BIGINT NOT NULL)',
  'INSERT INTO turnover VALUES (1, 0)',
];
