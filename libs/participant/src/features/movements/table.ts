/** The metadata that the SQL for movements needs about a table. It is read at startup, which fails if the table cannot be used safely. */
import { type DatabaseKind, type Dialect, driverErrorOf } from '../../core/sql/index.js';
import type { Countable } from './places.js';

type KeyKind = 'text' | 'whole number' | 'date' | 'uuid';

export interface KeyColumn {
  /** The property path, including embedded objects, such as `site.id`. */
  readonly property: string;
  readonly kind: KeyKind;
  /** True for BIGINT UNSIGNED. */
  readonly isUnsigned: boolean;
  /** True for CHAR(n), in which trailing spaces are padding and not part of the key. */
  readonly isPadded: boolean;
  /** Extracts this column's value from a key that is given as an object. */
  readonly valueIn: (key: object) => unknown;
  /** These two functions apply the column's transformers, as TypeORM does. */
  readonly toStored: (value: unknown) => unknown;
  readonly fromStored: (text: string) => unknown;
  /**
   * Builds the condition that this column (table alias `t`) equals an SQL expression. The condition uses the primary key index, and also
   * compares the bytes, because a case-insensitive collation would match `TEA` for `tea`.
   */
  readonly equals: (text: string) => string;
  /** MySQL only: the column's length in characters plus one, so that a longer string that is truncated to this length matches no key. */
  readonly maxLength: number;
  /** The property's type, such as `String`, in which `@OnMovement` methods receive the value. */
  readonly valueType: unknown;
}

export interface PlaceColumn {
  /** The quoted column name. */
  readonly column: string;
  /** The SQL expression for the column's numeric value, using the table alias `t`. */
  readonly content: string;
  /** The number of decimal places. */
  readonly scale: number;
  /** False for a column that stores as many decimal places as it is given. */
  readonly hasFixedScale: boolean;
  /** The largest quantity that one transfer may have, in the column's smallest unit. */
  readonly largest: bigint;
  /** The range that the column can store, in its smallest unit, or `null` if it is unlimited. */
  readonly range: { readonly least: bigint; readonly most: bigint } | null;
  /** The SQL check for a finite value, or `null` if none is needed. PostgreSQL's NaN and SQLite's text compare greater than any number. */
  readonly whereFinite: string | null;
  readonly valueType: unknown;
}

export interface Table {
  readonly of: Countable;
  /** The quoted table name, including its schema. */
  readonly name: string;
  readonly keys: readonly KeyColumn[];
  /** The quantity columns, keyed by property name. */
  readonly places: ReadonlyMap<string, PlaceColumn>;
  /** The columns that every update also sets, as TypeORM's own updates do: the version and the update time. */
  readonly alsoSets: readonly { readonly column: string; readonly value: string }[];
  /** The soft-delete column. Forward ops treat soft-deleted rows as missing. */
  readonly deletedAt: string | null;
  /** For single-table inheritance, the discriminator column (table alias `t`) and its values for this entity and its subclasses. */
  readonly discriminator: { readonly column: string; readonly values: readonly unknown[] } | null;
  /** True if a failed single-row UPDATE leaves the transaction usable. On PostgreSQL, a constraint or trigger error would abort it. */
  readonly failsCleanly: boolean;
  /** True if row-level security applies to the service's database role. */
  readonly hidesRows: boolean;
  /** On MySQL, the hint that selects the index of the key, unless a unique index stands in for a missing primary key. */
  readonly indexHint: string;
}

/** A column as an entity or a declaration describes it. */
export interface ColumnModel {
  /** The name under which the service knows the column. */
  readonly property: string;
  /** Its name in the database. */
  readonly name: string;
  /** True if the client transforms the column's values, which direct SQL would bypass. */
  readonly changesValues: boolean;
  readonly valueType: unknown;
  readonly scale?: number | undefined;
}

export interface KeyModel extends ColumnModel, Pick<KeyColumn, 'valueIn' | 'fromStored'> {
  readonly toStored: (value: unknown, kind: KeyKind) => unknown;
}

/** A table as an entity or a declaration describes it. `readTable` checks it against the catalog. */
export interface TableModel {
  readonly of: Countable;
  /** The name of the table, preceded by that of its schema if it has one. */
  readonly path: readonly string[];
  /** On MySQL, the database that has the table, unless it is the current one. */
  readonly schema: string | undefined;
  /** Describes the columns, given the table's catalog `rows` in column order. */
  columnsIn(rows: readonly ColumnRow[]): ModelColumns;
}

