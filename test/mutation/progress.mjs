/** A plugin that reports the progress of a run. Stryker's own reporters would also count the mutants outside the sample. */
import { declareClassPlugin, PluginKind } from '@stryker-mutator/api/plugin';
import { TestStatus } from '@stryker-mutator/api/test-runner';
import { say } from '../../scripts/say.mjs';
import { isInSample } from './score.mjs';

const REPORT_EVERY = 20;

class Progress {
  #tested = 0;

  onDryRunCompleted({ result }) {
    say('mutate', `${result.tests.filter(({ status }) => status === TestStatus.Success).length} tests pass without mutants`);
  }

  onMutantTested(mutant) {
    if (!isInSample(mutant)) return;
    this.#tested += 1;
    if (this.#tested % REPORT_EVERY === 0) say('mutate', `${this.#tested} mutants are tested`);
  }
}

export const strykerPlugins = [declareClassPlugin(PluginKind.Reporter, 'sample-progress', Progress)];
