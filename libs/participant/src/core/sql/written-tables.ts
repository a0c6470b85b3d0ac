/** Tells `OwnWrites` which of the application's tables a statement changes. */

import { OwnWrites } from '../local/index.js';
import { OWN_TABLES } from '../own-tables.js';
import type { DatabaseKind } from './dialect.js';
import { targetsOfWrite } from './statement-filter.js';

/** TypeORM fills this table during reads, also behind a guarded pool. */
export const DEFAULT_CACHE_TABLE = 'query-result-cache';

export function ownWritesOn(database: DatabaseKind, cacheTable = DEFAULT_CACHE_TABLE): OwnWrites {
  return new OwnWrites((sql) =>
    targetsOfWrite(sql, database).flatMap(({ verb, table }) => {
      if (table === undefined) return `the database (${verb})`;
      const isMessage = table === 'outbox_message' && verb === 'INSERT';
      const isBookkeeping = table === cacheTable || (OWN_TABLES.includes(table) && !isMessage);
      return isBookkeeping ? [] : `the table "${table}"`;
    }),
  );
}
