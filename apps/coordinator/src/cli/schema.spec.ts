import { runCommand } from '../../../../test/support/coordinator/run-command.js';

const sqlOf = async (...args: readonly string[]) => (await runCommand({}, 'schema', ...args)).lines.join('\n');

describe('assent schema', () => {
  it('prints eight tables, and the command for the next upgrade', async () => {
    const sql = await sqlOf('mysql');
    expect(sql.match(/^CREATE TABLE/gm)).toHaveLength(8);
    expect(sql).not.toContain('statement-breakpoint');
    const upgrade = /assent schema (.*)/.exec(sql)?.[1]?.split(' ') ?? [];
    expect(await sqlOf(...upgrade)).toMatch(/\n-- The tables are up to date\.$/);
  });

  it('prints only later changes, in a schema and with breakpoints if asked', async () => {
    const statements = (await sqlOf('postgres', '--from', '6', '--schema', 'shop', '--drizzle')).split('\n--> statement-breakpoint\n');
    expect(statements.slice(0, 2)).toEqual([
      expect.stringMatching(/^(--.*\n)+\nCREATE TABLE "shop"\.outbox_used_id \(/),
      'CREATE INDEX outbox_used_id_used_at ON "shop".outbox_used_id (used_at);',
    ]);
  });

  it.each([
    ['sqlite', 'postgres, mysql'],
    ['postgres --from 99', 'at most'],
    ['postgres --from x', 'whole number'],
    ['mysql --schema shop', 'only to postgres'],
    ['postgres --schema a\nb', '1 to 63 characters'],
  ])('rejects the arguments %j', async (args, words) => {
    const { code, lines, complaint } = await runCommand({}, 'schema', ...args.split(' '));
    expect({ code, lines, complaint }).toEqual({ code: 2, lines: [], complaint: expect.stringContaining(words) as string });
  });
});
