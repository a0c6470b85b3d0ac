/** Starts the billing service with an embedded coordinator, and takes one subscription through its life. With `--once`, it then exits. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NestFactory } from '@nestjs/core';
import { BillingController, billingModule } from './billing.js';
import { MockPayments } from './payments.js';

const folder = mkdtempSync(join(tmpdir(), 'assent-subscription-'));
process.chdir(folder);
process.once('exit', () => {
  try {
    rmSync(folder, { recursive: true, force: true });
  } catch {
    // Windows can delete neither an open file nor the current folder.
    console.log(`The temporary folder ${folder} is still in use, so it stays.`);
  }
});
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(0));

const payments = new MockPayments();
const app = await NestFactory.create(billingModule({ database: 'sqlite:coordinator.sqlite' }, payments), { logger: ['error', 'warn'] });
await app.listen(0, '127.0.0.1');
const billing = app.get(BillingController);

// The subscription began 70 days ago, so three months are due at once.
const subscription = { card: 'visa', seats: 2, since: new Date(Date.now() - 70 * 86_400_000).toISOString().slice(0, 10) };
console.log(`subscribe: ${JSON.stringify(await billing.subscribe('ada', subscription))}`);
for (const command of [{ type: 'pause' }, { type: 'change', addSeats: 3 }, { type: 'resume' }, { type: 'cancel' }])
  console.log(`${command.type}: ${JSON.stringify(await billing.command('ada', command.type, command))}`);
for (const { period, amount } of payments.charges.values()) console.log(`charge for ${period}: ${amount}`);
if (process.argv.includes('--once')) process.exit(0);

const url = `${await app.getUrl()}/subscriptions/mine`;
const json = "-H 'content-type: application/json' -d";
console.log(`
Start a subscription of your own, or press Ctrl-C to stop:
  curl ${url} ${json} '${JSON.stringify(subscription)}'
  curl ${url}/commands/1 ${json} '{"type":"pause"}'
  curl ${url}`);
