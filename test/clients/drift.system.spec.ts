/** The settings in the header of `assent schema` keep the migration tools of Prisma and Drizzle from dropping the library's tables. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { schemaScript } from '@assent/participant/schema';
import { runCommand } from '../outside/support/command.js';
import { inMatrix, mariadb, postgres } from '../support/databases.js';
import { projectFolder } from './support/folders.js';
import { describeShop } from './support/shop.js';

/** The rest of the header's line that begins with `start`. */
async function inHeader(database: 'postgres' | 'mysql', start: string): Promise<string> {
  const lines = (await schemaScript({ database }, 'plain')).split('\n');
  return lines.find((line) => line.startsWith(`--   ${start}`))?.slice(5) ?? '';
}

describeShop("Prisma's schema engine", postgres, (shop) => {
  const changesWith = (externalTables: string) =>
    runCommand(process.execPath, ['test/clients/support/prisma-diff.mjs', shop.url(), externalTables]);

  it('finds no drift if the tables are external, and otherwise proposes to drop them', async () => {
    const external = /\[.*\]/.exec(await inHeader('postgres', 'tables:'))?.[0] ?? '';
    expect(await changesWith(external)).toContain('This is an empty migration');
    expect(await changesWith('[]')).toContain('DROP TABLE');
    const example = readFileSync('examples/nest-prisma/prisma.config.ts', 'utf8');
    for (const table of JSON.parse(external) as string[]) expect(example).toContain(`'${table}'`);
  });
});

for (const [server, database, dialect, prefix] of [
  [postgres, 'postgres', 'postgresql', 'pg'],
  [inMatrix(mariadb), 'mysql', 'mysql', 'mysql'],
] as const) {
  describeShop('drizzle-kit push', server, (shop) => {
    const folder = projectFolder();

    it("keeps the library's tables with the settings of the header", async () => {
      await shop.query('DROP TABLE stock');
      const sequence = await inHeader(database, 'export const');
      const table = `export const stock = ${prefix}Table('stock', { sku: varchar({ length: 50 }).primaryKey() });`;
      const imports = `import { ${prefix}Table, varchar${sequence === '' ? '' : ', pgSequence'} } from 'drizzle-orm/${prefix}-core';`;
      writeFileSync(join(folder(), 'schema.ts'), [imports, table, sequence].join('\n'));
      const config = `dialect: '${dialect}', schema: 'schema.ts', dbCredentials: { url: '${shop.url()}' }`;
      writeFileSync(join(folder(), 'drizzle.config.ts'), `export default { ${config}, ${await inHeader(database, 'tablesFilter')} };`);
      const output = await runCommand(process.execPath, [resolve('test/clients/node_modules/drizzle-kit/bin.cjs'), 'push', '--verbose'], {
        cwd: folder(),
      });
      expect(output).toContain('Changes applied');
      expect(output).not.toMatch(/DROP|ALTER|error/i);
      expect([await shop.skus(), await shop.query('SELECT name FROM outbox_relay')]).toEqual([[], [{ name: 'events' }]]);
    });
  });
}

describe('drizzle-kit generate', () => {
  const folder = projectFolder('examples/hono-drizzle');

  it("finds no change after the custom migration with the library's tables", async () => {
    const program = resolve('test/clients/node_modules/drizzle-kit/bin.cjs');
    expect(await runCommand(process.execPath, [program, 'generate'], { cwd: folder() })).toContain('No schema changes');
  });
});
