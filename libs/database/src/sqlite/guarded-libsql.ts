/**
 * The common interface of the SQLite drivers (`SqliteDriver`, a subset of better-sqlite3's API with positional parameters only), and a
 * wrapper that makes libsql conform to it.
 */
import { existsSync } from 'node:fs';

/** The values that can be bound to a parameter. Convert booleans and dates first, because both drivers reject them. */
export type SqliteValue = string | number | bigint | Uint8Array | null;

export interface SqliteRunResult {
  /** Rows changed by this statement. */
  readonly changes: number;
  readonly lastInsertRowid: number | bigint;
}

export interface SqliteStatement {
  /** True if the statement returns rows. */
  readonly reader: boolean;
  run(...values: readonly SqliteValue[]): SqliteRunResult;
  /** The first row, or `undefined`. Blobs are Buffers. */
  get(...values: readonly SqliteValue[]): unknown;
  all(...values: readonly SqliteValue[]): unknown[];
}

export interface SqliteDatabase {
  readonly inTransaction: boolean;
  prepare(sql: string): SqliteStatement;
  exec(sql: string): unknown;
  /** Runs `PRAGMA source` and returns its rows. */
  pragma(source: string): unknown;
  /** Rolls back an open transaction and releases the file's locks. */
  close(): unknown;
}

export interface SqliteDriverOptions {
  readonly readonly?: boolean;
  readonly fileMustExist?: boolean;
  /** How long a statement waits for another connection's lock, in milliseconds. */
  readonly timeout?: number;
}

export type SqliteDriver = new (file: string, options?: SqliteDriverOptions) => SqliteDatabase;

/** The part of libsql that is used here. */
interface LibsqlStatement {
  readonly reader: boolean;
  run(values: readonly unknown[]): SqliteRunResult;
  get(values: readonly unknown[]): Record<string, unknown> | undefined;
  all(values: readonly unknown[]): Record<string, unknown>[];
}

type LibsqlDatabase = Omit<SqliteDatabase, 'prepare'> & { prepare(sql: string): LibsqlStatement };

export type LibsqlDriver = new (file: string, options?: { timeout?: number }) => LibsqlDatabase;

/**
 * Wraps libsql so that it can safely replace better-sqlite3. Without the wrapper, libsql crashes the process (a panic in native code) if a
 * boolean, a date or an object is bound, or a closed connection is used. It also rejects a single `null` parameter, ignores `readonly`,
 * returns blobs as `ArrayBuffer`, and adds `_metadata` to a row. One difference remains: libsql truncates text at a NUL character, so
 * select `CAST(column AS BLOB)` where NUL may occur.
 */
export function guardLibsql(libsql: LibsqlDriver): SqliteDriver {
  return class GuardedLibsql implements SqliteDatabase {
    private readonly inner: LibsqlDatabase;
    private open = true;

    constructor(file: string, options: SqliteDriverOptions = {}) {
      if (options.fileMustExist === true && !existsSync(file)) throw new Error(`Database file ${file} not found`);
      this.inner = new libsql(file, { timeout: options.timeout ?? 0 });
      if (options.readonly === true) this.inner.exec('PRAGMA query_only = ON');
    }

    get inTransaction(): boolean {
      return this.open && this.inner.inTransaction;
    }

    prepare(sql: string): SqliteStatement {
      const statement = guardStatement(this.opened().prepare(sql), () => this.opened());
      return /^\s*EXPLAIN\b/i.test(sql) ? resetAfterAll(statement) : statement;
    }

    exec(sql: string): this {
      this.opened().exec(sql);
      return this;
    }

    pragma(source: string): unknown {
      return this.opened().pragma(source);
    }

    /** Rolls back any open transaction and closes. libsql would keep its locks until its statements are garbage-collected. Idempotent. */
    close(): void {
      if (!this.open) return;
      if (this.inner.inTransaction) this.inner.exec('ROLLBACK');
      this.open = false;
      this.inner.close();
    }

    private opened(): LibsqlDatabase {
      if (!this.open) throw new TypeError('The database connection is not open');
      return this.inner;
    }
  };
}

/** Wraps a statement to convert its parameters and rows, and to throw after the connection is closed, when libsql would still run it. */
function guardStatement(inner: LibsqlStatement, mustBeOpen: () => unknown): SqliteStatement {
  const bound = (values: readonly unknown[]) => {
    mustBeOpen();
    return values.map(bindable);
  };
  return {
    reader: inner.reader,
    run: (...values) => inner.run(bound(values)),
    get: (...values) => {
      const row = inner.get(bound(values));
      if (row === undefined) return undefined;
      const { _metadata, ...columns } = row;
      return withBuffers(columns);
    },
    all: (...values) => inner.all(bound(values)).map(withBuffers),
  };
}

/** An EXPLAIN stays active until it is reset, and meanwhile the connection keeps reading one snapshot. Only libsql's `get` resets it. */
function resetAfterAll(statement: SqliteStatement): SqliteStatement {
  return {
    ...statement,
    all(...values) {
      const rows = statement.all(...values);
      statement.get(...values);
      return rows;
    },
  };
}

/** Converts bytes to a Buffer, and throws better-sqlite3's TypeError for values that libsql cannot bind. */
function bindable(value: unknown): SqliteValue {
  switch (typeof value) {
    case 'string':
    case 'number':
    case 'bigint':
      return value;
    case 'undefined':
      return null;
    default:
      if (value === null) return null;
      if (value instanceof Uint8Array) return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
      throw new TypeError('SQLite3 can only bind numbers, strings, bigints, buffers, and null');
  }
}

function withBuffers(row: Record<string, unknown>): Record<string, unknown> {
  for (const [column, value] of Object.entries(row)) {
    if (Object.prototype.toString.call(value) === '[object ArrayBuffer]') row[column] = Buffer.from(value as ArrayBuffer);
  }
  return row;
}
