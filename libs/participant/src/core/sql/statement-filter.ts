/** Determines from its SQL text whether a handler's statement could end the local transaction, or affect later transactions. */
import type { DatabaseKind } from './dialect.js';
import { isKeptByPostgres } from './session-settings.js';

/** A `forbidden` statement would end the transaction or affect later ones. An `unseen` one might end it, as a procedure call can. */
type StatementEffect = 'none' | 'forbidden' | 'unseen';

/** White space, brackets and comments before the first word. MySQL executes comments that begin with `/*!`, so they are not included. */
const LEAD = /^(?:[\s(;]|--[^\n]*(?:\n|$)|#[^\n]*(?:\n|$)|\/\*(?!M?!)[\s\S]*?\*\/)*/;

/** Statements that can never end a transaction, not even through the functions and triggers that they invoke. */
const NONE = /^(?:SELECT|INSERT|UPDATE|DELETE|REPLACE|WITH|VALUES|SAVEPOINT|RELEASE|ROLLBACK\s+(?:(?:WORK|TRANSACTION)\s+)?TO)\b/i;

/**
 * Statements that a handler must not send. For implicit commits, see https://dev.mysql.com/doc/refman/en/implicit-commit.html and
 * https://mariadb.com/kb/en/sql-statements-that-cause-an-implicit-commit/. Unlisted statements are `unseen`, and are checked after they
 * run. The last two lines of the list are session changes that would redirect the barrier's statements, terminate a string in them early,
 * or persist on the single SQLite connection.
 */
const FORBIDDEN = new RegExp(
  `^(?:${[
    'ABORT|ALTER|BEGIN(?!\\s+NOT\\s+ATOMIC)|CACHE|CHECK|COMMIT|END|FLUSH|GRANT|IMPORT|INSTALL|LOCK|OPTIMIZE|RENAME|REPAIR|RESET|REVOKE|ROLLBACK',
    'PREPARE\\s+TRANSACTION|START|STOP|TRUNCATE|UNINSTALL|UNLOCK|XA',
    'ANALYZE\\s+(?:NO_WRITE_TO_BINLOG\\s+|LOCAL\\s+)?TABLES?|CREATE(?!\\s+(?:OR\\s+REPLACE\\s+)?TEMP(?:ORARY)?\\s+TABLE)|DROP(?!\\s+TEMPORARY\\s+TABLE)',
    'LOAD\\s+INDEX|SET\\b[^;]*\\bautocommit|SET\\s+PASSWORD',
    'USE|SET\\s+(?:NAMES|CHARACTER|CHARSET)|SET\\b[^;]*\\b(?:sql_mode|character_set_\\w+)',
    'ATTACH|DETACH|PRAGMA\\s+(?:\\w+\\.)?(?!\\w+_(?:x?info|list|check)\\b)\\w+\\s*[=(]\\s*\\W?\\w+',
  ].join('|')})\\b`,
  'i',
);

/** An advisory lock outlives the transaction, and unlike other session changes the server does not report it (`mysql-sessions.ts`). */
const USER_LOCK = /\b(?:GET_LOCK|pg_(?:try_)?advisory_lock(?:_shared)?)\s*\(/i;

const SECOND_STATEMENT = /;\s*[^\s;]/;

/** The strings, quoted identifiers and comments of each database, except for the comments that MySQL executes. */
const NOT_CODE: Readonly<Record<DatabaseKind, RegExp>> = {
  mysql: /(?:--\s|#)[^\n]*|\/\*(?!M?!)[\s\S]*?\*\/|'[^'\\]*(?:\\[\s\S][^'\\]*)*'|"[^"\\]*(?:\\[\s\S][^"\\]*)*"|`[^`]*`/g,
  postgres:
    /--[^\n\r]*|\/\*[\s\S]*?\*\/|\bE'[^'\\]*(?:(?:\\[\s\S]|'')[^'\\]*)*'|'[^']*'|"[^"]*"|(?<![\w$])(\$(?:[a-z_]\w*)?\$)[\s\S]*?\1/gi,
  sqlite: /--[^\n]*|\/\*[\s\S]*?\*\/|'[^']*'|"[^"]*"|`[^`]*`/g,
};

/** Ignores matches inside strings and comments. The first test spares ordinary statements the cost of removing those. */
export function occursInCode(pattern: RegExp, sql: string, database: DatabaseKind | undefined): boolean {
  return pattern.test(sql) && (database === undefined || pattern.test(sql.replace(NOT_CODE[database], ' ')));
}

export function hasSeveralStatements(sql: string, database: DatabaseKind): boolean {
  return occursInCode(SECOND_STATEMENT, sql, database);
}

const READ = /^(?:SELECT|WITH|VALUES|TABLE|SHOW|DESC|DESCRIBE|EXPLAIN(?![\s\S]*\bANALY[SZ]E\b))\b/i;

export function isRead(sql: string): boolean {
  return READ.test(sql.replace(LEAD, ''));
}

/** On a separate connection, a locking read could deadlock with the local transaction whose code is awaiting it. */
export const LOCKING = /\b(?:FOR\s+(?:NO\s+KEY\s+|KEY\s+)?(?:UPDATE|SHARE)|LOCK\s+IN\s+SHARE\s+MODE)\b/i;

/** True for a single statement that looks like a read without locks. Only the server can tell whether it writes through a function or CTE. */
export function isPlainRead(sql: string, database: DatabaseKind): boolean {
  const text = sql.replace(LEAD, '');
  return READ.test(text) && !occursInCode(LOCKING, text, database) && !occursInCode(SECOND_STATEMENT, text, database);
}

/** PostgreSQL allows a notification in a read-only transaction, although it is an effect that others see. */
export function isNotification(sql: string): boolean {
  return occursInCode(/\bpg_notify\s*\(/i, sql, 'postgres');
}

const WRITE = /^(?:INSERT|UPDATE|DELETE|REPLACE|MERGE|CALL|DO|LOAD|NOTIFY)\b/i;
const INNER_WRITE = /\b(?:(?:INSERT|MERGE)\s+INTO|DELETE\s+FROM|UPDATE\b[\s\S]*\bSET)\b/i;

/** True if the text shows that the statement writes. A SELECT that writes through a function does not show it. */
export function isWrite(sql: string, database: DatabaseKind): boolean {
  return WRITE.test(sql.replace(LEAD, '')) || occursInCode(INNER_WRITE, sql, database) || isNotification(sql);
}

const NAME = '(?:"[^"]+"|`[^`]+`|[\\p{L}\\p{N}_$]+)';
const MODIFIERS = String.raw`(?:(?:LOW_PRIORITY|HIGH_PRIORITY|DELAYED|QUICK|IGNORE|ONLY|OR\s+\w+|INTO|FROM|TABLE)\b\s*)*`;
/** The verb and the table, without its schema. A write can also stand in or after a common table expression. */
const TARGETS = new RegExp(
  String.raw`(?:^|[();])\s*(INSERT|UPDATE|DELETE|REPLACE|MERGE|TRUNCATE|COPY)\b\s*${MODIFIERS}(?:${NAME}\.)*(${NAME})`,
  'giu',
);
/** The changes that `isWrite` leaves out, because they cannot occur in a local transaction. */
const OTHER_WRITE = /^(?:TRUNCATE|ALTER|RENAME|(?:CREATE|DROP)\b(?!\s+TEMP)|COPY\s+[^\s(]+\s*(?:\([^)]*\)\s*)?FROM)\b/i;

interface WriteTarget {
  /** In upper case. Without a table, it is the first words of the statement. */
  readonly verb: string;
  readonly table?: string;
}

/** Lists what a statement changes, as far as its text shows. The list is empty for a read. */
export function targetsOfWrite(sql: string, database: DatabaseKind): WriteTarget[] {
  if (!isWrite(sql, database) && !OTHER_WRITE.test(sql.replace(LEAD, ''))) return [];
  const isName = (text: string) => text.startsWith('`') || (text.startsWith('"') && database !== 'mysql');
  const code = sql.replace(NOT_CODE[database], (text) => (isName(text) ? text : ' '));
  // `matchAll` would copy the expression for each statement.
  const found: RegExpExecArray[] = [];
  for (let match = TARGETS.exec(code); match !== null; match = TARGETS.exec(code)) found.push(match);
  if (found.length === 0) return [{ verb: nameOfStatement(sql) }];
  return found.map(([, verb = '', name = '']) => ({ verb: verb.toUpperCase(), table: name.replace(/["`]/g, '') }));
}

const SAVEPOINT_COMMAND = /^(SAVEPOINT|RELEASE|ROLLBACK)\s+(?:(?:WORK|TRANSACTION|TO|SAVEPOINT)\s+)*["`']?([^\s"`';]+)/i;

interface SavepointCommand {
  readonly verb: 'SAVEPOINT' | 'RELEASE' | 'ROLLBACK';
  readonly name: string;
}

/** Parses a statement that sets, releases or rolls back to a savepoint. */
export function savepointCommandOf(sql: string): SavepointCommand | null {
  const [, verb, name] = SAVEPOINT_COMMAND.exec(sql.replace(LEAD, '')) ?? [];
  return verb === undefined || name === undefined
    ? null
    : { verb: verb.toUpperCase() as SavepointCommand['verb'], name: name.toLowerCase() };
}

/** Classifies a statement by its text. The rules are the same for all databases, so that a service tested on SQLite also works on MySQL. */
export function effectOfStatement(sql: string, database?: DatabaseKind, parameters?: unknown): StatementEffect {
  const text = sql.replace(LEAD, '');
  if (occursInCode(USER_LOCK, text, database) || (database === 'postgres' && isKeptByPostgres(text, parameters))) return 'forbidden';
  // With the driver option `multipleStatements`, one string can contain several statements.
  if (NONE.test(text)) return occursInCode(SECOND_STATEMENT, text, database) ? 'unseen' : 'none';
  return FORBIDDEN.test(text) ? 'forbidden' : 'unseen';
}

/** The statements that neither commit nor run other statements on MySQL, unless they are `FORBIDDEN`. */
const SIMPLE =
  /^(?:$|SET\s+@|(?:SELECT|INSERT|UPDATE|DELETE|REPLACE|WITH|SET\s+SESSION|SHOW|DESC|DESCRIBE|EXPLAIN|DO|GET|SIGNAL|CREATE|DROP)\b)/i;

/** True if any statement in an `unseen` string may commit, or continue after an error, as a procedure call can. */
export function isProgram(sql: string, database: DatabaseKind): boolean {
  const statements = sql.replace(NOT_CODE[database], ' ').split(';');
  return statements.map((text) => text.replace(LEAD, '')).some((text) => !SIMPLE.test(text) || FORBIDDEN.test(text));
}

const DIAGNOSTICS =
  /^(?:SHOW\s+(?:WARNINGS|ERRORS|COUNT)\b|GET\s+(?:CURRENT\s+)?DIAGNOSTICS\b|SET\s+@\w[^;]*(?:\bROW_COUNT\s*\(|\b(?:warning|error)_count\b))/i;

/** True for a single MySQL statement that asks about the one before it, so that the library must send nothing in between. */
export function readsDiagnostics(sql: string): boolean {
  return DIAGNOSTICS.test(sql.replace(LEAD, '')) && !hasSeveralStatements(sql, 'mysql');
}

const FIRST_ROW_COUNT = /^[^;]*\bROW_COUNT\s*\(\s*\)|^\s*GET\s[^;]*=\s*ROW_COUNT\b/i;

/** True if the first statement of a MySQL string asks how many rows its predecessor has changed. */
export function readsRowCount(sql: string): boolean {
  return /ROW_COUNT/i.test(sql) && FIRST_ROW_COUNT.test(sql.replace(NOT_CODE.mysql, ' '));
}

/** Returns the first words of a statement, without its values, for use in error messages. */
export function nameOfStatement(sql: string): string {
  if (/^(?!\s*SET\b)[\s\S]*\bset_config\b/i.test(sql)) return 'set_config() whose last argument is not true';
  const words = /^[a-z]+(?:\s+\w+)?/i.exec(sql.replace(LEAD, ''));
  return words === null ? 'this statement' : words[0].replace(/\s+/g, ' ');
}
