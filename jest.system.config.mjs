/** `npm run test:system`: the suites of complete installations, and other long suites. */
import base from './jest.config.mjs';
import { systemSuites } from './test/system-suites.mjs';

export default {
  ...base,
  testRegex: systemSuites,
  testPathIgnorePatterns: ['/node_modules/'],
};
