import { execFileSync } from 'node:child_process';
import { relative } from 'node:path';

function suitesOf(tier: string): string[] {
  const args = ['node_modules/jest/bin/jest.js', `--selectProjects=${tier}`, '--listTests', '--json'];
  return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8', stdio: 'pipe' })).map((path: string) => relative('.', path));
}

it('runs every suite in exactly one tier', () => {
  const patterns = ['apps', 'libs', 'test', 'examples/travel', 'examples/subscription'].map((folder) => `${folder}/*.spec.ts`);
  const committed = execFileSync('git', ['ls-files', ...patterns], { encoding: 'utf8' }).match(/.+/g) ?? [];
  const listed = ['unit', 'db', 'system'].flatMap(suitesOf);
  expect(committed.filter((suite) => listed.filter((other) => other === suite).length !== 1)).toEqual([]);
});
