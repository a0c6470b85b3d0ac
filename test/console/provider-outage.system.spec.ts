/**
 * An operator follows "Settle many orders after a provider's outage" in docs/operations/repairs.md to its end. The shell commands are read from
 * that page.
 */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import type { Browser, Page } from 'playwright-core';
import { cli } from '../e2e/support/built.js';
import { testFolder } from '../e2e/support/coordinators.js';
import type { ForgetfulTheatre } from '../e2e/support/forgetful-theatre.js';
import { until } from '../support/until.js';
import { openShop, type Payment, placeOrders, provider, providerExport } from './support/outage-shop.js';
import { describeInBrowser, openBrowser, START_WITHIN_MS } from './support/stage.js';

const RUNBOOK = readFileSync('docs/operations/repairs.md', 'utf8').split('<a id="provider-outage">')[1]!.split('<a id=')[0]!;
const EXPORT = /\*\*Export all keys\*\* with `(.+)`/.exec(RUNBOOK)![1]!;
const [COMPARE = '', RESOLVE_UNMATCHED = '', CHECK = ''] = [...RUNBOOK.matchAll(/```sh\n(.*?)```/gs)].map(([, block]) => block);

/** Twelve orders have paid, and four more were declined. They are spread over all kinds of order. */
const FATES = Array.from({ length: 200 }, (_, place) => {
  if (place % 17 === 0) return 'paid';
  return place % 51 === 1 ? 'declined' : undefined;
});

/** What the table of the runbook says for a payment that is parked at `op`. It changes the payment where an operator would. */
function settleAtProvider(payment: Payment, op: string): 'succeeded' | 'failed' {
  if (op === 'try' || op === 'action') return payment.state === 'declined' ? 'failed' : 'succeeded';
  if (payment.state !== 'declined') payment.state = op === 'confirm' ? 'taken' : 'returned';
  return 'succeeded';
}

