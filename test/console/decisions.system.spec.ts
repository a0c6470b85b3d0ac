/** What a person decides in the console applies to what it has shown, or is refused. */
import type { Page } from 'playwright-core';
import { until } from '../support/until.js';
import { isDryRun } from './support/dialogs.js';
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';

describeInBrowser('A decision in the console', () => {
  let stage: Stage;
  beforeAll(async () => {
    stage = await Stage.start();
  }, START_WITHIN_MS);
  afterAll(() => stage.stop());

  const statusOf = async (gid: string) => (await stage.shown(gid)).status;

  async function confirm(page: Page, verb: string): Promise<void> {
    await page.getByLabel('Reason').fill('tests');
    await page.getByRole('dialog').getByRole('button', { name: verb, exact: true }).click();
    await page.getByText('The job has started.').waitFor();
  }

  it('about a cause changes only the transactions of the filtered list', async () => {
    const gift = await stage.parked('gift-1');
    const other = await stage.parked('order-1');
    const { page } = await stage.visit(stage.keys.ada, 'transactions?attention=parked&participant=payment&key=gift-1');
    await page.getByRole('region', { name: 'The chosen cause' }).getByRole('button', { name: 'Abort 1…' }).click();
    await confirm(page, 'Abort 1');
    await until('it is aborted', async () => (await statusOf(gift)) === 'aborted');
    expect(await statusOf(other)).toBe('active');
    expect((await stage.post(`/v1/transactions/${other}/actions/abort`, { reason: 'tests' })).status).toBe(200);
  });

  it('changes no transaction that matches only after the dialog has counted', async () => {
    const early = await stage.parked('early');
    const { page } = await stage.visit(stage.keys.ada, 'transactions?attention=parked&participant=payment');
    await page.getByRole('region', { name: 'The chosen cause' }).getByRole('button', { name: 'Abort 1…' }).click();
    await page.getByText('one after the other').waitFor();
    const late = await stage.parked('late');
    await confirm(page, 'Abort 1');
    await until('the first is aborted', async () => (await statusOf(early)) === 'aborted');
    await until('the job has ended', async () => !(await activeJobs()));
    expect(await statusOf(late)).toBe('active');
    expect((await stage.post(`/v1/transactions/${late}/actions/abort`, { reason: 'tests' })).status).toBe(200);
  });

  async function activeJobs(): Promise<boolean> {
    const answer = await fetch(`${stage.assent.url}/v1/jobs?state=active`, { headers: { 'x-api-key': stage.keys.root } });
    return ((await answer.json()) as { readonly items: readonly object[] }).items.length > 0;
  }

  it('is not about chosen transactions that have left the list', async () => {
    const gids = [await stage.parked('pick-1'), await stage.parked('pick-2')];
    const { page } = await stage.visit(stage.keys.ada, 'transactions?attention=parked');
    await page.getByLabel('Choose all loaded transactions').check();
    await page.getByText('2 chosen').waitFor();
    expect((await stage.post(`/v1/transactions/${gids[0]}/actions/abort`, { reason: 'tests' })).status).toBe(200);
    await page.getByText('1 chosen').waitFor();
    await page.getByRole('button', { name: 'Show', exact: true }).click();
    await page.getByRole('button', { name: 'Abort 1…' }).first().waitFor();
    expect((await stage.post(`/v1/transactions/${gids[1]}/actions/abort`, { reason: 'tests' })).status).toBe(200);
  });

  it('is carried out although a step is called again and again', async () => {
    stage.payment.on('payment.charge', 'action', () => ({ status: 202, headers: { 'retry-after': '1' } }));
    const gid = await stage.begin('polled');
    const { page, context } = await stage.signedIn(stage.keys.ada);
    await page.goto(`${stage.assent.url}/console/transactions/${gid}`);
    await page.getByRole('button', { name: 'Pause…' }).click();
    await page.getByLabel('Reason').fill('the customer called');
    const versionOf = async () => Number(/\d+/.exec(((await stage.shown(gid)) as unknown as { version: number }).version.toString())![0]);
    // The step is polled between the decision and its arrival.
    let isOvertaken = false;
    await page.route('**/actions/pause', async (route) => {
      if (isOvertaken || isDryRun(route.request())) return route.continue();
      isOvertaken = true;
      const before = await versionOf();
      await until('the version has changed', async () => (await versionOf()) > before);
      await route.continue();
    });
    await page.getByRole('dialog').getByRole('button', { name: 'Pause', exact: true }).click();
    await until('it is paused', async () => (await stage.shown(gid)).paused);
    await context.close();
  });

  it('finds the transaction with exactly the key that was searched', async () => {
    const keys = ['inv%2F2026%2F7', 'inv/2026/7', 'PAD-77  ', 'PAD-77', '50%25 off'];
    for (const key of keys) await stage.begin(key);
    const { page } = await stage.visit(stage.keys.eve);
    for (const key of keys) {
      await page.getByLabel('Find a transaction').fill(key);
      await page.keyboard.press('Enter');
      await page.waitForURL(/transactions\/[0-9a-f-]+$/);
      expect(await page.getByRole('heading', { level: 1 }).textContent()).toBe(key);
    }
  });

  it('is not misled by old data while the database is away', async () => {
    const { page } = await stage.visit(stage.keys.eve);
    const problem = { status: 503, code: 'store_unavailable', title: 'The database is unavailable', detail: 'It is away.' };
    await page.route('**/v1/now', (route) => route.fulfill({ status: 503, contentType: 'application/problem+json', json: problem }));
    await page.getByText('Not live since').waitFor();
    expect(await page.getByText('All systems normal').count()).toBe(0);
    await page.getByText('The database is unavailable.').first().waitFor();
    await page.unrouteAll({ behavior: 'wait' });
    await page.getByText('Not live since').waitFor({ state: 'hidden' });
  });

  it('can stop a job that twenty later ones have followed', async () => {
    const gid = await stage.parked('slow');
    expect((await stage.post(`/v1/transactions/${gid}/actions/pause`, { reason: 'tests' })).status).toBe(200);
    const begin = async (reason: string, query: object) =>
      (await stage.post('/v1/jobs', { action: 'abort', query, reason })).body as unknown as { readonly id: string };
    const { id } = await begin('the linked one', { name: 'none' });
    for (let later = 0; later < 21; later += 1) await begin(`later ${later}`, { name: 'none' });
    const { page } = await stage.visit(stage.keys.ada, `activity?job=${id}`);
    await page.getByText('the linked one').first().waitFor();
    await page.getByRole('link', { name: 'Older' }).first().click();
    await page.getByText('later 0').first().waitFor();
  });
});
