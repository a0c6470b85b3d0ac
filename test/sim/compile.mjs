/**
 * Compiles the simulator and the simulated code without type checks into a folder below `dist`. A mutation replaces one text of one file on
 * the way; the sources are not changed.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { transformSync } from '@swc/core';
import { sourceOf, swcOptions } from '../../scripts/typescript.mjs';

export const root = fileURLToPath(new URL('../..', import.meta.url));

const folders = [
  ...[
    'protocol',
    'engine',
    'database',
    'store',
    'nats',
    'context',
    'saga',
    'embedded',
    'client',
    'runtime',
    'participant',
    'payments',
    'transport',
  ].map((name) => `libs/${name}/src`),
  ...['memory', 'fake', 'kit', 'node', 'play'].map((name) => `libs/testing/src/${name}`),
];
/** What the simulator needs of other tests. */
const others = ['libs/saga/test/earlier-rules.ts', 'test/support/page-rows.ts', 'test/support/random.ts'];
/** All source files at the start of this process, so that later edits do not affect a long run of mutants. */
export const sources = new Map(
  [...[...folders, 'libs/engine/test', 'test/sim'].flatMap(sourcesBelow), ...others].map((file) => [
    file,
    readFileSync(join(root, file), 'utf8'),
  ]),
);
/** Compiled files by their path. A mutation changes only one of them. */
const compiled = new Map();

/**
 * Writes the compiled tree to a folder of this process below `dist` and returns its path; the caller removes it.
 * @param mutant `{ file, original, mutated }` or nothing.
 * @throws Error when the original text does not occur exactly once.
 */
export function compileTree(name, mutant = null) {
  const out = join(root, 'dist', `${name}-${process.pid}`);
  rmSync(out, { recursive: true, force: true });
  for (const [file, source] of sources) {
    const code = mutant?.file === file ? compile(file, mutate(source, mutant)) : compileOnce(file, source);
    const target = join(out, file.replace(/\.ts$/, '.js'));
    mkdirSync(dirname(target), { recursive: true });
    writeFileSync(target, code);
  }
  return out;
}

function mutate(source, { file, original, mutated }) {
  const parts = source.split(original);
  if (parts.length !== 2) throw new Error(`${file} holds this text ${parts.length - 1} times instead of once: ${original}`);
  return parts.join(mutated);
}

function compileOnce(file, source) {
  if (!compiled.has(file)) compiled.set(file, compile(file, source));
  return compiled.get(file);
}

function compile(file, source) {
  const { code } = transformSync(source, { ...swcOptions('es6'), filename: file, sourceFileName: join(root, file) });
  // Libraries are imported by name, but lie side by side in the tree.
  return code.replace(/(from |import\()(['"])(@assent\/[a-z/-]+)\2/g, (_, before, quote, library) => {
    const path = relative(join(root, dirname(file)), fileURLToPath(sourceOf(library)).replace(/\.ts$/, '.js'));
    return `${before}${quote}${path.startsWith('.') ? path : `./${path}`}${quote}`;
  });
}

function sourcesBelow(folder) {
  return readdirSync(join(root, folder), { recursive: true })
    .filter((path) => path.endsWith('.ts') && !path.endsWith('.spec.ts'))
    .map((path) => `${folder}/${path}`);
}
