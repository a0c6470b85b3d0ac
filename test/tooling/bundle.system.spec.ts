/** What the coordinator's bundle makes Node parse at every start, and for every command that opens the database. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const FOLDER = 'dist/apps/bundle';

function texts(): string[] {
  const files = readdirSync(FOLDER).filter((name) => name.endsWith('.mjs'));
  return files.map((name) => readFileSync(join(FOLDER, name), 'utf8').replaceAll('\\\n', ''));
}

/** The paths of the CommonJS modules in each file of the bundle. */
function modulesByFile(): string[][] {
  return texts().map((text) => text.match(/(?<="node_modules\/)[^"]+(?="\s*\()/g) ?? []);
}

it('loads TypeORM without the clients of database servers, and without the drivers of other databases', () => {
  const modules = modulesByFile().find((paths) => paths.includes('typeorm/index.js'))!;
  expect(modules.filter((path) => /^(?:mysql2|pg|ioredis)\//.test(path))).toEqual([]);
  expect(modules.filter((path) => /(?:Mysql|Oracle|SqlServer)Driver\.js$/.test(path))).toEqual(['typeorm/driver/mysql/MysqlDriver.js']);
});

// `import { z } from 'zod'` takes all of zod, whereas `import * as z from 'zod'` takes only what is used.
it("leaves out the translations of zod's messages", () => {
  const italian = 'Input non valido';
  expect(readFileSync('node_modules/zod/v4/locales/it.js', 'utf8')).toContain(italian);
  expect(texts().filter((text) => text.includes(italian))).toHaveLength(0);
});
