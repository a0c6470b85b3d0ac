/** Module hooks that let the example and Nest find the build of Assent and the clients in this folder, and that compile TypeScript. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';

const read = (path) => JSON.parse(readFileSync(new URL(path, import.meta.url), 'utf8'));
const { paths } = read('../../tsconfig.json').compilerOptions;
const { dependencies } = read('package.json');

export function resolve(specifier, context, next) {
  if (Object.hasOwn(paths, specifier)) return next(new URL(`../../dist/${paths[specifier][0].replace(/ts$/, 'js')}`, import.meta.url).href);
  if (context.parentURL?.endsWith('.ts') && /^\..*\.js$/.test(specifier)) return next(specifier.replace(/js$/, 'ts'), context);
  return next(specifier, Object.hasOwn(dependencies, specifier) ? { ...context, parentURL: import.meta.url } : context);
}

export function load(url, context, next) {
  if (!url.endsWith('.ts')) return next(url, context);
  const jsc = { parser: { syntax: 'typescript', decorators: true }, transform: { decoratorMetadata: true }, target: 'es2022' };
  const { code } = createRequire(import.meta.url)('@swc/core').transformFileSync(fileURLToPath(url), { swcrc: false, jsc });
  return { format: 'module', source: code, shortCircuit: true };
}
