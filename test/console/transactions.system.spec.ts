/** The list of transactions in the console. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { until } from '../support/until.js';
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';

interface ListAnswer {
  readonly items: readonly { readonly gid: string }[];
}

describeInBrowser('The transactions in the console', () => {
  let stage: Stage;
  beforeAll(async () => {
    stage = await Stage.start();
  }, START_WITHIN_MS);
  afterAll(() => stage.stop());

  const open = (page: Page, query: string) => page.goto(`${stage.assent.url}/console/transactions?${query}`);

  it('open on the latest ones, unless some need attention or that view was chosen', async () => {
    await stage.begin('latest', 'patient');
    const { page } = await stage.visit(stage.keys.ada);
    const view = page.getByRole('navigation', { name: 'Views' }).locator('[aria-current]');
    await page.getByRole('link', { name: 'Transactions' }).click();
    await page.getByRole('link', { name: 'latest' }).waitFor();
    expect(await view.textContent()).toBe('All');

    await page.getByRole('link', { name: 'Need attention' }).click();
    await page.getByText('Nothing needs attention.').waitFor();

    const gid = await stage.parked('stuck');
    await open(page, '');
    await page.getByRole('link', { name: 'stuck' }).waitFor();
    expect(await view.textContent()).toContain('Need attention');
    await stage.post(`/v1/transactions/${gid}/actions/retry`, { reason: 'tests' });
    await until('it is committed', async () => (await stage.shown(gid)).status === 'committed');
  });

  it('are retried together: all of one cause', async () => {
    const gids = [await stage.parked('order-1'), await stage.parked('order-2')];
    const { page, complaints } = await stage.visit(stage.keys.ada, 'transactions?view=manual');
    await page.getByRole('link', { name: 'http_500' }).click();
    await page.getByRole('region', { name: 'The chosen cause' }).getByRole('button', { name: 'Retry 2' }).click();
    await page.getByLabel('Reason').fill('the bank is back');
    await page.getByRole('dialog').getByRole('button', { name: 'Retry 2' }).click();
    await page.getByText('The job has started.').waitFor();
    await until('both are committed', async () => {
      const shown = await Promise.all(gids.map((gid) => stage.shown(gid)));
      return shown.every(({ status }) => status === 'committed');
    });
    expect(complaints).toEqual([]);
  });

  it('stay in their place while others come and go, until the reader asks for the changes', async () => {
    const gid = await stage.parked('order-3');
    const { page } = await stage.visit(stage.keys.ada, 'transactions?attention=parked');
    await page.getByRole('link', { name: 'order-3' }).waitFor();
    await stage.parked('order-4');
    expect((await stage.post(`/v1/transactions/${gid}/actions/retry`, { reason: 'tests' })).status).toBe(200);
    await page.getByText('1 new, 1 gone').waitFor();
    expect(await page.getByRole('link', { name: 'order-4' }).count()).toBe(0);
    await page.getByRole('button', { name: 'Show', exact: true }).click();
    await page.getByRole('link', { name: 'order-4' }).waitFor();
    expect(await page.getByRole('link', { name: 'order-3' }).count()).toBe(0);
  });

  it('are found by a business key, even if it looks like a gid', async () => {
    const key = randomUUID();
    await stage.begin(key);
    const { page } = await stage.visit(stage.keys.eve);
    await page.getByLabel('Find a transaction').fill(key);
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: key }).waitFor();
  });

  it('are found by the prefix of a key in any case, and the page says what was searched', async () => {
    for (const key of ['ORD-2026-004711', 'ORD-2026-004712']) await stage.begin(key);
    const { page } = await stage.visit(stage.keys.eve, 'transactions?find=ord-2026');
    for (const name of ['ORD-2026-004711', 'ORD-2026-004712']) await page.getByRole('link', { name }).waitFor();
    await open(page, 'find=ord-2027');
    await page.getByText('The search found no transaction.').waitFor();
    expect(await page.getByText('Searched for').textContent()).toMatch(/ord-2027.* prefix in any case/);
  });

  it('show the default view if the address names an unknown one', async () => {
    const { page, complaints } = await stage.visit(stage.keys.eve, 'transactions?view=constructor');
    await page.locator('a[aria-current]', { hasText: 'Need attention' }).waitFor();
    expect(complaints).toEqual([]);
  });

  it('show an invalid filter, so that it can be removed by keyboard', async () => {
    const { page } = await stage.visit(stage.keys.eve, 'transactions?view=all');
    await page.getByRole('button', { name: '+ Filter' }).press('Enter');
    await page.keyboard.type('from');
    await page.keyboard.press('Tab');
    await page.keyboard.type('yesterday');
    await page.keyboard.press('Enter');
    await page.getByText('must be an ISO 8601 time').waitFor();
    await page.getByRole('link', { name: 'Remove the filter from: yesterday' }).press('Enter');
    await page.getByText('as of').waitFor();
  });

  it('can change while a dialog about them is open, and the dialog stays', async () => {
    const gid = await stage.parked('order-8');
    const { page } = await stage.visit(stage.keys.ada, 'transactions?attention=parked');
    await page.getByRole('checkbox', { name: 'Choose order-8' }).check();
    await page.getByRole('button', { name: 'Pause 1' }).click();
    await page.getByLabel('Reason').fill('under review');
    expect((await stage.post(`/v1/transactions/${gid}/actions/abort`, { reason: 'tests' })).status).toBe(200);
    await page.getByText('1 gone').waitFor();
    expect(await page.getByLabel('Reason').inputValue()).toBe('under review');
  });

  it('show hostile names as text', async () => {
    const names = ['<img src=x onerror=alert(1)>', 'הזמנה-77', '=HYPERLINK(1)', 'x'.repeat(128)];
    for (const name of names) await stage.parked(name);
    const { page, context, complaints } = await stage.signedIn(stage.keys.ada, { viewport: { width: 1280, height: 900 } });
    for (const name of names) {
      await open(page, 'attention=parked');
      await page.getByRole('link', { name }).click();
      await page.getByRole('heading', { name }).waitFor();
      expect(await page.evaluate('document.documentElement.scrollWidth > innerWidth')).toBe(false);
    }
    await open(page, 'attention=parked');
    const download = page.waitForEvent('download');
    await page.getByRole('button', { name: 'CSV' }).click();
    expect(readFileSync(await (await download).path(), 'utf8')).toMatch(/^\ufeffgid,.*,'=HYPERLINK\(1\),/s);
    expect(complaints).toEqual([]);
    await context.close();
  });

  it('are 10,000 rows, of which only the visible ones are in the page', async () => {
    await stage.begin('order-5');
    const { page } = await stage.visit(stage.keys.ada);
    await page.route(/v1\/transactions\?.*counts=no/, async (route) => {
      const response = await route.fetch();
      const body = (await response.json()) as ListAnswer;
      const items = Array.from({ length: 10_000 }, (_, place) => ({ ...body.items[0], gid: `gid-${place}`, key: `row-${place}` }));
      await route.fulfill({ response, json: { ...body, items } });
    });
    await open(page, 'view=all');
    await page.getByRole('link', { name: 'row-0', exact: true }).waitFor();
    expect(await page.locator('tbody tr').count()).toBeLessThanOrEqual(100);
    await page.getByRole('region', { name: 'Transactions', exact: true }).evaluate((region) => region.scrollTo(0, region.scrollHeight));
    await page.getByRole('link', { name: 'row-9999' }).waitFor();
    await page.unrouteAll({ behavior: 'wait' });
  });
});
