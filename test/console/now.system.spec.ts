/** The screen Now while a participant goes away and returns, and where its links lead. */

import { until } from '../support/until.js';
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';

describeInBrowser('The screen Now', () => {
  let stage: Stage;
  beforeAll(async () => {
    stage = await Stage.start();
  }, START_WITHIN_MS);
  afterAll(() => stage.stop());

  it('names a participant that does not respond, and is calm when it responds again, without a reload', async () => {
    const { page, complaints } = await stage.visit(stage.keys.ada);
    await page.getByText('Nothing needs attention.').first().waitFor();
    await page.evaluate("document.title = 'the same page'");
    stage.payment.on('payment.charge', 'action', () => ({ status: 'none' }));
    for (const key of ['a', 'b', 'c']) await stage.begin(key, 'patient');
    const problem = page.getByRole('region', { name: 'Most severe problem' });
    await problem.getByText('payment does not respond').waitFor();
    await problem.getByRole('link', { name: 'Open payment' }).waitFor();
    stage.payment.on('payment.charge', 'action', () => ({ status: 204 }));
    await page.getByRole('region', { name: 'State' }).getByText('All systems normal').waitFor();
    expect(await page.title()).toBe('the same page');
    expect(complaints).toEqual([]);
  });

  it('leads from a problem to its own transactions, and from their number to all that need attention', async () => {
    await stage.parked('order-1');
    const { page } = await stage.visit(stage.keys.ada);
    await page.getByRole('region', { name: 'Most severe problem' }).getByRole('link', { name: 'Show its transactions' }).click();
    await page.getByText('participant: payment').waitFor();
    await page.getByRole('link', { name: 'order-1' }).waitFor();
    await page.goBack();
    await page.getByRole('link', { name: '1 transaction', exact: true }).first().click();
    await page.getByText('view: Need attention').waitFor();
  });

  it('names the participant because of which new transactions are refused, and counts them', async () => {
    const busy = await Stage.start({
      ASSENT_MAX_IN_MEMORY: '100',
      ASSENT_PARTICIPANT_CONCURRENCY: 'payment=400',
      ASSENT_BREAKER_SILENCE_MS: '600000',
    });
    let release: () => void = () => undefined;
    try {
      const { page, complaints } = await busy.signedIn(busy.keys.ada);
      const after = new Promise<void>((resolve) => {
        release = resolve;
      });
      busy.payment.on('payment.charge', 'action', () => ({ status: 204, after }));
      await busy.post('/v1/policies', { name: 'unhurried', reason: 'tests', forwardTimeoutMs: 600_000, deadlineMs: 1_200_000 });
      const saga = { pattern: 'saga', policy: 'unhurried', branches: [{ contract: 'payment.charge' }] };
      await until('a transaction is refused because of payment', async () => {
        const answers = await Promise.all(Array.from({ length: 60 }, () => busy.post('/v1/transactions', saga)));
        return answers.some(({ status, body }) => status === 429 && String(body.detail).includes('participant payment'));
      });
      const state = page.getByRole('region', { name: 'Most severe problem' });
      await state.getByText(/payment (is|was) overloaded/).waitFor();
      await page.locator('.figure', { hasText: /^Rejected[1-9]/ }).waitFor();
      await page.locator('.line', { hasText: 'payment' }).getByText('overloaded').waitFor();
      expect(complaints).toEqual([]);
    } finally {
      release();
      await busy.stop();
    }
  });

  it('asks for attention, with the size and the limit, if a result is too large to store', async () => {
    await stage.post('/v1/policies', {
      name: 'seldom',
      reason: 'tests',
      deadlineMs: null,
      initialIntervalMs: 600_000,
      maxIntervalMs: 600_000,
    });
    stage.payment.on('payment.charge', 'action', () => ({ status: 200, body: { receipt: 'x'.repeat(70_000) } }));
    await stage.begin('order-large', 'seldom');
    const { page } = await stage.visit(stage.keys.ada);
    const row = page.locator('.cause', { hasText: 'payment returns a result that cannot be stored' });
    await row.waitFor();
    expect(await page.getByText('No action is needed').count()).toBe(0);
    await row.click();
    await page.getByRole('link', { name: 'order-large' }).click();
    await page.getByText('more than the limit of 65536 bytes').first().waitFor();
  });

  it('does not claim that no operator has changed anything when the newest entries are refusals', async () => {
    const { page } = await stage.visit(stage.keys.ada);
    const refused = { id: '7', gid: null, at: new Date().toISOString(), principal: 'eve', action: 'refused', reason: '', detail: {} };
    await page.route('**/v1/audit?*', (route) => route.fulfill({ json: { items: [refused], next: '7' } }));
    await page.reload();
    await page.getByText('The newest entries of the audit log are rejected requests.').waitFor();
  });
});
