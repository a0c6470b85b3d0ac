/** Installs what the chosen suites need, then runs Jest in this process. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { browserIsInstalled, provideBrowser } from '../browser.mjs';
import { build } from '../build.mjs';
import { databaseClientsAreInstalled, provideDatabaseClients } from '../database-clients.mjs';
import { deployToolsAreInstalled, provideDeployTools } from '../deploy-tools.mjs';
import { galeraIsInstalled, provideGalera } from '../galera-server.mjs';
import { findLanguageTools, languageToolsAreThere } from '../language-tools.mjs';
import { mariadbIsInstalled, provideMariadb } from '../mariadb-server.mjs';
import { mysqlIsInstalled, provideMysql } from '../mysql-server.mjs';
import { natsIsInstalled, provideNatsForTests } from '../nats-server.mjs';
import { installPackages } from '../packages.mjs';
import { pgbouncerIsInstalled, providePgbouncer } from '../pgbouncer-server.mjs';
import { postgresIsInstalled, providePostgres } from '../postgres-server.mjs';
import { provideRedis, redisIsInstalled } from '../redis-server.mjs';
import { root } from '../root.mjs';
import { provideForTests } from '../server-programs.mjs';
import { provideSqliteDriver } from '../sqlite-driver.mjs';

const SYSTEM = '--selectProjects=system';
const jest = join(root, 'node_modules/jest/bin/jest.js');

/** Needed by suites that import one of these files, or are one. */
const programs = [
  {
    isThere: mariadbIsInstalled,
    running: { variable: 'ASSENT_TEST_MARIADB_URL', url: 'mysql://root@127.0.0.1:3306' },
    provide: provideMariadb,
    files: ['test/support/databases.ts', 'test/support/mariadb.ts'],
  },
  {
    isThere: mysqlIsInstalled,
    running: { variable: 'ASSENT_TEST_MYSQL_URL', url: 'mysql://root@127.0.0.1:3306' },
    provide: provideMysql,
    files: ['test/support/databases.ts', 'test/support/mysql.ts'],
  },
  {
    isThere: postgresIsInstalled,
    running: { variable: 'ASSENT_TEST_POSTGRES_URL', url: 'postgresql://postgres@127.0.0.1:5432' },
    provide: providePostgres,
    files: ['test/support/databases.ts', 'test/support/postgres.ts'],
  },
  {
    // Only the runs on all databases use it.
    isThere: () => process.env.ASSENT_TEST_DATABASES !== 'all' || pgbouncerIsInstalled(),
    running: { variable: 'ASSENT_TEST_PGBOUNCER_URL', url: 'postgresql://postgres@127.0.0.1:6432' },
    provide: providePgbouncer,
    files: ['test/support/databases.ts'],
  },
  { isThere: galeraIsInstalled, provide: provideGalera, files: ['test/support/clusters.ts', 'test/support/galera.ts'] },
  { isThere: natsIsInstalled, provide: provideNatsForTests, files: ['test/support/nats.ts'] },
  { isThere: redisIsInstalled, provide: provideRedis, files: ['test/support/redis.ts'] },
  {
    isThere: deployToolsAreInstalled,
    provide: provideDeployTools,
    files: ['test/support/prometheus.ts', 'test/deploy/alerts.system.spec.ts', 'test/deploy/compose.system.spec.ts'],
  },
  {
    isThere: languageToolsAreThere,
    provide: findLanguageTools,
    files: ['test/e2e/support/hotel-process.ts', 'test/dtm/support/bank.ts'],
  },
  { isThere: databaseClientsAreInstalled, provide: () => provideDatabaseClients('test'), files: ['test/clients/support/stack.ts'] },
  {
    isThere: browserIsInstalled,
    provide: () => provideBrowser('test'),
    files: ['test/console/support/stage.ts', 'test/bench/src/console/browser.ts'],
  },
];

/** Exits with the code of Jest. `args` are its arguments. */
export async function run(given) {
  const args = withTiers(given);
  process.argv.splice(2, given.length, ...args);
  installPackages('test');
  provideSqliteDriver('test');
  provideForTests(programs, ({ files }) => isOneChosen(args, files));
  if (browserIsInstalled()) process.env.ASSENT_BROWSER = provideBrowser('test');
  // The thread of an embedded coordinator runs from the build.
  if (args.includes(SYSTEM) || isOneChosen(args, ['test/e2e/support/embedded.ts'])) {
    // `npm start`, which one of the suites runs, would otherwise build anew and delete the console while others use it.
    build('test');
  }
  await import(jest);
}

/** Whether Jest would run a suite that needs one of `files`. Takes seconds. */
function isOneChosen(args, files) {
  // The suites can be chosen anew at any time.
  if (args.some((arg) => arg.startsWith('--watch'))) return true;
  const suites = (...choice) =>
    spawnSync(process.execPath, [jest, ...choice, '--listTests'], { cwd: root, encoding: 'utf8' }).stdout.match(/^\/.+/gm) ?? [];
  const at = args.findIndex((arg) => /^(-c|--config)(=|$)/.test(arg));
  const config = at < 0 ? [] : args.slice(at, at + (args[at].includes('=') ? 1 : 2));
  const users = suites(...config, '--findRelatedTests', ...files);
  return suites(...args).some((suite) => users.includes(suite));
}

/**
 * Without a tier, a path or a configuration, the first two tiers run. The scripts say `--tier`, because Jest's own option would take a path
 * that follows it for the name of another tier.
 */
function withTiers(args) {
  const isTier = (arg) => arg.startsWith('--tier=');
  const isChosen = args.some((arg) => /^(?:[^-]|--(?:tier|config|selectProjects)\b)/.test(arg));
  const tiers = isChosen ? args.filter(isTier) : ['--tier=unit', '--tier=db'];
  return [...args.filter((arg) => !isTier(arg)), ...tiers.map((tier) => tier.replace('tier', 'selectProjects'))];
}
