/** The package ships only entry points that a user can find in the manual. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const { exports } = JSON.parse(readFileSync('package.json', 'utf8')) as { readonly exports: object };
const entryPoints = Object.keys(exports)
  .filter((path) => path !== './package.json')
  .map((path) => `assent${path.slice(1)}`);

const pages = ['start', 'guides', 'reference', 'operations'].flatMap((section) => {
  const folder = join('docs', section);
  const names = readdirSync(folder).filter((name) => name.endsWith('.md'));
  return names.map((name) => readFileSync(join(folder, name), 'utf8'));
});

it.each(entryPoints)('a page for users names the entry point %s', (entryPoint) => {
  const quoted = new RegExp(`['\`]${entryPoint}['\`]`);
  expect(pages.some((page) => quoted.test(page))).toBe(true);
});
