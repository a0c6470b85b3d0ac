/** Installs what the fault campaign needs, then runs it. */

import { provideBrokerClients } from '../broker-clients.mjs';
import { provideChosenServer } from '../chosen-server.mjs';
import { provideDatabaseClients } from '../database-clients.mjs';
import { installPackages } from '../packages.mjs';
import { provideOptional } from '../programs/provide.mjs';
import { provideSqliteDriver } from '../sqlite-driver.mjs';
import { buildTestProgram, runProgram } from '../test-program.mjs';

/** Exits with the code of the campaign. */
export function run(args) {
  installPackages('faults');
  provideSqliteDriver('faults');
  provideChosenServer('faults', args);
  provideOptional('faults', ['nats', 'postgres', 'mariadb', 'mysql', 'galera', 'kafka', 'rabbitmq', 'nginx']);
  provideDatabaseClients('faults');
  provideBrokerClients('faults');
  runProgram(buildTestProgram('faults', ['checkout', 'travel', 'subscription']), args);
}
