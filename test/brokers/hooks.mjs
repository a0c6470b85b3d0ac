/** Module hooks that let the example and Nest find the build of Assent and the clients in this folder, and that compile TypeScript. */
import { readFileSync } from 'node:fs';
import { sourceOf } from '../../scripts/typescript.mjs';

export { load } from '../e2e/support/typescript-hooks.mjs';

const root = new URL('../..', import.meta.url).href;
const { dependencies } = JSON.parse(readFileSync(new URL('package.json', import.meta.url), 'utf8'));

export function resolve(specifier, context, next) {
  if (Object.hasOwn(dependencies, specifier)) return next(specifier, { ...context, parentURL: import.meta.url });
  const source = sourceOf(specifier, context.parentURL)?.href;
  if (source === undefined) return next(specifier, context);
  const isLibrary = !specifier.startsWith('.');
  return next(isLibrary ? `${root}dist/${source.slice(root.length).replace(/ts$/, 'js')}` : source, context);
}
