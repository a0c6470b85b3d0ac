/** Adds to Jest's report what a run has left out and which command runs it, and in CI where the time went. */
import { dirname, relative } from 'node:path';
import { CORE_SUITES } from '../../scripts/core-subjects.mjs';
import { say } from '../../scripts/say.mjs';

const SLOWEST_SUITES = 25;
const SLOWEST_FOLDERS = 12;

const TIERS = { unit: 'npm run test:unit', db: 'npm test -- --tier=db', system: 'npm run test:system' };

/** By the setting that `left-out.ts` writes into titles. A test with both marks needs the first. */
const LONGER_RUNS = {
  all: 'on further databases and clients or of slow tools (npm run test:matrix)',
  each: 'on MySQL and Galera (.ci/run)',
};

export default class RunReporter {
  constructor(config) {
    this.config = config;
  }

  /** Jest prints its summary after this, from the same `results`. */
  onRunComplete(_contexts, results) {
    if (process.env.CI) process.stderr.write(timesOf(results.testResults, this.config.rootDir));
    const skipped = results.testResults.flatMap(({ testResults }) => testResults).filter(isSkipped);
    const omissions = [...omittedSubjects(), ...omittedTiers(), ...omittedTests(skipped)];
    if (!this.config.json) discountLongerRuns(results);
    if (omissions.length === 0 || this.config.watch || this.config.watchAll) return;
    process.once('exit', () => say('test', `Not run: ${omissions.join('; ')}.`));
  }
}

const isSkipped = ({ status }) => status === 'pending';

/** The matrix has no longer run, so a marked test that it skips lacks its server or does not match `-t`. */
function longerRunOf({ fullName }) {
  if (process.env.ASSENT_TEST_DATABASES === 'all') return undefined;
  return Object.keys(LONGER_RUNS).find((run) => fullName.includes(`[ASSENT_TEST_DATABASES=${run}]`));
}

function omittedSubjects() {
  const isCoreOnly = CORE_SUITES.every((path) => process.argv.includes(path));
  return isCoreOnly ? ['the other suites (npm test -- FOLDER, or .ci/run)'] : [];
}

/** Jest tells reporters nothing about projects that were not selected. */
function omittedTiers() {
  const selected = process.argv.flatMap((arg) => /^--selectProjects=(.+)/.exec(arg)?.[1] ?? []);
  const omitted = selected.length === 0 ? [] : Object.keys(TIERS).filter((tier) => !selected.includes(tier));
  return omitted.map((tier) => `the ${tier} tier (${TIERS[tier]})`);
}

function omittedTests(skipped) {
  return Object.entries(LONGER_RUNS)
    .map(([run, words]) => [skipped.filter((test) => longerRunOf(test) === run).length, words])
    .filter(([count]) => count > 0)
    .map(([count, words]) => `${count.toLocaleString('en')} ${count === 1 ? 'test' : 'tests'} ${words}`)
    .reverse();
}

/** The last line counts the tests of longer runs, as it does for other tiers, so that the few that cannot run here stand out as skipped. */
function discountLongerRuns(results) {
  for (const { testResults: tests, skipped } of results.testResults) {
    const leftOut = tests.filter((test) => isSkipped(test) && longerRunOf(test) !== undefined).length;
    results.numPendingTests -= leftOut;
    results.numTotalTests -= leftOut;
    if (skipped && leftOut === tests.length) {
      results.numPendingTestSuites -= 1;
      results.numTotalTestSuites -= 1;
    }
  }
}

function timesOf(suites, root) {
  const bySuite = suites.map(({ testFilePath, perfStats }) => [relative(root, testFilePath), perfStats.runtime]);
  const byFolder = new Map();
  for (const [path, ms] of bySuite) {
    const folder = dirname(path).split('/').slice(0, 2).join('/');
    byFolder.set(folder, (byFolder.get(folder) ?? 0) + ms);
  }
  return `${table('Slowest suites', bySuite, SLOWEST_SUITES)}${table('Slowest folders', [...byFolder], SLOWEST_FOLDERS)}\n`;
}

/** The shares are of the sum of all suites, which run side by side. */
function table(title, times, length) {
  const totalMs = times.reduce((sum, [, ms]) => sum + ms, 0) || 1;
  const row = ([name, ms]) => `${(ms / 1000).toFixed(1).padStart(8)} s ${((100 * ms) / totalMs).toFixed(1).padStart(5)} %  ${name}\n`;
  const slowest = times.toSorted(([, a], [, b]) => b - a).slice(0, length);
  return `\n${title}:\n${slowest.map(row).join('')}`;
}
