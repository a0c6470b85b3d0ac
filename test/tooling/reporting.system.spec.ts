/** All suites of a worker run in its own world. They must not lose errors, nor hand on what they change. */
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { project } from '../../jest.config.mjs';
import { itInMatrix } from '../support/databases.js';

const root = join(__dirname, '../..');

/** Runs planted suites one after another in a single worker. */
function runPlanted(names: readonly string[], variables: NodeJS.ProcessEnv = {}, more: readonly string[] = []): string {
  const suites = names.map((name) => join(__dirname, 'planted', `${name}.planted.ts`));
  const options = [
    `--config=${JSON.stringify({ ...project, rootDir: root, roots: ['test/tooling'], testRegex: 'planted\\.ts$' })}`,
    '--maxWorkers=1',
    // Without a limit, Jest would use its own process instead of a worker.
    '--workerIdleMemoryLimit=1GB',
    '--no-cache',
    '--testTimeout=60000',
    '--reporters=default',
    `--reporters=${join(root, 'test/support/run-reporter.mjs')}`,
  ];
  const args = ['node_modules/jest/bin/jest.js', ...options, ...more, '--runTestsByPath', ...suites];
  const { stderr } = spawnSync(process.execPath, args, {
    cwd: root,
    env: { ...process.env, ...variables },
    encoding: 'utf8',
    timeout: 240_000,
  });
  return stderr;
}

it('reports every error with its test', () => {
  const report = runPlanted(['errors']);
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

itInMatrix('names the suite that leaves a server open, and restores what it has changed', () => {
  const report = runPlanted(['leaks', 'next']);
  expect(report).toMatch(/leaks\.planted\.ts left open: a server on \{"address":"127\.0\.0\.1"/);
  expect(report).toContain('3 passed, 3 total');
});

itInMatrix('says in the last line which tests belong to longer runs, and counts only the others as skipped', () => {
  const report = runPlanted(['left-out'], { ASSENT_TEST_DATABASES: 'main', ASSENT_TEST_MYSQL_URL: undefined, CI: '' });
  expect(report).toMatch(/^Tests: +1 skipped, 3 passed, 4 total$/m);
  expect(report).toMatch(/Not run: 1 test on MySQL and Galera \(\.ci\/run\); 4 tests .* \(npm run test:matrix\)\.\n$/);
  expect(report).not.toContain('Slowest');
});

itInMatrix('leaves out nothing in the matrix, and lists the slowest suites in CI', () => {
  const report = runPlanted(['left-out'], { ASSENT_TEST_DATABASES: 'all', ASSENT_TEST_MYSQL_URL: 'mysql://unused', CI: 'true' });
  expect(report).toMatch(/^Tests: +1 skipped, 8 passed, 9 total$/m);
  expect(report).not.toContain('Not run');
  expect(report).toMatch(/Slowest suites:\n +[\d.]+ s 100\.0 % {2}test\/tooling\/planted\/left-out\.planted\.ts\n/);
});

it('lets a release choose exactly the tests that the matrix adds or enlarges', () => {
  const [, pattern] = /-t (\S+)/.exec(JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).scripts['test:marked']) ?? [];
  const variables = { ASSENT_TEST_DATABASES: 'all', ASSENT_TEST_MYSQL_URL: 'mysql://unused' };
  const report = runPlanted(['left-out'], variables, ['--verbose', `--testNamePattern=${pattern}`]);
  const passed = report.match(/(?<=✓ )[\w ]*\w(?= [[(]|$)/gm);
  expect(passed).toEqual(['is repeated with 1', 'is repeated with 2', 'is larger in the matrix', 'works', 'runs on mysql']);
  expect(report).not.toContain('Not run');
});

it('finds a marked test in every file that does more in the matrix', () => {
  const search = ['grep', '--untracked', '--files-with-matches', 'runsAllDatabases', '--', '*.ts'];
  const files = execFileSync('git', search, { cwd: root, encoding: 'utf8' }).match(/.+/g) ?? [];
  const unmarked = files.filter((file) => !readFileSync(join(root, file), 'utf8').includes('AgainInMatrix'));
  expect(unmarked).toEqual([]);
});