export interface ModelColumns {
  readonly keys: readonly KeyModel[];
  /** The columns that may hold quantities. */
  readonly candidates: readonly ColumnModel[];
  readonly version: string | undefined;
  /** The update time column. `value` is the SQL expression for the current time. */
  readonly updatedAt: { readonly name: string; readonly value: string } | undefined;
  readonly deletedAt: string | undefined;
  readonly discriminator: { readonly name: string; readonly values: readonly unknown[] } | undefined;
}

export interface ColumnRow {
  readonly name: string;
  /** The SQL type in lower case. On SQLite, it includes the length or precision, such as `decimal(12, 2)`. */
  readonly type: string;
  readonly scale: number | string | null;
  readonly digits?: number | string | null;
  readonly isUnsigned: boolean;
  readonly isKey: boolean;
  readonly isNullable: boolean;
  /** True if the database computes the column, so that an UPDATE cannot set it. */
  readonly isGenerated: boolean;
  readonly charset?: string | null;
  readonly collation?: string | null;
  readonly length?: number | string | null;
}

/** The catalog queries for a table's columns. They take the table name: quoted on PostgreSQL, and after the schema or NULL on MySQL. */
const readColumns: Readonly<Record<DatabaseKind, string>> = {
  // MariaDB adds the end of the period to the primary key of a system-versioned table.
  mysql: `SELECT COLUMN_NAME AS name, DATA_TYPE AS type, NUMERIC_SCALE AS scale, NUMERIC_PRECISION AS digits, COLUMN_TYPE LIKE '%unsigned%' AS isUnsigned,
  COLUMN_KEY = 'PRI' AND COALESCE(GENERATION_EXPRESSION, '') <> 'ROW END' AS isKey, IS_NULLABLE = 'YES' AS isNullable,
  COALESCE(GENERATION_EXPRESSION, '') <> '' AS isGenerated, CHARACTER_SET_NAME AS charset, COLLATION_NAME AS collation, CHARACTER_MAXIMUM_LENGTH AS length
  FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = COALESCE(?, DATABASE()) AND TABLE_NAME = ?`,
  // A numeric's type modifier holds its precision, and its signed scale in the low 11 bits. INCLUDE columns follow the key columns.
  postgres: `SELECT a.attname AS name, format_type(a.atttypid, NULL) AS type,
  CASE WHEN a.atttypmod > 0 THEN (((a.atttypmod - 4) & 2047) # 1024) - 1024 END AS scale, CASE WHEN a.atttypmod > 0 THEN (a.atttypmod - 4) >> 16 END AS digits,
  i.indexrelid IS NOT NULL AS "isKey", NOT a.attnotnull AS "isNullable", a.attgenerated <> '' OR a.attidentity = 'a' AS "isGenerated"
  FROM pg_attribute a LEFT JOIN pg_index i ON i.indrelid = a.attrelid AND i.indisprimary AND a.attnum = ANY (i.indkey[0:i.indnkeyatts - 1])
  WHERE a.attrelid = to_regclass(?) AND a.attnum > 0 AND NOT a.attisdropped`,
  sqlite: 'SELECT name, LOWER(type) AS type, NULL AS scale, pk > 0 AS isKey, "notnull" = 0 AS isNullable FROM pragma_table_info(?)',
};

/** Sorts the columns by position, for tables whose primary key is taken from the catalog. */
const IN_ORDER: Readonly<Record<DatabaseKind, string>> = {
  mysql: ' ORDER BY ORDINAL_POSITION',
  postgres: ' ORDER BY a.attnum',
  sqlite: '',
};

/** Reads a PostgreSQL table's flags. Having partitions rules out `failsCleanly`, as they can have their own constraints and triggers. */
const READ_POSTGRES_TABLE = `SELECT NOT (relchecks > 0 OR relhastriggers OR relhasrules OR relhassubclass OR relrowsecurity) AS "failsCleanly",
row_security_active(oid) AS "hidesRows" FROM pg_class WHERE oid = to_regclass(?)`;

const READ_MYSQL_KEY = `SELECT 1 FROM information_schema.STATISTICS
WHERE TABLE_SCHEMA = COALESCE(?, DATABASE()) AND TABLE_NAME = ? AND INDEX_NAME = 'PRIMARY'`;

