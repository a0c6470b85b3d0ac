/** The options of Jest for every part. Stryker needs one flat configuration, without projects and without the global set-up. */
import { project, run } from '../../jest.config.mjs';

export default {
  ...project,
  rootDir: '../..',
  runner: '<rootDir>/test/mutation/runner.mjs',
  testTimeout: run.testTimeout,
};
