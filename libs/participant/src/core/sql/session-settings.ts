/** Recognizes statements whose effects on a PostgreSQL session outlast the transaction, and leak to the connection's next user. */

/** Matches SET without LOCAL, and temporary tables without ON COMMIT DROP, even later in a multi-statement string. */
const KEPT =
  /(?:^|;)\s*(?:SET\s+(?!\s|LOCAL\b|TRANSACTION\b|CONSTRAINTS\b)|DISCARD\b|LISTEN\b|UNLISTEN\b|CREATE\s+TEMP(?![\s\S]*\bON\s+COMMIT\s+DROP\b))/i;

/** Matches comments and strings. Quoted identifiers are matched too, so that a quote inside one does not start a string. */
const QUOTED = /--[^\n]*|\/\*[\s\S]*?\*\/|\bE'(?:[^'\\]|\\[\s\S]|'')*'|'[^']*'|"[^"]*"|(\$(?:[a-z_]\w*)?\$)[\s\S]*?\1/gi;

const SET_CONFIG = /\bset_config\s*\(/gi;
const TRUE = /^'?(?:t|true|y|yes|on|1)'?$/i;

/** True if the statement changes the session permanently. One of its `parameters` may determine whether a `set_config` call is local. */
export function isKeptByPostgres(sql: string, parameters: unknown): boolean {
  if (!KEPT.test(sql) && !/set_config|--|\/\*/i.test(sql)) return false;
  const code = codeOf(sql);
  if (KEPT.test(code)) return true;
  return [...code.matchAll(SET_CONFIG)].some((call) => {
    const argument = lastArgument(code, call.index + call[0].length);
    const placeholder = /^\$(\d+)$/.exec(argument);
    return !TRUE.test(placeholder === null ? argument : String((parameters as unknown[] | undefined)?.[Number(placeholder[1]) - 1]));
  });
}

/** Normalizes a statement: strips comments, empties all strings except those that mean true, and replaces `?` with `$1`, `$2` and so on. */
function codeOf(sql: string): string {
  const code = sql.replace(QUOTED, (text, dollars: string | undefined) => {
    if (dollars !== undefined && /^\s*DO\b/i.test(sql)) return codeOf(text.slice(dollars.length, -dollars.length));
    if (/^[-/]/.test(text)) return ' ';
    if (text === '"set_config"') return 'set_config';
    return TRUE.test(text) ? text : "''";
  });
  let number = 0;
  return code.includes('$1') ? code : code.replaceAll('?', () => `$${++number}`);
}

/** Returns the last argument of the function call whose arguments start at `from`, without any argument name or cast. */
function lastArgument(code: string, from: number): string {
  let start = from;
  let end = from;
  for (let depth = 1; end < code.length; end += 1) {
    if (code[end] === '(') depth += 1;
    if (code[end] === ')') depth -= 1;
    if (depth === 0) break;
    if (code[end] === ',' && depth === 1) start = end + 1;
  }
  return code.slice(start, end).replace(/\w+\s*(?:=>|:=)|::\s*\w+|\bCAST\b|\bAS\s+\w+|[\s()]/gi, '');
}
