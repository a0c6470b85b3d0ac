/** Module hooks: aliases of libraries, `.js` imports that are `.ts` files, and compilation by swc. */
import { createHash, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const root = new URL('../../../', import.meta.url);
/** Every process would otherwise compile the same hundreds of files. `npm ci` empties it, so it never outlives its version of swc. */
const cache = new URL('node_modules/.cache/typescript/', root);
const { paths } = JSON.parse(readFileSync(new URL('tsconfig.json', root), 'utf8')).compilerOptions;

const options = {
  jsc: {
    parser: { syntax: 'typescript', decorators: true },
    transform: { legacyDecorator: true, decoratorMetadata: true, useDefineForClassFields: false },
    target: 'es2022',
    keepClassNames: true,
  },
  module: { type: 'es6' },
  sourceMaps: 'inline',
};

export async function resolve(specifier, context, next) {
  if (Object.hasOwn(paths, specifier)) return { url: new URL(paths[specifier][0], root).href, shortCircuit: true };
  if (/^\.{1,2}\/.*\.js$/.test(specifier) && context.parentURL?.endsWith('.ts')) {
    const url = new URL(specifier.replace(/\.js$/, '.ts'), context.parentURL);
    if (existsSync(url)) return { url: url.href, shortCircuit: true };
  }
  return next(specifier, context);
}

export async function load(url, context, next) {
  if (!url.startsWith('file:') || !url.endsWith('.ts')) return next(url, context);
  return { format: 'module', source: await compiled(fileURLToPath(url)), shortCircuit: true };
}

async function compiled(filename) {
  const [source, settings] = [readFileSync(filename, 'utf8'), { ...options, filename }];
  const cached = new URL(createHash('sha256').update(JSON.stringify(settings)).update(source).digest('hex'), cache);
  if (existsSync(cached)) return readFileSync(cached, 'utf8');
  const { code } = (await import('@swc/core')).transformSync(source, settings);
  // Tests kill processes at any moment, so the file gets its name only when it is complete.
  const unfinished = new URL(randomUUID(), cache);
  mkdirSync(cache, { recursive: true });
  writeFileSync(unfinished, code);
  renameSync(unfinished, cached);
  return code;
}
