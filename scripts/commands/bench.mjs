/** Installs what the benchmark needs, then runs it. */

import { provideChosenServer } from '../chosen-server.mjs';
import { installPackages } from '../packages.mjs';
import { pathOf, provideOptional, provideOrExit } from '../programs/provide.mjs';
import { provideSqliteDriver } from '../sqlite-driver.mjs';
import { buildTestProgram, runProgram } from '../test-program.mjs';

/** Exits with the code of the benchmark. */
export async function run(args) {
  installPackages('bench');
  provideSqliteDriver('bench');
  provideChosenServer('bench', args);
  provideOrExit('bench', 'nats');
  provideOptional('bench', process.env.ASSENT_BROWSER ? ['postgres'] : ['postgres', 'chromium']);
  process.env.ASSENT_BROWSER ||= pathOf('chromium') ?? '';
  const main = buildTestProgram('bench');
  if (runsEmbedded(args)) {
    // That scenario measures the memory and the start time of the packaged coordinator.
    await (await import('../pack/assent.mjs')).buildPackage();
  }
  runProgram(main, args);
}

function runsEmbedded(args) {
  return args.some((arg) => /^(?:--scenario=)?embedded$/.test(arg)) || !args.some((arg) => /^--(?:scenario|list|help|from)\b/.test(arg));
}
