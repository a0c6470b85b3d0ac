/** What waits for a second person, what a job says when it fails, and the audit log. */

import { until } from '../support/until.js';
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';

describeInBrowser('The screen Activity', () => {
  let stage: Stage;
  beforeAll(async () => {
    stage = await Stage.start();
  }, START_WITHIN_MS);
  afterAll(() => stage.stop());

  it('lets a second person approve what the first one requests', async () => {
    expect((await stage.post('/v1/approval-rules', { action: 'pause', role: 'operator' })).status).toBe(200);
    const gid = await stage.parked('order-1');
    const body = { reason: 'the bank calls' };
    expect((await stage.post(`/v1/transactions/${gid}/actions/pause`, body, stage.keys.ada)).status).toBe(202);

    const ada = await stage.signedIn(stage.keys.ada);
    await ada.page.getByRole('link', { name: 'Activity' }).click();
    await ada.page.getByText('A second person must approve it.').waitFor();
    await ada.page.getByRole('button', { name: 'Withdraw…' }).waitFor();

    const bob = await stage.signedIn(stage.keys.bob);
    await bob.page.getByRole('link', { name: 'ada requests approval' }).click();
    await bob.page.getByRole('article').getByText('“the bank calls”').waitFor();
    await bob.page.getByRole('button', { name: 'Approve…' }).click();
    await bob.page.getByLabel('Reason').fill('I have called them, too');
    await bob.page.getByRole('button', { name: 'Approve', exact: true }).click();
    await until('it is paused', async () => (await stage.shown(gid)).paused);
    await ada.page.getByText('No request waits for approval.').waitFor();
    expect([...ada.complaints, ...bob.complaints]).toEqual([]);
    await ada.context.close();
    await bob.context.close();
  });

  it('says why a job has stopped, and which transaction failed', async () => {
    for (const number of [1, 2, 3, 4, 5, 6]) await stage.parked(`job-${number}`);
    const { page } = await stage.visit(stage.keys.ada);
    const job = {
      action: 'edit-payload',
      parameters: { branch: 'unknown', payload: {} },
      query: { attention: 'parked' },
      reason: 'a test',
    };
    expect((await stage.post('/v1/jobs', job)).status).toBe(201);
    await page.getByRole('link', { name: 'Activity' }).click();
    await page.getByText('One of the first five failed (unknown_branch), so the others were left alone.').waitFor();
    await page.getByRole('link', { name: '1 failed' }).click();
    await page.getByRole('listitem').getByText('unknown_branch').waitFor();
    await page.getByRole('button', { name: 'Retry what failed…' }).waitFor();
  });

  it('shows the filters of the audit log as the address has them, and keeps the seconds of times', async () => {
    const { page } = await stage.visit(stage.keys.ada, 'activity?participant=XYZ&from=2026-01-02T03:04:05Z');
    expect(await page.getByLabel('Participant', { exact: true }).inputValue()).toBe('XYZ');
    expect(await page.getByLabel('From (UTC)').inputValue()).toBe('2026-01-02 03:04:05');
    await page.getByLabel('Until (UTC)').fill('2026-01-02 03:04:06');
    await page.getByRole('button', { name: 'Apply' }).click();
    await page.waitForURL(/to=2026-01-02T03%3A04%3A06.000Z/);
    expect(page.url()).toContain('from=2026-01-02T03%3A04%3A05.000Z');
  });

  it('does not say that a refused action was done', async () => {
    const gid = await stage.begin('refused');
    const body = { reason: 'too late' };
    expect((await stage.post(`/v1/transactions/${gid}/actions/settle`, body, stage.keys.ada)).status).toBe(409);
    const { page } = await stage.visit(stage.keys.eve, `activity?gid=${gid}`);
    const entry = page.getByRole('listitem').filter({ hasText: 'too late' });
    await entry.getByText('was denied “settle a mixed transaction” for').waitFor();
    await entry.getByText(/No commit or rollback operation of .* has failed\./).waitFor();
  });

  it('checks whether the audit log was changed', async () => {
    const { page } = await stage.visit(stage.keys.ada);
    await page.getByRole('link', { name: 'Activity' }).click();
    await page.getByRole('button', { name: 'Check the chain' }).click();
    await page.getByText(/^Unchanged: \d+ entries checked\.$/).waitFor();
  });
});
