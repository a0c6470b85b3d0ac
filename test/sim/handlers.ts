/** `npm run sim -- --handlers`: runs the suites of generated handlers with another sample. They need real database servers. */
import { spawnSync } from 'node:child_process';

const SUITES = ['generated-handlers', 'test/clients/latest.system'];

/** Returns the exit code. */
export function checkHandlers(seed: number, count: number): number {
  const env = { ASSENT_TEST_DATABASES: 'all', ...process.env, HANDLER_SEED: String(seed), HANDLERS: String(count) };
  return spawnSync('npm', ['test', '--', ...SUITES], { env, stdio: 'inherit' }).status ?? 1;
}
