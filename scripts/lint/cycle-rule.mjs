/** The lint rule against import cycles between files. Imports of types count, because they also keep a folder from being read in order. */
import { readFileSync, statSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import ts from 'typescript';

/** The files that each file imports, with the time of its last change, because an editor keeps the linter running. */
const known = new Map();
/** Each linted file leads to hundreds of others, so asking for their times anew would take as many system calls. */
const TRUSTED_MS = 1_000;

export const noCycle = {
  meta: {
    type: 'problem',
    schema: [],
    messages: { cycle: 'This import closes a cycle: {{files}}. Move what both sides need into a file that imports neither.' },
  },
  create({ cwd, filename, sourceCode, report }) {
    const { paths } = JSON.parse(readFileSync(join(cwd, 'tsconfig.json'), 'utf8')).compilerOptions;
    const resolve = (from, source) => {
      if (source.startsWith('.')) return fileOf(join(dirname(from), source));
      return Object.hasOwn(paths, source) ? fileOf(join(cwd, paths[source][0])) : null;
    };
    return {
      Program() {
        const visited = new Set();
        for (const { fileName: source, pos } of importsIn(sourceCode.text)) {
          const way = wayTo(filename, resolve(filename, source), visited, resolve);
          if (way === null) continue;
          const files = [filename, ...way].map((file) => relative(cwd, file)).join(' -> ');
          report({ loc: sourceCode.getLocFromIndex(pos), messageId: 'cycle', data: { files } });
        }
      },
    };
  },
};

/** The chain of imports from `file` to `goal`, or null. */
function wayTo(goal, file, visited, resolve) {
  if (file === goal) return [goal];
  if (file === null || visited.has(file)) return null;
  visited.add(file);
  for (const next of filesImportedBy(file, resolve)) {
    const way = wayTo(goal, next, visited, resolve);
    if (way !== null) return [file, ...way];
  }
  return null;
}

function filesImportedBy(file, resolve) {
  const nowMs = performance.now();
  if (nowMs < known.get(file)?.trustedUntilMs) return known.get(file).files;
  const { mtimeMs } = statSync(file);
  if (known.get(file)?.mtimeMs !== mtimeMs) {
    const files = importsIn(readFileSync(file, 'utf8')).map(({ fileName }) => resolve(file, fileName));
    known.set(file, { mtimeMs, files });
  }
  known.get(file).trustedUntilMs = nowMs + TRUSTED_MS;
  return known.get(file).files;
}

function importsIn(text) {
  return ts.preProcessFile(text).importedFiles;
}

/** The source file at a path as imports write it, or null for data and the output of the build. */
function fileOf(path) {
  const stem = path.replace(/\.js$/, '');
  const candidates = [`${stem}.ts`, `${stem}.tsx`, path].filter((file) => /\.(?:tsx?|mjs)$/.test(file));
  return candidates.find((file) => statSync(file, { throwIfNoEntry: false })?.isFile()) ?? null;
}
