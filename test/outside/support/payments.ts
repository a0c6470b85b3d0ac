/** Runs examples/payments as its README says, and checks what it prints. */
import { cpSync } from 'node:fs';
import { runCommand } from './command.js';

/** Without what Jest adds, and without the keys of a Stripe sandbox that the developer's shell may have. */
export const PLAIN_ENVIRONMENT = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^(NODE_ENV$|NODE_OPTIONS$|FORCE_COLOR$|STRIPE_)/.test(name)),
);

export async function expectPayments(command: string, cwd = '.'): Promise<void> {
  const output = await runCommand('bash', ['-c', `${command} --once 2>&1`], { cwd, env: PLAIN_ENVIRONMENT });
  const rows = [...output.matchAll(/^│ +\d+ +│(.*)/gm)].map(([, cells]) => cells!.match(/(?<=')[^'│]+(?=')/g));
  expect(rows).toEqual([
    ['pays on the page', 'paid', '1 cup, 2 tea', '€22.00 paid, €0.00 refunded'],
    ['pays while cancelling', 'cancelled', 'none', '€22.00 paid, €22.00 refunded'],
    ['cancels a paid order', 'cancelled', 'none', '€22.00 paid, €22.00 refunded'],
    ['returns one tea after shipping', 'shipped', '1 cup, 1 tea', '€22.00 paid, €5.00 refunded'],
    ['abandons the page', 'cancelled', 'none', 'nothing paid'],
    ['uses a saved card (saga)', 'paid', '1 cup, 2 tea', '€22.00 paid, €0.00 refunded'],
    ['uses a saved card (TCC)', 'paid', '1 cup, 2 tea', '€22.00 paid, €0.00 refunded'],
  ]);
  expect(output).toContain('Tea in stock: 93 of 100');
  expect(output).not.toMatch(/warn|error/i);
}

export async function expectCopyOfPaymentsToRun(cwd: string, tarball: string): Promise<void> {
  cpSync('examples/payments', cwd, { recursive: true, filter: (path) => !/(node_modules|dist|package-lock\.json)$/.test(path) });
  const install = ['install', `assent@file:${tarball}`, '--prefer-offline', '--no-audit', '--no-fund'];
  await runCommand('npm', install, { cwd, env: PLAIN_ENVIRONMENT });
  await expectPayments('npm start --silent --', cwd);
}
