/** Installs what the cluster needs, then runs it in this process. */

import { pathToFileURL } from 'node:url';
import { installPackages } from '../packages.mjs';
import { provideOrExit } from '../programs/provide.mjs';
import { buildTestProgram } from '../test-program.mjs';

export async function run(args) {
  installPackages('cluster');
  if (process.env.ASSENT_DATABASE_URL === undefined)
    provideOrExit('cluster', 'mariadb', 'Install it, or set ASSENT_DATABASE_URL=mysql://user:password@host/name');
  const file = buildTestProgram('cluster');
  process.setSourceMapsEnabled(true);
  const { main } = await import(pathToFileURL(file).href);
  await main(args);
}
