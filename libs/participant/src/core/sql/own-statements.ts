/**
 * How the library sends its own SQL, whichever client the service uses. On PostgreSQL every statement on the library's tables names their
 * schema, because a handler may change `search_path` to choose a tenant.
 */

/** Runs SQL statements with `?` placeholders, either inside a transaction or in autocommit mode. */
export interface Statements {
  readonly tables: OwnTables;
  /** Returns the rows as objects. */
  query<T>(sql: string, parameters?: unknown[]): Promise<T>;
  /** Returns how many rows the statement has changed. */
  changedRows(sql: string, parameters: unknown[]): Promise<number>;
}

/** Resolves the schema that contains this library's tables. */
export interface OwnTables {
  /** Adds the schema to the names of the library's tables. */
  qualify(sql: string): string;
  /** Looks up the schema of a statement's tables. Returns `undefined` if the schema is already known. */
  locate?(sql: string, statements: Statements): Promise<void> | undefined;
}

/**
 * Runs an SQL statement on this library's own tables, after qualifying each table name with its schema. It finds the table names by a plain
 * text search, which could also match other parts of the statement. Therefore, pass all values in `parameters`, and do not mention the
 * application's tables or columns in `sql`.
 */
export function queryOwn<T = unknown>(statements: Statements, sql: string, parameters?: unknown[]): Promise<T> {
  return withOwnTables(statements, sql, (qualified) => statements.query<T>(qualified, parameters));
}

/** Like `queryOwn`, but returns how many rows the statement has changed. */
export function changedOwnRows(statements: Statements, sql: string, parameters: unknown[]): Promise<number> {
  return withOwnTables(statements, sql, (qualified) => statements.changedRows(qualified, parameters));
}

/** Sends the statement synchronously if the tables' schema is known, as it is after startup, so that statements keep their order. */
function withOwnTables<T>(statements: Statements, sql: string, send: (qualified: string) => Promise<T>): Promise<T> {
  const { tables } = statements;
  return tables.locate?.(sql, statements)?.then(() => send(tables.qualify(sql))) ?? send(tables.qualify(sql));
}
