/** The options of Jest for every part. Stryker needs one flat configuration, without projects and without the global set-up. */
import { project } from '../../jest.config.mjs';

export default {
  ...project,
  rootDir: '../..',
  runner: '<rootDir>/test/mutation/runner.mjs',
  // A mutant can leave a promise pending, so the usual five minutes would be spent waiting.
  testTimeout: 30_000,
};
