/**
 * Prints a package.json with only the packages that the shop's built services import, by which `npm prune` removes the development tools from
 * the shop's image. `--omit=dev` cannot do that, because the services' packages are development dependencies too.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { root } from '../root.mjs';

/** TypeORM loads its driver by name. */
const LOADED_BY_NAME = ['mysql2'];

const { metafile } = await build({
  absWorkingDir: root,
  entryPoints: ['order', 'inventory', 'payment', 'shipping'].map((service) => `dist/apps/${service}/src/main.js`),
  bundle: true,
  packages: 'external',
  platform: 'node',
  format: 'esm',
  outdir: 'dist',
  write: false,
  metafile: true,
});
const imported = Object.values(metafile.inputs).flatMap(({ imports }) => imports.map(({ path }) => path));
const isUsed = ([name]) => [...imported, ...LOADED_BY_NAME].some((path) => `${path}/`.startsWith(`${name}/`));

const { name, version, dependencies, devDependencies, optionalDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const used = Object.fromEntries(Object.entries({ ...dependencies, ...devDependencies }).filter(isUsed));
console.log(JSON.stringify({ name, version, dependencies: used, optionalDependencies }, null, 2));
