/** Defines `assent schema`, which prints the SQL of a participant's tables. */
import { Argument, type Command } from 'commander';
import { countFrom, newCommand, type Terminal, UsageError } from '../command.js';

interface Options {
  readonly from?: number;
  readonly schema?: string;
  readonly drizzle?: true;
}

/** PostgreSQL truncates names after 63 bytes. */
const SCHEMA_NAME = /^[^\p{Cc}]{1,63}$/u;

export function schemaCommand(terminal: Terminal): Command {
  return newCommand(terminal, 'schema', ['assent schema postgres > migration.sql', 'assent schema mysql --from 6 --drizzle'])
    .description("Print the SQL of a participant's tables, for the migrations of Prisma, Drizzle or another tool")
    .addArgument(new Argument('<database>', 'database of the service; mysql includes MariaDB').choices(['postgres', 'mysql']))
    .option(
      '--from <version>',
      'print only the changes since this schema version; the header of each output states its version',
      countFrom(0, 9_999),
    )
    .option('--schema <name>', 'PostgreSQL schema of the tables')
    .option('--drizzle', "separate the statements with Drizzle's breakpoint markers")
    .action(async (database: 'postgres' | 'mysql', { from = 0, schema, drizzle }: Options) => {
      const { SCHEMA_VERSION, schemaScript } = await import('@assent/participant/schema');
      if (from > SCHEMA_VERSION) throw new UsageError(`--from must be at most ${SCHEMA_VERSION}, the schema version of this release`);
      if (schema !== undefined && database !== 'postgres') throw new UsageError('--schema applies only to postgres');
      if (schema !== undefined && !SCHEMA_NAME.test(schema)) throw new UsageError('--schema must be a name of 1 to 63 characters');
      terminal.print(await schemaScript({ database, from, schema }, drizzle ? 'drizzle' : 'plain'));
    });
}
