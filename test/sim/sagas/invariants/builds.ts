/** The builds of Assent that a run can use: this checkout, and a release, which is compiled from the history of the repository. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { compileFunction } from 'node:vm';
import { answerNext } from '@assent/client';
import { Engine } from '@assent/engine';
import { continuedBody, withContinuation } from '@assent/saga';
import { LocalBranchInvoker } from '@assent/transport/local';
import { buildSync } from 'esbuild';
import { MemoryTransactionStore } from '../../../../libs/testing/src/memory/index.js';

export const currentBuild = { answerNext, continuedBody, withContinuation, Engine, LocalBranchInvoker, MemoryTransactionStore };

export type Build = typeof currentBuild;

/** The last release before `strict`. */
export const RELEASE = 'f196a6ec';

const ENTRY = `
  export { answerNext } from './libs/client/src/answer-next.js';
  export { continuedBody, withContinuation } from './libs/saga/src/index.js';
  export { Engine } from './libs/engine/src/index.js';
  export { LocalBranchInvoker } from './libs/transport/src/local/index.js';
  export { MemoryTransactionStore } from './libs/testing/src/memory/index.js';`;

/** False in a shallow clone, or in a copy without its history. */
export function hasRelease(commit = RELEASE): boolean {
  return spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`]).status === 0;
}

export function releasedBuild(commit = RELEASE): Build {
  return releasedExports(commit, ENTRY);
}

/** Compiles and runs `entry`, a module that exports from the sources of that commit. */
export function releasedExports<Exports>(commit: string, entry: string): Exports {
  const folder = mkdtempSync(join(tmpdir(), 'assent-release-'));
  try {
    const archive = join(folder, 'source.tar');
    execFileSync('git', ['archive', `--output=${archive}`, commit, 'libs', 'tsconfig.json']);
    execFileSync('tar', ['-xf', archive, '-C', folder]);
    const { outputFiles } = buildSync({
      stdin: { contents: entry, resolveDir: folder },
      tsconfig: join(folder, 'tsconfig.json'),
      bundle: true,
      packages: 'external',
      platform: 'node',
      write: false,
      logOverride: { 'empty-import-meta': 'silent' },
    });
    const module = { exports: {} as Exports };
    const load = compileFunction(outputFiles[0]!.text, ['module', 'require'], { filename: `assent-${commit}.cjs` });
    Reflect.apply(load, undefined, [module, createRequire(resolve('package.json'))]);
    return module.exports;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
