/** How the tests and the simulator compile the sources, and find what these import. */
import { existsSync, readFileSync } from 'node:fs';

const root = new URL('..', import.meta.url);

/** The names of the libraries, and their entry points. */
export const { paths } = JSON.parse(readFileSync(new URL('tsconfig.json', root), 'utf8')).compilerOptions;

/** `type` is `es6` or `commonjs`. */
export function swcOptions(type) {
  return {
    // `.swcrc` is for the build, which renames imports of .ts files.
    swcrc: false,
    jsc: {
      parser: { syntax: 'typescript', decorators: true },
      transform: { legacyDecorator: true, decoratorMetadata: true, useDefineForClassFields: false },
      target: 'es2022',
      keepClassNames: true,
    },
    module: { type },
    sourceMaps: 'inline',
  };
}

/** The URL of the source that a library's name or a `.js` import of a `.ts` file stands for, or `null` for any other import. */
export function sourceOf(specifier, parentUrl) {
  if (Object.hasOwn(paths, specifier)) return new URL(paths[specifier][0], root);
  if (!/^\.{1,2}\/.*\.js$/.test(specifier) || !parentUrl?.endsWith('.ts')) return null;
  const source = new URL(specifier.replace(/\.js$/, '.ts'), parentUrl);
  return existsSync(source) ? source : null;
}
