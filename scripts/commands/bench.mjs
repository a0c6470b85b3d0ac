/** Installs what the benchmark needs, then runs it. */

import { provideBrokerClients } from '../broker-clients.mjs';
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
  if (runs('brokers', args)) {
    provideOptional('bench', ['kafka', 'rabbitmq']);
    provideBrokerClients('bench');
  }
  if (['order', 'order-setups', 'baseline-order'].some((scenario) => runs(scenario, args))) provideOptional('bench', ['node24']);
  if (runs('order-node-20', args)) provideOptional('bench', ['node20']);
  if (runs('embedded', args)) {
    // That scenario measures the memory and the start time of the packaged coordinator.
    await (await import('../pack/assent.mjs')).buildPackage();
  }
  runProgram(main, args);
}

function runs(scenario, args) {
  return (
    args.some((arg) => arg.replace('--scenario=', '') === scenario) || !args.some((arg) => /^--(?:scenario|list|help|from)\b/.test(arg))
  );
}
