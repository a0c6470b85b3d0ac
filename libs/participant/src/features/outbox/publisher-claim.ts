/**
 * Records which service publishes the events of an outbox. The rows do not name their service, so a second service on the same tables would
 * send the first one's events under its own name and through its own broker.
 */
import { changedOwnRows, queryOwn, type Transactions } from '../../core/local/index.js';
import { isInserted } from '../../core/sql/index.js';

/** A service renews its claim every ten minutes. After this time without a renewal, another service may take the tables over. */
const ABANDONED_MS = 10_800_000;

const INSERT = { sql: "INSERT INTO outbox_relay (holder, held_until, name) VALUES (?, ?, 'publisher')", key: 'name' };
const READ = "SELECT holder FROM outbox_relay WHERE name = 'publisher'";

/**
 * Claims the outbox and returns `null`, or returns the other service that has claimed it. `names` lists this service's names, beginning with
 * the original one. That one is stored, so that instances from before a renaming recognize it. Index: primary.
 */
export function otherPublisher(transactions: Transactions, names: readonly string[], nowMs: number): Promise<string | null> {
  const claim = [names[0], nowMs + ABANDONED_MS];
  const isFree = `holder IN (${names.map(() => '?').join(', ')}) OR held_until < ?`;
  const renew = `UPDATE outbox_relay SET holder = ?, held_until = ? WHERE name = 'publisher' AND (${isFree})`;
  return transactions.execute(async (statements) => {
    if ((await changedOwnRows(statements, renew, [...claim, ...names, nowMs])) > 0) return null;
    if (await isInserted(statements, transactions.dialect, INSERT, claim)) return null;
    const [row] = await queryOwn<{ readonly holder: string }[]>(statements, READ);
    return row === undefined || names.includes(row.holder) ? null : row.holder;
  });
}
