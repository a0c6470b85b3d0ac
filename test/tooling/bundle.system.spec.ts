/** What the coordinator's bundle makes Node parse at every start, and for every command that opens the database. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const FOLDER = 'dist/apps/bundle';

/** The paths of the CommonJS modules in each file of the bundle. */
function modulesByFile(): string[][] {
  const files = readdirSync(FOLDER).filter((name) => name.endsWith('.mjs'));
  const textOf = (name: string) => readFileSync(join(FOLDER, name), 'utf8').replaceAll('\\\n', '');
  return files.map((name) => textOf(name).match(/(?<="node_modules\/)[^"]+(?="\s*\()/g) ?? []);
}

it('loads TypeORM without the clients of database servers, and without the drivers of other databases', () => {
  const modules = modulesByFile().find((paths) => paths.includes('typeorm/index.js'))!;
  expect(modules.filter((path) => /^(?:mysql2|pg|ioredis)\//.test(path))).toEqual([]);
  expect(modules.filter((path) => /(?:Mysql|Oracle|SqlServer)Driver\.js$/.test(path))).toEqual(['typeorm/driver/mysql/MysqlDriver.js']);
});
