/** The example on real processes, as its README starts it: its stories, and a person in a browser. */
import { randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { StripeImitation } from '../../examples/payments/src/imitation/stripe/imitation.js';
import { LaunchedProcess } from '../../libs/runtime/src/processes/index.js';
import { describeInBrowser, openBrowser, START_WITHIN_MS } from '../console/support/stage.js';
import { NATIVE_TSC, runCommand } from '../outside/support/command.js';
import { expectPayments, PLAIN_ENVIRONMENT } from '../outside/support/payments.js';
import { itInMatrix } from '../support/databases.js';

const COMMAND = ['scripts/run.mjs', 'example', 'payments'];

it("compiles, with these suites, against the types of Stripe's client", async () => {
  const { paths } = JSON.parse(readFileSync('tsconfig.json', 'utf8')).compilerOptions as { paths: Record<string, string[]> };
  const all = { ...paths, stripe: ['test/stripe/node_modules/stripe/esm/stripe.esm.node.d.ts'] };
  const compilerOptions = {
    noEmit: true,
    rootDir: resolve('.'),
    typeRoots: [resolve('node_modules/@types')],
    paths: Object.fromEntries(Object.entries(all).map(([name, [file]]) => [name, [resolve(file!)]])),
  };
  const include = ['examples/payments/src', 'test/stripe/*.ts'].map((path) => resolve(path));
  const project = join(mkdtempSync(join(tmpdir(), 'payments-')), 'tsconfig.json');
  writeFileSync(project, JSON.stringify({ extends: resolve('tsconfig.json'), compilerOptions, include, exclude: [] }));
  expect(await runCommand(process.execPath, [NATIVE_TSC, '-p', project])).toBe('');
});

it('tells its stories, and prints the goods beside the money', () => expectPayments('npm run --silent example -- payments'));

it('checks its adapters', async () => {
  const output = await runCommand(process.execPath, [...COMMAND, '--check'], { env: PLAIN_ENVIRONMENT });
  expect(output.match(/\w+(?= keeps every rule)/g)).toEqual(['PaymentIntents', 'Checkout']);
});

describe('given keys', () => {
  // It plays the sandbox, so that no request leaves this machine.
  const sandbox = new StripeImitation();
  let keys: object;
  beforeAll(async () => {
    keys = await sandbox.start();
  });
  afterAll(() => sandbox.stop());
  const runWith = (changes: object) =>
    runCommand(process.execPath, [...COMMAND, '--once'], { env: { ...PLAIN_ENVIRONMENT, ...keys, ...changes } });

  itInMatrix('it tells the stories that need no person with that account', async () => {
    expect(await runWith({})).toContain('Tea in stock: 96 of 100');
    expect(sandbox.books().map(({ money }) => money)).toEqual(['taken', 'taken']);
  });

  itInMatrix.each([
    [{ STRIPE_SECRET_KEY: 'sk_live_imitation' }, 'must be the key of a sandbox'],
    [{ STRIPE_WEBHOOK_SECRET: '' }, 'also set STRIPE_WEBHOOK_SECRET'],
  ])('it refuses to start with %j', async (changes, message) => {
    await expect(runWith(changes)).rejects.toThrow(message);
  });
});

describeInBrowser('a person', () => {
  let example: LaunchedProcess;
  let browser: Browser;
  const printed = (label: string) => new RegExp(`${label}: +(\\S+)`).exec(example.lastOutput)![1]!;

  beforeAll(async () => {
    const logFile = join(mkdtempSync(join(tmpdir(), 'payments-')), 'output.log');
    example = new LaunchedProcess(process.execPath, COMMAND, { name: 'the example', env: PLAIN_ENVIRONMENT, logFile });
    browser = await openBrowser();
    await example.until(() => example.lastOutput.includes('Press Ctrl-C'), START_WITHIN_MS);
  }, START_WITHIN_MS);
  afterAll(async () => {
    await browser.close();
    await example.stop();
  });

  let shop: Page;
  let assent: Page;
  const newest = () => shop.getByRole('article').first();
  const press = (name: string) => newest().getByRole('button', { name, exact: true }).dblclick();
  const untilShown = (text: string) => newest().getByText(text).waitFor();
  /** `SCREENSHOTS` names a folder in which a person can look at each stage. */
  const capture = async (page: Page, name: string) => {
    if (process.env.SCREENSHOTS) await page.screenshot({ path: join(process.env.SCREENSHOTS, `${name}.png`), fullPage: true });
  };

  async function search(text: string, expected: string) {
    await assent.goto(printed('Console'));
    await assent.getByRole('searchbox').first().fill(text);
    await assent.keyboard.press('Enter');
    await assent.getByRole('row').filter({ hasText: expected }).first().waitFor();
  }

  beforeAll(async () => {
    const context = await browser.newContext();
    context.setDefaultTimeout(90_000);
    [shop, assent] = [await context.newPage(), await context.newPage()];
    await shop.goto(printed('Shop'));
  });

  it('orders once with a double click, has a card declined, pays, returns a tea, and cancels the rest', async () => {
    await shop.getByRole('button', { name: 'Order', exact: true }).dblclick();
    await shop.getByRole('heading', { name: '22.00 EUR' }).waitFor();
    await shop.getByRole('button', { name: 'Decline the card' }).click();
    await shop.getByText('Your card was declined.').waitFor();
    await shop.getByRole('button', { name: 'Pay', exact: true }).click();
    await untilShown('Paid');

    await press('Return one tea');
    await untilShown('Returned: 1 × tea. Ada gets €5.00 back.');
    await capture(shop, 'shop-paid');
    await press('Cancel');
    await untilShown('Ada gets €22.00 back.');
    expect(await shop.getByRole('article').count()).toBe(1);
    expect(example.lastOutput).not.toMatch(/warn|error/i);
  });

  it("finds the order's payment and refunds in the console, from the id that the shop shows", async () => {
    await search(await newest().getByRole('code').innerText(), 'takeBack');
    await capture(assent, 'console-order');
    await assent.getByRole('row').filter({ hasText: 'takeBack' }).first().getByRole('link').first().click();
    await assent.getByText('payment.stripe-refund').first().waitFor();
    await capture(assent, 'console-take-back');
    await assent.locator('a[href*="transactions/child-"]').first().click();
    const paymentId = /pi_\w+/.exec(
      await assent
        .getByText(/pi_\w+/)
        .first()
        .innerText(),
    )![0];
    await capture(assent, 'console-refund');

    await search(paymentId, 'payment.stripe-follow');
    await capture(assent, 'console-payment');
    expect(await assent.getByRole('row').filter({ hasText: 'payment.stripe-refund' }).count()).toBe(2);
  });

  it('is told in words why an order has failed, and reaches the orders before the newest ten', async () => {
    await shop.setViewportSize({ width: 390, height: 800 });
    await shop.getByLabel('piano').fill('1');
    await shop.getByRole('button', { name: 'Order', exact: true }).click();
    await shop.getByRole('alert').getByText('The piano is sold out').waitFor();
    await untilShown('piano');
    await capture(shop, 'shop-phone');

    const request = { headers: { 'x-customer': 'ada' }, data: { lines: [{ sku: 'sample', quantity: 1 }] } };
    for (let count = 0; count < 9; count += 1) await shop.request.put(`${printed('Shop')}orders/${randomUUID()}`, request);
    await shop.getByRole('button', { name: 'Older orders' }).click();
    await untilShown('Ada gets €22.00 back.');
  });
});
