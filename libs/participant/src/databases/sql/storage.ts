/** The parts of a storage that are the same for every SQL database and client. */
import { SqlRecords, type Transactions } from '../../core/sql/index.js';
import { sqlOutboxStore } from '../../features/outbox/index.js';
import type { Storage } from '../../service/ports.js';

export interface SqlStorage<Tx> extends Storage<Tx> {
  readonly transactions: Transactions<Tx>;
  readonly sql: Transactions<Tx>;
}

export function sqlParts<Tx>(sql: Transactions<Tx>): Pick<SqlStorage<Tx>, 'transactions' | 'records' | 'openOutbox' | 'sql'> {
  return { transactions: sql, sql, records: new SqlRecords(sql), openOutbox: (options) => sqlOutboxStore(sql, options) };
}
