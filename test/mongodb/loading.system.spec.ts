/** A service without MongoDB, in a process of its own. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

it.each(['standalone', 'nest-pool'])('the entry point %s loads neither the code for MongoDB nor its packages', (binding) => {
  // The coverage report lists every script that the process has loaded.
  const folder = mkdtempSync(join(tmpdir(), 'assent-loading-'));
  const entry = resolve(`dist/libs/participant/src/bindings/${binding}/index.js`);
  execFileSync(process.execPath, [entry], { env: { ...process.env, NODE_V8_COVERAGE: folder } });
  const loaded = readdirSync(folder).flatMap((file) => readFileSync(join(folder, file), 'utf8').match(/file:[^"]+/g) ?? []);
  rmSync(folder, { recursive: true });
  expect(loaded).toContainEqual(expect.stringContaining('core/barrier/barrier.js'));
  expect(loaded.filter((url) => /databases\/mongo\/|node_modules\/mongo/.test(url))).toEqual([]);
});
