/** The Jest configuration with one mutation, which is applied in memory. */
import { fileURLToPath } from 'node:url';
import { project, run } from '../../../jest.config.mjs';

const transform = fileURLToPath(new URL('mutating-transform.mjs', import.meta.url));
const [[pattern, [, swc]]] = Object.entries(project.transform);

export default {
  ...run,
  ...project,
  rootDir: fileURLToPath(new URL('../../..', import.meta.url)),
  testEnvironment: '<rootDir>/test/sim/mutants/until-failure.ts',
  transform: { [pattern]: [transform, swc] },
};
