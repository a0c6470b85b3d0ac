/** Bundles the operator console into `dist/apps/console`. File names contain a hash, so that browsers may keep them for ever. */
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { root } from './root.mjs';

/** Script and styles of the first visit, compressed. */
const MAX_BYTES = 160_000;

const [source, target] = [join(root, 'apps/console'), join(root, 'dist/apps/console')];

/** Throws an Error if a source is invalid or the result is too large. */
export function buildConsole() {
  rmSync(target, { recursive: true, force: true });
  mkdirSync(join(target, 'assets'), { recursive: true });
  const { metafile } = bundle({ write: true });
  const files = Object.keys(metafile.outputs).filter((path) => /\.(?:js|css)$/.test(path));
  const sizes = files.map((path) => [basename(path), compress(join(root, path))]);
  const bytes = sizes.reduce((sum, [name, size]) => (name.startsWith('on-demand-') ? sum : sum + size), 0);
  if (bytes > MAX_BYTES) throw new Error(`The console has ${bytes} bytes compressed, more than ${MAX_BYTES}`);
  const nameOf = (start) => sizes.find(([name]) => name.startsWith(start))[0];
  cpSync(join(source, 'icon.svg'), join(target, 'assets/icon.svg'));
  const page = readFileSync(join(source, 'index.html'), 'utf8')
    .replace('%SCRIPT%', () => nameOf('main-'))
    .replace('%SHARED%', () => nameOf('chunk-'))
    .replace('%STYLE%', () => nameOf('console-'));
  writeFileSync(join(target, 'index.html'), page);
}

/** The files that the console is made of, relative to the repository. */
export function consoleInputs() {
  return Object.keys(bundle({ write: false }).metafile.inputs);
}

function bundle({ write }) {
  // Loaded here, because the commands import this file before they install packages.
  const { buildSync } = createRequire(import.meta.url)('esbuild');
  return buildSync({
    entryPoints: [join(source, 'src/main.tsx'), join(source, 'src/design/console.css')],
    outdir: join(target, 'assets'),
    splitting: true,
    entryNames: '[name]-[hash]',
    ...{ bundle: true, minify: true, metafile: true, format: 'esm', target: 'es2023', jsx: 'automatic', legalComments: 'linked' },
    define: { 'process.env.NODE_ENV': '"production"' },
    logLevel: 'error',
    absWorkingDir: root,
    write,
  });
}

/** Writes the compressed file beside the original, where the server looks for it. Returns its size. */
function compress(path) {
  const compressed = gzipSync(readFileSync(path), { level: 9 });
  writeFileSync(`${path}.gz`, compressed);
  return compressed.length;
}