const inUtf16 = (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le');

describeInBrowser("An operator after a provider's outage", () => {
  const folder = testFolder();
  let shop: ForgetfulTheatre;
  let browser: Browser;
  let page: Page;
  let gids: Map<string, string>;

  beforeAll(async () => {
    [shop, browser] = [await openShop(), await openBrowser()];
    page = await browser.newPage();
    page.setDefaultTimeout(START_WITHIN_MS);
    writeFileSync(join(folder.path, 'assent'), `#!/bin/sh\nexec '${process.execPath}' '${cli}' "$@"\n`, { mode: 0o755 });
    gids = await placeOrders(shop, 1, FATES);
    await shell(EXPORT);
  }, START_WITHIN_MS);
  afterAll(async () => {
    await browser.close();
    await shop.close();
    folder.remove();
  });

  async function shell(script: string): Promise<string> {
    const env = { ...process.env, PATH: `${folder.path}${delimiter}${process.env.PATH}`, ASSENT_URL: shop.assent.url };
    return (await promisify(execFile)('sh', ['-ec', script], { cwd: folder.path, env })).stdout;
  }

  function compare(exported: string | Buffer, script = COMPARE): Promise<string> {
    writeFileSync(join(folder.path, 'provider.csv'), exported);
    return shell(script);
  }

  function saveInSpreadsheet(name: string): void {
    const lines = readFileSync(join(folder.path, name), 'utf8').trim().split('\n');
    writeFileSync(join(folder.path, name), inUtf16(lines.map((line) => `"${line.replaceAll('"', '""')}"\r\n`).join('')));
  }

  /** Runs the `resolve` that `assent show` prints, for as long as the order is parked again. */
  async function settleToItsEnd(payment: Payment): Promise<void> {
    const gid = gids.get(payment.order)!;
    await until(`${payment.order} has finished`, async () => {
      const { output } = await shop.command('show', gid);
      const [, command, op = ''] = /assent (resolve \S+ --branch card --op (\w+))/.exec(output) ?? [];
      if (command === undefined) return / (committed|aborted), version/.test(output);
      const resolved = await shop.command(...command.split(' '), '--outcome', settleAtProvider(payment, op), '--reason', 'checked');
      expect(resolved).toMatchObject({ code: 0 });
      return false;
    });
  }

  async function settleInConsole(payment: Payment, answer: string): Promise<void> {
    await page.goto(`${shop.assent.url}/console/transactions?find=${payment.reference}`);
    await page.getByRole('button', { name: /^Resolve a parked/ }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByLabel(answer).check();
    await dialog.getByLabel('Reason').fill('checked');
    await dialog.getByRole('button', { name: 'Resolve card' }).click();
    await page.locator('.head .pill', { hasText: /^aborted$/ }).waitFor();
  }

  async function untilJobsHaveFinished(): Promise<void> {
    await until('the jobs have ended', async () => !/collecting|canary|running/.test((await shop.command('jobs', 'list')).output));
    expect((await shop.command('jobs', 'list')).output).not.toContain('stopped');
  }

  it('is offered no bulk retry, neither for the cause nor for chosen rows, although the API accepts one', async () => {
    await page.goto(`${shop.assent.url}/console/transactions?attention=parked&code=external_outcome_unknown&op=try`);
    const cause = page.getByRole('region', { name: 'The chosen cause' });
    await cause.getByRole('button', { name: 'Abort 50' }).waitFor();
    await page.getByRole('row').nth(1).getByRole('checkbox').check();
    await page.getByRole('region', { name: 'Chosen transactions' }).getByRole('button', { name: 'Pause 1' }).waitFor();
    expect(await page.getByRole('button', { name: /^Retry/ }).count()).toBe(0);

    const retry = await shop.command('jobs', 'begin', 'retry', '--attention', 'parked', '--op', 'try', '--reason', 'a test', '--dry-run');
    expect(retry.output).toContain('Transactions that match: 50');
  });

  it('cannot commit the unpaid orders with the obvious job', async () => {
    const parameters = JSON.stringify({ branch: 'card', outcome: 'succeeded' });
    const { output } = await shop.command('jobs', 'begin', 'resolve', '--attention', 'parked', '--parameters', parameters, '--reason', 'x');
    expect(output).toContain('op_required');
  });

  it.each([
    ['in UTF-16', () => inUtf16(providerExport()), COMPARE],
    ['with semicolons and in upper case', () => providerExport().replaceAll(',', ';').toUpperCase(), COMPARE],
    ['by order numbers', providerExport, COMPARE.replace(/'\[0-9a-f\]\S+'/, "'order-[0-9]+'")],
  ])("finds the same orders in the provider's export %s", async (_, exported, script) => {
    expect(await compare(exported(), script)).toBe(await compare(providerExport()));
  });

  it('gets no list of unmatched orders from an export without keys, and keeps no earlier one', async () => {
    await expect(compare('id,amount\r\n')).rejects.toMatchObject({ stdout: '' });
    expect(existsSync(join(folder.path, 'unmatched.txt'))).toBe(false);
  });

  it(
    "leaves the provider's books right with four jobs, and handles only the orders that the provider knows one by one",
    async () => {
      const matches = await compare(providerExport());
      const matched = provider.payments.filter(({ reference }) => matches.includes(reference));
      expect([matches.trim().split('\n').length, matched.length]).toEqual([16, 16]);

      // This order is paid and parks after the export, so the jobs must leave it alone.
      const late = (await placeOrders(shop, 201, ['paid'])).get('order-201')!;
      const declinedPivot = matched.find(({ order }) => order === 'order-155')!;
      await settleInConsole(declinedPivot, 'Failed: it is declined or missing');
      for (const payment of matched) await settleToItsEnd(payment);
      saveInSpreadsheet('unmatched.txt');
      expect((await shell(RESOLVE_UNMATCHED)).match(/has started/g)).toHaveLength(4);
      await untilJobsHaveFinished();
      expect((await shell(CHECK)).trim().split('\n').slice(1)).toEqual([expect.stringContaining(late)]);
      gids.set('order-201', late);
      await settleToItsEnd(provider.payments.at(-1)!);

      await until(
        'all have finished',
        async () => (await shop.query('SELECT gid FROM global_transaction WHERE finished_at IS NULL')).length === 0,
      );
      const committed = await shop.query("SELECT business_key FROM global_transaction WHERE status = 'committed'");
      const holding = provider.payments.filter(({ state }) => state !== 'declined' && state !== 'returned');
      expect(holding.map(({ order, state }) => `${order} ${state}`).sort()).toEqual(
        committed.map((row) => `${row.business_key as string} taken`).sort(),
      );
      expect(committed).toHaveLength(6);
      expect((await shop.command('list', '--attention', 'any')).output).toBe('No transactions match.');
      expect(provider.requests).toBe(201);
    },
    START_WITHIN_MS,
  );
});
