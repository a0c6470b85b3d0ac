/** Installs what the lab needs, then runs it. */

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { installPackages } from '../packages.mjs';
import { provideOptional, provideOrExit } from '../programs/provide.mjs';
import { root } from '../root.mjs';
import { runProgram } from '../test-program.mjs';

/** Exits with the code of the lab, which needs no build. */
export function run(args) {
  installPackages('lab');
  provideOrExit('lab', 'mariadb');
  provideOptional('lab', ['redis']);
  const typescript = pathToFileURL(join(root, 'test/e2e/support/typescript.mjs')).href;
  runProgram(join(root, 'test/lab/src/main.ts'), args, ['--import', typescript]);
}
