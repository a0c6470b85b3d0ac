/** `npm run test:repeat`: repeats suites while other threads keep every core busy, to expose tests that assume an order or a time. */
import { spawnSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { root } from '../root.mjs';
import { giveUp, say } from '../say.mjs';

const USAGE = 'Usage: npm run test:repeat -- [--times 20] [--load THREADS] SUITE... [options of Jest]';

/** Stops at the first round that fails, and prints its output. */
export function run(given) {
  const args = given.flatMap((arg) => (/^--(?:times|load)=/.test(arg) ? arg.split('=') : arg));
  const [times, load] = [takeCount(args, '--times', 20), takeCount(args, '--load', availableParallelism())];
  if (times === 0 || args.every((arg) => arg.startsWith('-'))) giveUp('repeat', USAGE);
  // Unlike processes, threads cannot outlive this command.
  for (let thread = 0; thread < load; thread += 1) new Worker('for (;;);', { eval: true }).unref();
  for (let round = 1; round <= times; round += 1) {
    const options = { encoding: 'utf8', maxBuffer: 2 ** 28 };
    const { status, stdout, stderr } = spawnSync(process.execPath, [join(root, 'scripts/run.mjs'), 'test', ...args], options);
    if (status !== 0) {
      process.stderr.write(`${stdout}${stderr}`);
      say('repeat', `round ${round} of ${times} failed`);
      process.exitCode = 1;
      return;
    }
    say('repeat', `round ${round} of ${times}: ${/^Tests: +(.*)/m.exec(stderr)?.[1] ?? 'passed'}`);
  }
}

/** Removes an option and its value from `args`. */
function takeCount(args, option, byDefault) {
  if (!args.includes(option)) return byDefault;
  const [, count] = args.splice(args.indexOf(option), 2);
  if (!/^\d{1,3}$/.test(count)) giveUp('repeat', `${option} needs a whole number below 1000. ${USAGE}`);
  return Number(count);
}
