/** Checks tables that the application has created with its own migration tool. */

import { isInserted, probeTables, queryOwn, type Statements, type TableGroup, Transactions } from '../../core/sql/index.js';

/** The id columns of each table group, which must be case-sensitive. */
const ID_COLUMNS: Readonly<Record<TableGroup, readonly string[]>> = {
  barrier: ['branch_barrier.gid', 'branch_barrier.branch'],
  outbox: ['outbox_message.id', 'outbox_used_id.id'],
  outcomes: ['outcome_inbox.gid', 'outcome_newest.gid', 'dead_letter.id'],
  links: ['outbox_key.order_key', 'outbox_key.topic'],
  holds: ['dead_letter.awaits_id'],
};

/** The arguments of `assent schema` that print only the additions for ordered events. */
const ONLY_ADDITIONS: Readonly<Partial<Record<TableGroup, string>>> = { links: ' --from 7', holds: ' --from 7' };

const CASE_INSENSITIVE = `SELECT CONCAT(TABLE_NAME, '.', COLUMN_NAME) AS name FROM information_schema.COLUMNS
WHERE TABLE_SCHEMA = DATABASE() AND RIGHT(COLLATION_NAME, 3) = '_ci' AND CONCAT(TABLE_NAME, '.', COLUMN_NAME) IN`;

const INSERT_LEASE = { sql: "INSERT INTO outbox_relay (name, holder, held_until) VALUES ('events', '', 0)", key: 'name' };

/** Throws if the tables are missing or unsuitable. The one-line message names the command that prints their definitions. */
export async function checkTables(transactions: Transactions, group: TableGroup): Promise<void> {
  const { dialect } = transactions;
  const command = `"npx assent schema ${dialect.name}${ONLY_ADDITIONS[group] ?? ''}"`;
  const elsewhere = dialect.name === 'postgres' && group === 'barrier' ? await adviceOnSchemas(dialect.outside) : '';
  await probeTables(dialect, group, `Add the output of ${command} to the migrations of your service.${elsewhere}`);
  // A schema that was generated from ORM models lacks the binary collations and the lease row.
  if (dialect.name === 'mysql') await requireCaseSensitiveIds(dialect.outside, ID_COLUMNS[group], command);
  if (group === 'outbox' && (await queryOwn<unknown[]>(dialect.outside, "SELECT 1 FROM outbox_relay WHERE name = 'events'")).length === 0)
    await transactions.execute((statements) => isInserted(statements, dialect, INSERT_LEASE, []));
}

const OTHER_SCHEMAS = `SELECT nspname AS name FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace
WHERE relname = 'branch_barrier' AND to_regclass(?) IS NULL ORDER BY nspname LIMIT 5`;

/** Names the schemas that have the table if the pool does not find it, as with Prisma's `?schema=`, which the driver ignores. */
async function adviceOnSchemas(statements: Statements): Promise<string> {
  const found = await statements.query<{ name: string }[]>(OTHER_SCHEMAS, [statements.tables.qualify('branch_barrier')]).catch(() => []);
  const calls = found.map(({ name }) => `guardPool(pool, { schema: '${name}' })`).join(' or ');
  return calls === '' ? '' : ` If you have done so, the table is in another schema: use ${calls}.`;
}

async function requireCaseSensitiveIds(statements: Statements, columns: readonly string[], command: string): Promise<void> {
  const [found] = await statements.query<{ name: string }[]>(`${CASE_INSENSITIVE} (${columns.map(() => '?').join(', ')})`, [...columns]);
  if (found !== undefined)
    throw new Error(
      `The column ${found.name} ignores case, so different ids would count as one. Define it as in the output of ${command}.`,
    );
}
