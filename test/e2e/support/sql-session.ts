/** One connection to each database for which docs/any-language.md has statements, with the page's named parameters. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { sqliteDriver } from '@assent/database/sqlite';
import mysql from 'mysql2/promise';
import { findProgram } from '../../support/programs.js';

export type Values = Readonly<Record<string, string | number>>;

const PARAMETER = /:(\w+)/g;

export interface SqlSession {
  /** Rows that were selected, or the number of changed rows. */
  run(statement: string, values?: Values): Promise<readonly (readonly string[])[] | number>;
  close(): Promise<void>;
}

export function sqliteSession(file: string): SqlSession {
  const database = new (sqliteDriver())(file, { timeout: 30_000 });
  return {
    async run(statement, values = {}) {
      const ordered = [...statement.matchAll(PARAMETER)].map(([, name = '']) => values[name] ?? null);
      const prepared = database.prepare(statement.replace(PARAMETER, '?'));
      return prepared.reader
        ? prepared.all(...ordered).map((row) => Object.values(row as object).map(textOf))
        : prepared.run(...ordered).changes;
    },
    close: async () => void database.close(),
  };
}

/** A duplicate key counts as no changed row, as the page says. */
export async function mysqlSession(url: string): Promise<SqlSession> {
  const connection = await mysql.createConnection({ uri: url, namedPlaceholders: true, rowsAsArray: true });
  return {
    async run(statement, values = {}) {
      try {
        const [result] = await connection.query<mysql.ResultSetHeader | mysql.RowDataPacket[][]>(statement, values);
        return Array.isArray(result) ? result.map((row) => row.map(textOf)) : result.affectedRows;
      } catch (error) {
        if ((error as { errno?: number }).errno === 1062) return 0;
        throw error;
      }
    },
    close: () => connection.end(),
  };
}

/** Writes to `psql`, and reads until the line that it prints after each statement. Errors appear in the output of the test. */
export function postgresSession(url: string): SqlSession {
  const psql = spawn(findProgram('psql') ?? 'psql', [url, '-AXt', '-F', '\t'], { stdio: ['pipe', 'pipe', 'inherit'] });
  const lines = createInterface({ input: psql.stdout });
  let statements = 0;
  return {
    run(statement, values = {}) {
      const end = `end ${++statements}`;
      const text = statement.replace(PARAMETER, (_, name: string) => `'${String(values[name]).replaceAll("'", "''")}'`);
      return new Promise((resolve) => {
        const rows: string[][] = [];
        const read = (line: string) => {
          if (line !== end) return void rows.push(line.split('\t'));
          lines.off('line', read);
          const changed = /^(?:INSERT 0|UPDATE|DELETE) (\d+)$/.exec(rows[0]?.[0] ?? '');
          resolve(changed === null ? rows : Number(changed[1]));
        };
        lines.on('line', read);
        psql.stdin.write(`${text};\n\\echo ${end}\n`);
      });
    },
    close: () =>
      new Promise((resolve) => {
        psql.once('close', () => resolve());
        psql.stdin.end();
      }),
  };
}

/** As `psql` prints a value: NULL is an empty text. */
function textOf(value: unknown): string {
  if (value === null) return '';
  return Buffer.isBuffer(value) ? value.toString() : `${value as string | number}`;
}
