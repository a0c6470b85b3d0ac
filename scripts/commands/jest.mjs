/** Provides what the chosen suites need, then runs Jest in this process. */

import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { provideBrokerClients } from '../broker-clients.mjs';
import { build } from '../build.mjs';
import { CORE_FOLDERS } from '../core-subjects.mjs';
import { provideDatabaseClients, provideLatestClients } from '../database-clients.mjs';
import { installMongoose, installOlderMongoose, installPackages, installPackagesOf, installVersionsOfNest } from '../packages.mjs';
import { catalogue } from '../programs/catalogue.mjs';
import { pathOf, programsForTests, provideForTests } from '../programs/provide.mjs';
import { root } from '../root.mjs';
import { giveUp } from '../say.mjs';
import { provideSqliteDriver } from '../sqlite-driver.mjs';
import { availableCores, testWorkers, WAITING_WORKERS } from '../test-workers.mjs';

const jest = join(root, 'node_modules/jest/bin/jest.js');
const OPTIONS_WITH_VALUE = ['-t', '--testNamePattern', '-w', '--maxWorkers', '--outputFile'];

/** Exits with the code of Jest. `given` are its arguments. */
export async function run(given) {
  const args = withTiers(given);
  process.argv.splice(2, given.length, ...args);
  installPackages('test');
  const chosen = listSuites(args);
  const withServers = chosen.filter((suite) => /\.(?:db|system)\.spec\.ts$/.test(suite));
  const hasSystemSuite = chosen.some((suite) => suite.endsWith('.system.spec.ts'));
  process.env.ASSENT_TEST_DATABASES ||= hasSystemSuite ? 'each' : 'main';
  if (!['main', 'each', 'all'].includes(process.env.ASSENT_TEST_DATABASES))
    giveUp('test', 'ASSENT_TEST_DATABASES must be main, each or all');

  const used = withImports(withServers);
  const isUsed = (file) => used.has(join(root, file));
  const programs = programsForTests().filter((name) => catalogue[name].usedBy.some(isUsed));
  provideForTests(programs);
  if (programs.includes('chromium')) process.env.ASSENT_BROWSER = pathOf('chromium') ?? '';
  if (chosen.some((suite) => suite.startsWith(join(root, 'test/clients'))) || isUsed('test/clients/support/stack.ts')) {
    provideDatabaseClients('test');
    if (process.env.ASSENT_TEST_DATABASES === 'all') provideLatestClients('test');
  }
  if (isUsed('test/support/brokers.ts')) provideBrokerClients('test');
  if (isUsed('test/dtos/dto-schema.system.spec.ts')) installPackagesOf('test', 'test/dtos', 'class-validator');
  if (isUsed('test/stripe/imitation.ts') || isUsed('test/tooling/code-blocks.ts'))
    installPackagesOf('test', 'test/stripe', "Stripe's client");
  if (isUsed('test/propagation/support/versions.ts')) installVersionsOfNest('test');
  if (isUsed('test/support/mongodb.ts') && pathOf('mongodb') !== null) {
    installMongoose('test');
    if (process.env.ASSENT_TEST_DATABASES !== 'main') installOlderMongoose('test');
  }
  if (hasSystemSuite) {
    provideSqliteDriver('test');
    // Processes, and the thread of an embedded coordinator, run from the build.
    build('test');
    await (await import('../pack/coordinator.mjs')).bundleForTests();
  }
  if (withServers.length > 0 && !args.some((arg) => /^(?:-[iw]|--runInBand|--maxWorkers)/.test(arg)))
    process.argv.push(`--maxWorkers=${testWorkers(availableCores() + WAITING_WORKERS)}`);
  await import(pathToFileURL(jest).href);
}

function listSuites(args) {
  const choice = args.filter((arg, at) => !/^--(?:watch|json|outputFile)/.test(arg) && args[at - 1] !== '--outputFile');
  const { stdout } = spawnSync(process.execPath, [jest, ...choice, '--listTests'], { cwd: root, encoding: 'utf8' });
  return stdout.split('\n').filter(isAbsolute);
}

/** The suites and all files that they import by a path, directly or not. Jest's `--findRelatedTests` takes seconds for each program. */
function withImports(suites) {
  const files = new Set(suites);
  for (const file of files) {
    for (const [, path] of readFileSync(file, 'utf8').matchAll(/\b(?:from |import[ (])'([./][^']*?)(?:\.[jt]s)?'/g)) {
      const imported = resolve(dirname(file), `${path}.ts`);
      if (existsSync(imported)) files.add(imported);
    }
  }
  return files;
}

/**
 * Without a tier, a path or a configuration, the first two tiers of the core subjects run. The scripts say `--tier`, because Jest's own
 * option would take a path that follows it for the name of another tier.
 */
function withTiers(args) {
  const isTier = (arg) => arg.startsWith('--tier=');
  const isChosen = args.some(
    (arg, at) => /^(?:[^-]|--(?:tier|config|selectProjects)\b)/.test(arg) && !OPTIONS_WITH_VALUE.includes(args[at - 1]),
  );
  const tiers = isChosen ? args.filter(isTier) : ['--tier=unit', '--tier=db'];
  const folders = isChosen ? [] : CORE_FOLDERS;
  return [...folders, ...args.filter((arg) => !isTier(arg)), ...tiers.map((tier) => tier.replace('tier', 'selectProjects'))];
}