/** The width of the integer types in bits. All other integer types, and all types in SQLite, have 64 bits. */
const BITS: Readonly<Record<string, bigint>> = { tinyint: 8n, smallint: 16n, mediumint: 24n, int: 32n, integer: 32n };

/** The scale to use for a column that declares none. SQLite calculates with only 15 significant digits. */
const freeScale: Readonly<Record<DatabaseKind, number>> = { mysql: 0, postgres: 18, sqlite: 6 };

/** The maximum integer digits of a DECIMAL quantity. Even with 30 decimal places, a group's sums then fit into MySQL's 65 digits. */
const MAX_DIGITS: Readonly<Record<DatabaseKind, number>> = { mysql: 28, postgres: 28, sqlite: 18 };

const WHOLE_NUMBER = /^(?:tiny|small|medium|big|unsigned big )?int(?:eger|2|4|8)?$/;
const DECIMAL = /^(?:decimal|numeric)$/;
const TEXT = /^(?:n?(?:var)?char|character(?: varying)?|n?text|citext)$/;

const GENERATED = 'is generated by the database, so it cannot be updated';

/** A type such as `decimal(12, 2)`, as SQLite reports it. */
const DECLARED = /^([^(]*?)\s*(?:\(\s*\d+\s*(?:,\s*(\d+)\s*)?\))?$/;

/** The maximum length of a non-text key in its text form. A UUID is the longest. */
const MAX_OTHER_LENGTH = 36;

/** Reads a table's metadata from the catalog. Throws if the primary key, or a quantity column that the service uses, is unsuitable. */
export async function readTable({ name: database, outside }: Dialect, model: TableModel): Promise<Table> {
  const { of, path } = model;
  const tableName = path.at(-1) ?? '';
  const quote = (column: string) => quoted(database, column);
  const name = path.map(quote).join('.');
  const parameters = { mysql: [model.schema ?? null, tableName], postgres: [name], sqlite: [tableName] }[database];
  const sql = readColumns[database] + (of.table === undefined ? '' : IN_ORDER[database]);
  const rows = (await outside.query<ColumnRow[]>(sql, parameters)).map(normalized);
  // MySQL and MariaDB do not list the columns of a table on which the account has no privileges.
  const orHidden = database === 'mysql' ? ', or the database account has no privileges on it' : '';
  if (rows.length === 0) refuse(of, `the table ${tableName} does not exist${orHidden}`);
  const found = (column: ColumnModel): ColumnRow =>
    rowNamed(database, rows, column.name) ?? refuse(of, `the table ${tableName} has no column ${column.name}`);
  const { candidates, version, updatedAt, deletedAt, discriminator, ...columns } = model.columnsIn(rows);
  const keys = columns.keys.map((column) => keyOf(of, database, column, found(column)));
  if (rows.filter(({ isKey }) => isKey).length !== keys.length) refuse(of, 'the primary key of the table has further columns');
  const places = new Map<string, PlaceColumn>();
  for (const column of candidates) {
    // Skip unused properties that have no database column, such as a `@VirtualColumn`.
    if (rowNamed(database, rows, column.name) === undefined && !of.used.has(column.property)) continue;
    const place = placeOf(database, column, found(column));
    if (typeof place !== 'string') places.set(column.property, place);
    else if (of.used.has(column.property)) refuse(of, `${column.property} ${place}`);
  }
  for (const used of of.used) if (!places.has(used)) refuse(of, `${used} is no number of this entity`);
  checkBookkeeping(of, { version, updatedAt, deletedAt }, (column) => rowNamed(database, rows, column));
  const hasPrimary = database === 'mysql' && (await outside.query<unknown[]>(READ_MYSQL_KEY, parameters)).length > 0;
  type Traits = Pick<Table, 'failsCleanly' | 'hidesRows'>;
  const [traits] = database === 'postgres' ? await outside.query<Traits[]>(READ_POSTGRES_TABLE, [name]) : [];
  return {
    of,
    name,
    keys,
    places,
    indexHint: hasPrimary ? ' FORCE INDEX (PRIMARY)' : '',
    alsoSets: [
      ...(version === undefined ? [] : [{ column: quote(version), value: `t.${quote(version)} + 1` }]),
      ...(updatedAt === undefined ? [] : [{ column: quote(updatedAt.name), value: updatedAt.value }]),
    ],
    deletedAt: deletedAt === undefined ? null : `t.${quote(deletedAt)}`,
    discriminator: discriminator === undefined ? null : { column: `t.${quote(discriminator.name)}`, values: discriminator.values },
    ...(traits ?? { failsCleanly: true, hidesRows: false }),
  };
}

/** Throws if the column of the version, the update time or the deletion time cannot serve its purpose. */
function checkBookkeeping(
  of: Countable,
  columns: Pick<ModelColumns, 'version' | 'updatedAt' | 'deletedAt'>,
  find: (name: string) => ColumnRow | undefined,
): void {
  const [version, updatedAt, deletedAt] = [columns.version, columns.updatedAt?.name, columns.deletedAt].map((name) => find(name ?? ''));
  for (const row of [version, updatedAt]) if (row?.isGenerated) refuse(of, `${row.name} ${GENERATED}`);
  if (version !== undefined && /^(?:time|date|uuid|bool|character|json|bytea)/.test(version.type))
    refuse(of, `${version.name} has the type ${version.type}, but a version must be a number`);
  if (deletedAt?.isNullable === false) refuse(of, `${deletedAt.name} cannot be NULL, so every row would count as deleted`);
}

/** The error numbers of MySQL and the SQLSTATE of PostgreSQL for a missing privilege on a table or column. */
const DENIED: readonly unknown[] = [1142, 1143, '42501'];

/** Throws if the service may not update the columns. Under row-level security, its handlers may select another role first. */
export async function requireUpdatePrivilege({ name: database, outside }: Dialect, table: Table): Promise<void> {
  const { of, name, places, alsoSets, hidesRows } = table;
  const columns = [...[...of.used].flatMap((used) => places.get(used) ?? []), ...alsoSets].map(({ column }) => column);
  if (database === 'sqlite' || hidesRows || columns.length === 0) return;
  const sets = columns.map((column) => `${column} = ${column}`).join(', ');
  // Other errors, such as that of a server that is read-only during a failover, must not prevent the start.
  await outside.query(`EXPLAIN UPDATE ${name} SET ${sets} WHERE 1 = 0`).catch((error: unknown) => {
    const { errno, code } = driverErrorOf(error) ?? {};
    if (DENIED.includes(errno) || DENIED.includes(code)) refuse(of, `the database account may not update all of ${columns.join(', ')}`);
  });
}

/** Finds a column by name. Column names are case-sensitive only on PostgreSQL. */
export function rowNamed(database: DatabaseKind, rows: readonly ColumnRow[], name: string): ColumnRow | undefined {
  return rows.find((row) => (database === 'postgres' ? row.name === name : row.name.toLowerCase() === name.toLowerCase()));
}

function quoted(database: DatabaseKind, name: string): string {
  const mark = database === 'mysql' ? '`' : '"';
  return mark + name.replaceAll(mark, mark + mark) + mark;
}

/** True if two entities can have rows in common: they use the same table, and are not sibling subclasses in single-table inheritance. */
export function shareRows({ name, discriminator: one }: Table, { name: otherName, discriminator: other }: Table): boolean {
  return name === otherName && (one === null || other === null || one.values.some((value) => other.values.includes(value)));
}

export function refuse({ entity }: Countable, why: string): never {
  throw new Error(`placesOf(${entity.name}): ${why}`);
}

function normalized(row: ColumnRow): ColumnRow {
  const [, type = row.type, scale = row.scale] = DECLARED.exec(row.type) ?? [];
  // MySQL may return 0 as text.
  const is = (flag: unknown) => Number(flag) === 1;
  return {
    ...row,
    type,
    scale,
    isUnsigned: is(row.isUnsigned),
    isKey: is(row.isKey),
    isNullable: is(row.isNullable),
    isGenerated: is(row.isGenerated),
  };
}

function keyOf(of: Countable, database: DatabaseKind, model: KeyModel, row: ColumnRow): KeyColumn {
  const { property, valueIn, fromStored, valueType } = model;
  if (!row.isKey) refuse(of, `${property} is not in the primary key of the table`);
  if (model.changesValues) refuse(of, `${property} has a transformer that changes its values`);
  const kind = kindOfKey(row.type) ?? refuse(of, `a key of the type ${row.type} is not supported. Write handlers`);
  const column = `t.${quoted(database, model.name)}`;
  const isUnsigned = row.isUnsigned && row.type === 'bigint';
  return {
    property,
    kind,
    isUnsigned,
    isPadded: database !== 'sqlite' && (row.type === 'char' || row.type === 'character'),
    valueIn,
    toStored: (value) => model.toStored(value, kind),
    fromStored,
    equals: (text) => equality[database](column, text, kind, { ...row, isUnsigned }),
    maxLength: Number(row.length ?? MAX_OTHER_LENGTH) + 1,
    valueType,
  };
}

function kindOfKey(type: string): KeyKind | null {
  if (WHOLE_NUMBER.test(type)) return 'whole number';
  if (type === 'date' || type === 'uuid') return type;
  return TEXT.test(type) ? 'text' : null;
}

const equality: Readonly<Record<DatabaseKind, (column: string, text: string, kind: KeyKind, row: ColumnRow) => string>> = {
  mysql(column, text, kind, { charset, collation, isUnsigned, type }) {
    if (kind === 'text') {
      // Compare bytes in utf8mb4, because converting to the column's character set turns unsupported characters into question marks.
      const bytes = (value: string) => `CAST(CONVERT(${value} USING utf8mb4) AS BINARY)`;
      // In the SQL mode PAD_CHAR_TO_FULL_LENGTH, the column is read with its padding.
      const stored = type === 'char' ? `RTRIM(${column})` : column;
      return `${column} = CONVERT(${text} USING ${charset}) COLLATE ${collation} AND ${bytes(stored)} = ${bytes(text)}`;
    }
    const number = isUnsigned ? 'UNSIGNED' : 'SIGNED';
    return `${column} = ${kind === 'uuid' ? text : `CAST(${text} AS ${kind === 'date' ? 'DATE' : number})`}`;
  },
  postgres(column, text, kind, { type }) {
    if (kind !== 'text') return `${column} = CAST(${text} AS ${kind === 'whole number' ? 'bigint' : kind})`;
    // A cast to `character` would truncate the value to one character.
    const own = type === 'character' ? 'bpchar' : type;
    return `${column} = CAST(${text} AS ${own}) AND CAST(${column} AS text) COLLATE "C" = CAST(${text} AS text)`;
  },
  sqlite(column, text, kind) {
    if (kind === 'whole number') return `${column} = CAST(${text} AS INTEGER)`;
    return `${column} = ${text} AND ${column} COLLATE BINARY = ${text}`;
  },
};

/** Describes a quantity column, or returns a string that explains why the column cannot be one. */
function placeOf(database: DatabaseKind, model: ColumnModel, row: ColumnRow): PlaceColumn | string {
  const column = quoted(database, model.name);
  const isDecimal = DECIMAL.test(row.type);
  if (!isDecimal && !WHOLE_NUMBER.test(row.type)) return `has the type ${row.type}, but must be a whole number or DECIMAL`;
  if (row.isGenerated) return GENERATED;
  if (model.changesValues) return 'has a transformer that changes its values, so its moves would have another unit';
  const fixed = row.scale ?? model.scale ?? null;
  const scale = isDecimal ? Number(fixed ?? freeScale[database]) : 0;
  if (scale < 0) return 'has a negative scale, so its moves would be rounded';
  const content = row.isNullable ? `COALESCE(t.${column}, 0)` : `t.${column}`;
  const infinity = { mysql: null, postgres: isDecimal ? "CAST('Infinity' AS numeric)" : null, sqlite: '9e999' }[database];
  return {
    column,
    content,
    scale,
    hasFixedScale: fixed !== null,
    largest: isDecimal ? 10n ** BigInt(MAX_DIGITS[database] + scale) - 1n : 2n ** (row.isUnsigned ? 64n : 63n) - 1n,
    range: isDecimal ? rangeOfDecimal(row) : rangeOfWhole(database, row),
    whereFinite: infinity === null ? null : `${content} > -${infinity} AND ${content} < ${infinity}`,
    valueType: model.valueType,
  };
}

function rangeOfDecimal({ digits, isUnsigned }: ColumnRow): PlaceColumn['range'] {
  if (digits === undefined || digits === null) return null;
  const most = 10n ** BigInt(digits) - 1n;
  return { least: isUnsigned ? 0n : -most, most };
}

function rangeOfWhole(database: DatabaseKind, { type, isUnsigned }: ColumnRow): PlaceColumn['range'] {
  const count = 2n ** ((database === 'sqlite' ? undefined : BITS[type]) ?? 64n);
  const least = isUnsigned ? 0n : -count / 2n;
  return { least, most: least + count - 1n };
}
