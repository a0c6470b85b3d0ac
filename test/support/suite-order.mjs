/** Runs the long suites first, so that none keeps a single worker busy at the end. Without earlier timings, Jest sorts by file size. */
import Sequencer from '@jest/test-sequencer';

const isSystemSuite = ({ path }) => path.endsWith('.system.spec.ts');

export default class SuiteOrder extends Sequencer {
  async sort(suites) {
    return (await super.sort(suites)).toSorted((a, b) => isSystemSuite(b) - isSystemSuite(a));
  }
}
