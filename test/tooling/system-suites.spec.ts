import { execFileSync } from 'node:child_process';
import { relative } from 'node:path';
import { longSuites } from '../system-suites.mjs';

function suitesOf(config: string): string[] {
  const args = ['node_modules/jest/bin/jest.js', `--config=${config}`, '--listTests', '--json'];
  return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' })).map((path: string) => relative('.', path));
}

it('runs every suite in exactly one of `npm test` and `npm run test:system`', () => {
  const patterns = ['apps', 'libs', 'test', 'examples/travel'].map((folder) => `${folder}/*.spec.ts`);
  const committed = execFileSync('git', ['ls-files', ...patterns], { encoding: 'utf8' }).match(/.+/g) ?? [];
  const [quick, system] = [suitesOf('jest.config.mjs'), suitesOf('jest.system.config.mjs')];
  expect(committed.filter((suite) => !quick.includes(suite) && !system.includes(suite))).toEqual([]);
  expect(quick.filter((suite) => system.includes(suite))).toEqual([]);
  expect(longSuites.filter((suite) => !system.includes(suite))).toEqual([]);
});
