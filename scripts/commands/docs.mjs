/** `npm run docs`: builds the manual as a site in `site/dist`, and serves it. `npm run docs -- build` only builds it. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { installPackagesOf } from '../packages.mjs';
import { root } from '../root.mjs';
import { giveUp } from '../say.mjs';

/** Further arguments, such as `--base /assent/` or `--port 8080`, go to VitePress. */
export function run(args) {
  installPackagesOf('docs', 'site', 'VitePress');
  const options = args.filter((arg) => arg !== 'build');
  vitepress('build', options);
  if (!args.includes('build')) vitepress('preview', options);
}

function vitepress(command, options) {
  const args = ['node_modules/vitepress/bin/vitepress.js', command, ...options];
  const { status } = spawnSync(process.execPath, args, { cwd: join(root, 'site'), stdio: 'inherit' });
  if (status !== 0) giveUp('docs', `vitepress ${command} failed`);
}
