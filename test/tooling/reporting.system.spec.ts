/** All suites of a worker run in its own world. They must not lose errors, nor hand on what they change. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { project } from '../../jest.config.mjs';

const root = join(__dirname, '../..');

/** Runs planted suites one after another in a single worker. */
function runPlanted(...names: string[]): string {
  const suites = names.map((name) => join(__dirname, 'planted', `${name}.planted.ts`));
  const options = [
    `--config=${JSON.stringify({ ...project, rootDir: root, roots: ['test/tooling'], testRegex: 'planted\\.ts$' })}`,
    '--maxWorkers=1',
    // Without a limit, Jest would use its own process instead of a worker.
    '--workerIdleMemoryLimit=1GB',
    '--no-cache',
    '--forceExit',
  ];
  const args = ['node_modules/jest/bin/jest.js', ...options, '--runTestsByPath', ...suites];
  const { stderr } = spawnSync(process.execPath, args, { cwd: root, encoding: 'utf8', timeout: 240_000 });
  return stderr;
}

it('reports every error with its test', () => {
  const report = runPlanted('errors');
  for (const [test, message] of [
    ['a false assertion', 'Expected: 2'],
    ['an unhandled rejection', 'a rejection that nothing handles'],
    ['an error in a timer', 'thrown by a timer'],
    ['an error after the end of the last test', 'thrown too late'],
  ]) {
    expect(report).toMatch(new RegExp(`● ${test}\\s[^●]*${message}`));
  }
  expect(report).toContain('4 failed, 4 total');
});

it('names the suite that leaves a server open, and restores what it has changed', () => {
  const report = runPlanted('leaks', 'next');
  expect(report).toMatch(/leaks\.planted\.ts left open: a server on \{"address":"127\.0\.0\.1"/);
  expect(report).toContain('3 passed, 3 total');
});
