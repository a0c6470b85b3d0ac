/**
 * Builds `dist/package`, to which the fields `bin`, `exports` and `files` of the root package.json lead: this repository is the package `assent`, so that npm
 * can install it from git, from a folder and as a tarball.
 */
import { createHash } from 'node:crypto';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { whileNobodyElsePacks } from '../build-lock.mjs';
import { root } from '../root.mjs';
import { giveUp } from '../say.mjs';
import { compileLibraries, ENTRIES } from './compile.mjs';
import { bundleCoordinator } from './coordinator.mjs';
import { copyFiles, registryReadme } from './manual.mjs';
import { conditionsOf, entriesOf, importedPackages, writeModules } from './modules.mjs';
import { SBOM_FILE } from './sbom.mjs';
import { makeTarball, monorepo, packagesFolder, stagingFolder } from './staging.mjs';

const FOLDER = './dist/package';
/** `private` prevents publishing the repository by accident, and would also prevent publishing the tarball. */
const OF_THE_REPOSITORY = ['private', 'scripts', 'devDependencies', 'overrides', 'allowScripts'];

/** Hash of what the package in `dist/package` was made of. */
const STAMP = join(root, 'dist/.assent-packed');

/** Does nothing if the package is current. Expects a current build in `dist`. Exits with a message if package.json does not describe the result. */
export function buildPackage() {
  return whileNobodyElsePacks('pack', async () => {
    if (existsSync(STAMP) && readFileSync(STAMP, 'utf8') === hashOfInput()) return;
    const folder = join(root, FOLDER);
    for (const path of [STAMP, folder]) rmSync(path, { recursive: true, force: true });
    const compiled = compileLibraries();
    const entries = entriesOf(ENTRIES);
    requireFields(fieldsOf(entries, compiled));
    writeModules(folder, entries, compiled);
    await bundleCoordinator(folder);
    writeFileSync(STAMP, hashOfInput());
  });
}

function hashOfInput() {
  const scripts = readdirSync(join(root, 'scripts/pack')).filter((file) => file.endsWith('.mjs'));
  const hash = createHash('sha256');
  for (const file of ['dist/.assent-built', 'package.json', ...scripts.sort().map((name) => `scripts/pack/${name}`)])
    hash.update(readFileSync(join(root, file)));
  return hash.digest('hex');
}

/** The tarball has what an installation from git leaves, without the fields of package.json that are for work in the repository. */
export function packAssent() {
  const folder = stagingFolder('assent');
  copyFiles(folder);
  const manifest = Object.fromEntries(Object.entries(monorepo).filter(([field]) => !OF_THE_REPOSITORY.includes(field)));
  return makeTarball(folder, { ...manifest, readme: registryReadme() });
}

/** Copies the package's bill of materials beside the tarballs, and returns the path of the copy. */
export function copySbom() {
  const path = join(packagesFolder, `assent-${monorepo.version}.cdx.json`);
  cpSync(join(root, FOLDER, SBOM_FILE), path);
  return path;
}

function fieldsOf(entries, compiled) {
  const doors = entries.map(({ name, module }) => ({ name: name.slice('assent/'.length), module }));
  // No entry point needs all peers: the client alone needs none.
  const { packages, ...peers } = importedPackages(entries, [], compiled);
  return {
    exports: {
      ...Object.fromEntries(doors.map(({ name, module }) => [`./${name}`, conditionsOf(module, FOLDER)])),
      './package.json': './package.json',
    },
    // For TypeScript's older module resolution (`node10`), which does not read `exports`.
    typesVersions: { '*': Object.fromEntries(doors.map(({ name, module }) => [name, [`${FOLDER}/cjs/${module}.d.ts`]])) },
    dependencies: Object.fromEntries(packages.map((name) => [name, rangeOf(name)])),
    ...peers,
  };
}

/** Of a package that is a dependency or should become one. */
function rangeOf(name) {
  return monorepo.dependencies[name] ?? monorepo.devDependencies[name] ?? '*';
}

function requireFields(fields) {
  const wrong = Object.entries(fields).filter(([name, value]) => !isDeepStrictEqual(monorepo[name], value));
  if (wrong.length > 0) giveUp('pack', `Set these fields of package.json:\n${JSON.stringify(Object.fromEntries(wrong), null, 2)}`);
}
