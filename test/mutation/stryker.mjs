/** Runs StrykerJS on a sample of one part's mutants, in a copy of the repository in the temporary folder. */
import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Stryker } from '@stryker-mutator/core';
import { buildSync } from 'esbuild';
import { root } from '../../scripts/root.mjs';
import { V8_OPTIONS } from '../../scripts/test-workers.mjs';
import { parts } from './parts.mjs';
import { isInSample } from './score.mjs';

/**
 * A timeout counts as a detection, so a busy machine must not cause one. Stryker ends most endless loops much earlier, by counting how
 * often the mutant runs.
 */
const MUTANT_TIMEOUT_MS = 120_000;

/** Returns the mutants of the sample, each with its status, its place and its change. */
export async function testMutants(name, { seed, sample, workers }) {
  // Without their URLs, the suites for database servers are skipped, so the score does not depend on the machine.
  for (const variable of Object.keys(process.env)) if (variable.startsWith('ASSENT_TEST_')) delete process.env[variable];
  process.env.ASSENT_TEST_DATABASES = 'main';
  const { sources, suites } = parts[name];
  const report = join(tmpdir(), `${name}.json`);
  await new Stryker({
    plugins: ['@stryker-mutator/jest-runner', './sample.mjs', './progress.mjs'].map((plugin) => import.meta.resolve(plugin)),
    mutate: [...sources, '!**/*.spec.ts'],
    // Most strings are messages, whose wording the tests should not fix.
    mutator: { excludedMutations: ['StringLiteral'] },
    // A mutant that runs only while a module loads would need every suite.
    ignoreStatic: true,
    checkers: ['sample'],
    sample: { seed, size: sample },
    testRunner: 'jest',
    jest: { configFile: 'test/mutation/jest.config.mjs', enableFindRelatedTests: false, config: jestOptionsOf(suites) },
    testRunnerNodeArgs: V8_OPTIONS,
    coverageAnalysis: 'perTest',
    // Stryker runs at least two, because the checker's process becomes a worker when the sample is drawn.
    concurrency: workers,
    timeoutMS: MUTANT_TIMEOUT_MS,
    timeoutFactor: 10,
    dryRunTimeoutMinutes: 30,
    tempDirName: join(tmpdir(), 'stryker'),
    ignorePatterns: ['/dist', '/site', '/.assent'],
    disableTypeChecks: false,
    reporters: ['sample-progress', 'json'],
    jsonReporter: { fileName: report },
    logLevel: 'warn',
  }).runMutationTest();
  // The report has the sources as they were at the start, whereas the files may have been edited since.
  const { files } = JSON.parse(readFileSync(report, 'utf8'));
  return Object.entries(files).flatMap(([file, { source, mutants }]) =>
    mutants.filter(isInSample).map((one) => described(one, file, source)),
  );
}

function jestOptionsOf({ folders, pattern }) {
  return {
    roots: folders.map((folder) => `<rootDir>/${folder}`),
    testRegex: pattern,
    testEnvironment: bundledEnvironment(),
    // Each copy of the repository has another path, so its entries would only fill the usual cache.
    cacheDirectory: join(tmpdir(), 'jest'),
  };
}

/** Stryker loads the test environment without Jest's transformer. The bundle lies where it finds the packages of the repository. */
function bundledEnvironment() {
  const outfile = join(root, 'node_modules/.cache/mutation/environment.cjs');
  const entryPoints = [join(root, 'test/mutation/until-failure.ts')];
  buildSync({ entryPoints, outfile, bundle: true, platform: 'node', packages: 'external', logLevel: 'error' });
  return outfile;
}

function described({ status, statusReason, location: { start, end }, replacement }, file, source) {
  const lines = source.split('\n').slice(start.line - 1, end.line);
  const original = lines
    .with(-1, lines.at(-1).slice(0, end.column - 1))
    .join('\n')
    .slice(start.column - 1);
  // A test that exceeds Jest's own limit fails, which Stryker cannot tell from a failed assertion.
  const isLate = status === 'Killed' && statusReason?.includes('Exceeded timeout');
  return { status: isLate ? 'Timeout' : status, file, line: start.line, original, replacement };
}
