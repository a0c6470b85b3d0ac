/**
 * Runs only the suites with a test that covers the mutant, the quickest first, and stops at the first failure. Stryker's own runner would
 * load every suite, and run all covering tests.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import JestRunner from 'jest-runner';

/** The names and durations of the tests by suite. The first run writes it into Stryker's copy of the repository, for all workers. */
const TIMINGS = 'test-timings.json';

/**
 * A mutant can leave a promise pending, and the usual five minutes would then be spent waiting. A timeout counts as a detection, so the
 * shorter limit grows with the time that the suite's slowest covering test took without a mutant.
 */
const timeoutMsFor = (tests) => 20_000 + 10 * Math.max(...tests.map(({ ms }) => ms));

export default class UntilFailure extends (JestRunner.default ?? JestRunner) {
  runTests(suites, watcher, options) {
    const run = (suite) => super.runTests([suite], watcher, options);
    return process.env.__STRYKER_ACTIVE_MUTANT__ === undefined ? this.#measure(suites, run) : this.#detect(suites, run);
  }

  async #measure(suites, run) {
    const timings = {};
    this.on('test-file-success', ([{ path }, { testResults }]) => {
      timings[path] = testResults.map(({ fullName, duration }) => ({ name: fullName, ms: duration ?? 0 }));
    });
    for (const suite of suites) await run(suite);
    writeFileSync(TIMINGS, JSON.stringify(timings));
  }

  async #detect(suites, run) {
    let hasFailed = false;
    this.on('test-file-failure', () => {
      hasFailed = true;
    });
    this.on('test-file-success', ([, { numFailingTests }]) => {
      hasFailed ||= numFailingTests > 0;
    });
    for (const { suite, tests } of this.#covering(suites)) {
      if (hasFailed) return;
      this._globalConfig = { ...this._globalConfig, testTimeout: timeoutMsFor(tests) };
      await run(suite);
    }
  }

  /** Stryker selects the covering tests by their names. */
  #covering(suites) {
    const timings = JSON.parse(readFileSync(TIMINGS, 'utf8'));
    const chosen = new RegExp(this._globalConfig.testNamePattern ?? '', 'i');
    return suites
      .map((suite) => ({ suite, tests: timings[suite.path].filter(({ name }) => chosen.test(name)) }))
      .filter(({ tests }) => tests.length > 0)
      .map(({ suite, tests }) => ({ suite, tests, meanMs: tests.reduce((sum, { ms }) => sum + ms, 0) / tests.length }))
      .sort((a, b) => a.meanMs - b.meanMs);
  }
}
