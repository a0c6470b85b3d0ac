/** The built entry points of the coordinator. `npm test` also bundles them, because the bundle starts in less than half the time. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';

function built(entry: string): string {
  const bundled = resolve(`dist/apps/bundle/${entry}.mjs`);
  return existsSync(bundled) ? bundled : resolve(`dist/apps/coordinator/src/${entry}.js`);
}

export const main = built('main');
export const cli = built('cli');
