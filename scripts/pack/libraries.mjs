/** Makes the packages `@assent/*`, for programs that use them. The package `assent` has the same entry points. */
import { copyFileSync } from 'node:fs';
import { basename, join, posix } from 'node:path';
import { root } from '../root.mjs';
import { compileLibraries } from './compile.mjs';
import { conditionsOf, entriesOf, importedPackages, writeModules } from './modules.mjs';
import { makeTarball, manifestOf, rangesOf, stagingFolder } from './staging.mjs';

const libraries = [
  {
    name: '@assent/participant',
    entries: ['.', './standalone', './nest'],
    description: 'Lets a NestJS service take part in transactions of Assent',
  },
  { name: '@assent/client', entries: ['.', './nest'], description: 'Begins and awaits transactions of Assent' },
  { name: '@assent/testing', entries: ['.'], description: 'Tests participants and initiators of Assent transactions' },
];

export function packLibraries() {
  const compiled = compileLibraries();
  return libraries.map((library) => packLibrary(library, compiled));
}

function packLibrary({ name, entries, description }, compiled) {
  const folder = stagingFolder(name);
  copyFileSync(join(root, 'scripts/pack/readme', `${basename(name)}.md`), join(folder, 'README.md'));
  const modules = entriesOf(entries.map((entry) => posix.join(name, entry)));
  writeModules(folder, modules, compiled);
  const { packages, ...peers } = importedPackages(modules, modules.slice(0, 1), compiled);
  const fields = { description, type: 'commonjs', ...entryFields(name, modules), dependencies: rangesOf(packages), ...peers };
  return makeTarball(folder, manifestOf(name, fields));
}

/** `main`, `types` and `typesVersions` are for TypeScript's older module resolution (`node10`), which does not read `exports`. */
function entryFields(library, [main, ...others]) {
  const types = Object.fromEntries(others.map(({ name, module }) => [name.slice(library.length + 1), [`./cjs/${module}.d.ts`]]));
  return {
    main: `./cjs/${main.module}.js`,
    types: `./cjs/${main.module}.d.ts`,
    typesVersions: { '*': types },
    exports: {
      ...Object.fromEntries([main, ...others].map(({ name, module }) => [`.${name.slice(library.length)}`, conditionsOf(module)])),
      './package.json': './package.json',
    },
  };
}
