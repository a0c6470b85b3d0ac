/** A saga as code in the console: what its function has named, what it waits for, and the actions that move it on. */
import type { Page } from 'playwright-core';
import { everyStage, serveStages, stagedSaga } from '../e2e/support/staged-saga.js';
import { until } from '../support/until.js';
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';

describeInBrowser('A saga as code in the console', () => {
  let stage: Stage;
  beforeAll(async () => {
    stage = await Stage.start();
    serveStages(stage.payment);
  }, START_WITHIN_MS);
  afterAll(() => stage.stop());

  const open = (page: Page, path: string) => page.goto(`${stage.assent.url}/console/transactions${path}`);
  const state = (page: Page) => page.getByRole('region', { name: 'State' });

  async function act(page: Page, title: string, preview: string): Promise<void> {
    await page.getByRole('button', { name: `${title}…` }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByLabel('Reason').fill('asked by phone');
    await dialog.getByText(preview).waitFor();
    await dialog.getByRole('button', { name: title, exact: true }).click();
    await dialog.waitFor({ state: 'hidden' });
  }

  it('shows its stages, and continues after an operator has sent a signal and ended a sleep', async () => {
    await stage.post('/v1/transactions', stagedSaga('trip', ...everyStage));
    const { page, complaints } = await stage.visit(stage.keys.ada);
    await until('it waits for the signal', async () => JSON.stringify(await stage.shown('trip')).includes('"name":"approved"'));
    await open(page, '?view=running');
    await page.getByRole('row', { name: /trip.*signal approved/ }).waitFor();
    await open(page, '/trip');
    await state(page).getByText('The saga waits for the signal "approved".').waitFor();
    expect(await page.locator('.stages > li').allInnerTexts()).toEqual([
      expect.stringMatching(/value\s+price\s+recorded/),
      expect.stringMatching(/in parallel.*flight.*hotel/s),
      expect.stringMatching(/visa\s+rejected, passed to the function.*lounge\s+timed out.*undo/s),
      expect.stringMatching(/inline step\s+card.*child saga\s+extras/s),
      expect.stringMatching(/approved\s+waiting\s+until/),
      expect.stringContaining('waits for a signal'),
    ]);
    await page.getByRole('link', { name: 'Open extras' }).click();
    await state(page).getByText('Waits for its parent').waitFor();
    await page.getByRole('button', { name: 'Abort by force…' }).waitFor();
    await page.getByRole('link', { name: 'trip', exact: true }).click();
    await act(page, 'Send a signal', 'The signal "approved" ends the wait for it');
    await state(page).getByText('Asleep in nap until').waitFor();
    // The plan is loaded separately, and the console refuses an action if the saga has moved on from the plan on the page.
    await page.locator('.stages > li', { hasText: 'nap' }).getByText('asleep').waitFor();
    await act(page, 'Wake', 'The sleep "nap" ends 24 h early.');
    await state(page).getByText('6 of 6').waitFor();
    await page.getByRole('row', { name: /approved ada .* Yes/ }).waitFor();
    expect(complaints).toEqual([]);
  });

  it('leads from Now to the error of an inline step, and lets an admin erase the saga once it has finished', async () => {
    const thrown = { name: 'ProviderError', message: 'PSP: 401 the API key has expired' };
    stage.payment.on('payment.staged', 'run', () => ({ status: 500, body: { code: 'internal', thrown } }));
    await stage.post('/v1/transactions', { ...stagedSaga('stuck', { card: { inline: true } }), policy: 'brief' });
    const { page, complaints } = await stage.visit(stage.keys.root);
    await page.getByRole('link', { name: /The step card in payment.staged throws an error/ }).click();
    await page.getByRole('region', { name: 'The chosen cause' }).getByText(thrown.message).waitFor();
    await open(page, '/stuck');
    await state(page).getByText(`ProviderError: ${thrown.message}`).waitFor();
    stage.payment.on('payment.staged', 'run', () => ({ status: 204 }));
    await stage.post('/v1/transactions/stuck/actions/retry', { reason: 'the key was renewed' });
    await act(page, 'Erase', '1 transaction');
    await page.getByText('Erased by an admin').waitFor();
    await page.getByText(thrown.message).first().waitFor({ state: 'detached' });
    expect(complaints).toEqual([]);
  });

  it('leads from a saga to its successor, whose version an operator can lower', async () => {
    stage.payment.on('payment.monthly', 'next', ({ body }) => {
      const waits = { steps: { go: { signal: 'go' } }, held: [{ id: 'ship', reason: 'waits for pack' }] };
      const next = body.includes('"month":2') ? waits : { steps: {}, end: { continueWith: { month: 2 } } };
      return { status: 202, body: { ...next, wait: 'any', rules: 2, version: 3 } };
    });
    const code = { contract: 'payment.monthly' };
    await stage.post('/v1/transactions', { gid: 'monthly', pattern: 'saga', policy: 'patient', code, wait: 'suspended' });
    const { page, complaints } = await stage.visit(stage.keys.ada, 'transactions/monthly');
    await page.getByRole('link', { name: /^next-/ }).click();
    await page.getByText('ship: waits for pack').waitFor();
    await page.getByRole('button', { name: 'Lower the version…' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByRole('textbox', { name: /^To/ }).fill('2');
    await dialog.getByRole('row', { name: /^Oldest function version 3.*2$/ }).waitFor();
    await dialog.getByLabel('Reason').fill('rolled back');
    await dialog.getByRole('button', { name: 'Lower the version', exact: true }).click();
    await page.getByText('Version 2 or later').waitFor();
    expect(complaints).toEqual([]);
  });

  it('escapes a character in the progress that would reverse the text', async () => {
    const body = { steps: { go: { signal: 'go' } }, wait: 'any', rules: 2, progress: { refund: '\u202e001' } };
    stage.payment.on('payment.mirrored', 'next', () => ({ status: 202, body }));
    const code = { contract: 'payment.mirrored' };
    await stage.post('/v1/transactions', { gid: 'mirrored', pattern: 'saga', policy: 'patient', code, wait: 'suspended' });
    const { page } = await stage.visit(stage.keys.ada, 'transactions/mirrored');
    expect(await page.getByText('{"refund":').textContent()).toBe('{"refund":"\\u202e001"}');
  });

  it('does not show a rejection as the cause when the function fails after it', async () => {
    await stage.post(
      '/v1/transactions',
      stagedSaga('broken', { a: { contract: 'payment.charge' } }, { b: { contract: 'payment.decline' } }, { crash: {} }),
    );
    const { page, context } = await stage.signedIn(stage.keys.ada, { viewport: { width: 390, height: 800 } });
    // The page loads the transaction and its timeline separately, so one of them could still predate the failure.
    await until('the failure is stored', async () => JSON.stringify(await stage.shown('broken')).includes('http_500'));
    await open(page, '/broken');
    await state(page).getByText('The saga function payment.staged fails: http_500').waitFor();
    await page.getByText('passed to the saga function').waitFor();
    expect(await state(page).innerText()).not.toContain('not yet');
    expect(await page.locator('.waterfall [data-tone="bad"], .stages [data-tone="bad"], .moments [data-tone="bad"]').count()).toBe(0);
    await context.close();
  });
});
