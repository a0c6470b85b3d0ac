/** Follows the first lessons of `docs/guides/standalone.md`, in a folder that has installed the package. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { postgres } from '../../support/databases.js';
import { NATIVE_TSC, runCommand } from './command.js';
import { withoutNest } from './document.js';

/** Expects exactly the lines that the page shows, so a step that runs twice is noticed. */
async function follow(folder: string, file: string, variables = {}): Promise<void> {
  for (const { path, text } of withoutNest.files) writeFileSync(join(folder, path), text);
  const steps = withoutNest.steps.filter(({ commands }) => commands.includes(file));
  expect(steps).not.toEqual([]);
  for (const { commands, expected } of steps) {
    const script = commands.replace('npx tsc', NATIVE_TSC).replace(/^CRASH.*/, '$& || test $? = 137');
    const env = { ...process.env, FORCE_COLOR: '0', ...variables };
    const output = await runCommand('bash', ['-ec', script], { cwd: folder, env });
    expect(output.trim().split('\n')).toEqual(expected);
  }
}

export function expectFirstSagaToRun(folder: string): Promise<void> {
  return follow(folder, 'first.mjs');
}

/** The folder must also have `pg` and its types. */
export async function expectOwnStepsToRun(folder: string): Promise<void> {
  const { url, drop } = await postgres.createDatabase();
  await follow(folder, 'shop.mts', { DATABASE_URL: url }).finally(drop);
}
