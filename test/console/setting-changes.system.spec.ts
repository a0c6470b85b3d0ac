/** A change of a setting replaces only what its dialog showed, happens once, and stops no unrelated work. */
import type { Page } from 'playwright-core';
import { queryStored } from '../e2e/support/stored.js';
import { dialogIn, fillIn, forEachDialog, isChange, openScreen, pretendExpiredRecord, read } from './support/dialogs.js';
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';
import { startWebhook, type Webhook } from './support/webhook.js';

describeInBrowser('A change of a setting', () => {
  let stage: Stage;
  let webhook: Webhook;
  let page: Page;
  beforeAll(async () => {
    webhook = await startWebhook();
    stage = await Stage.start({ ASSENT_WEBHOOK_ORIGINS: webhook.url });
    await changeAll();
  }, START_WITHIN_MS);
  afterAll(async () => {
    await stage.stop();
    webhook.stop();
  });
  beforeEach(async () => {
    ({ page } = await stage.visit(stage.keys.root, 'settings'));
  });

  /** Saves the first policy and both rules again, as another admin would. */
  async function changeAll(): Promise<void> {
    for (const name of ['brief', 'flash-sale', 'standard']) await stage.post(`/v1/policies/${name}/versions`, { reason: 'meanwhile' });
    await stage.post('/v1/escalation-rules', { name: 'pager', kind: 'parked', severity: 'critical', url: webhook.url });
    await stage.post('/v1/approval-rules', { action: 'settle', role: 'operator' });
  }

  async function open(panel: string, button: string, row?: string) {
    const section = page.locator('.panel', { has: page.getByRole('heading', { name: panel }) });
    const place = row === undefined ? section : section.locator('tr, .entry', { hasText: row });
    await place
      .getByRole('button', { name: `${button}…` })
      .first()
      .click();
    return dialogIn(page);
  }

  const withReason = async (reason: string) =>
    ((await read(stage, '/v1/audit')).items as unknown as { readonly reason: string }[]).filter((entry) => entry.reason === reason);

  it('is refused in every dialog if another admin has changed the setting since it opened', async () => {
    const refused: string[] = [];
    await forEachDialog(page, stage, ['settings'], async (dialog) => {
      if (dialog.name.includes(': Add')) return;
      await changeAll();
      await fillIn(dialog, webhook.url, 'stale');
      await dialog.submit.click();
      const refusal = await dialog.box.getByRole('alert').innerText();
      expect([dialog.name, refusal]).toEqual([dialog.name, expect.stringContaining('has changed since you read it. Nothing was saved.')]);
      refused.push(dialog.name);
    });
    expect(refused).toHaveLength(6);
    expect(await withReason('stale')).toEqual([]);
  });

  it('does not reinstate a policy that was retired after the dialog opened', async () => {
    const dialog = await open('Policies', 'New version', 'refund');
    await stage.post('/v1/policies/refund/retire', { reason: 'meanwhile' });
    await fillIn(dialog, webhook.url);
    await dialog.submit.click();
    await dialog.box.getByText('setting_differs').waitFor();
  });

  it.each([
    ['Policies', { Name: 'brief' }],
    ['Escalation rules', { Name: 'pager' }],
    ['Approval rules', { Action: 'settle' }],
  ])('never replaces one of the %s by Add', async (panel, values) => {
    const dialog = await open(panel, 'Add');
    if ('Name' in values) await dialog.box.getByLabel('Name', { exact: true }).fill(values.Name);
    else await dialog.box.getByLabel('Action').selectOption(values.Action);
    await fillIn(dialog, webhook.url, 'replaced');
    await dialog.submit.click();
    await dialog.box.getByText('already exists.').waitFor();
    expect(await withReason('replaced')).toEqual([]);
  });

  it.each([
    ['Policies', 'Add', undefined],
    ['Policies', 'New version', 'brief'],
    ['Escalation rules', 'Add', undefined],
    ['Escalation rules', 'Change', 'pager'],
    ['API keys', 'Add', undefined],
    ['Approval rules', 'Add', undefined],
    ['Approval rules', 'Change', 'settle'],
    ['Approval rules', 'Remove', 'settle'],
  ])('happens once after a lost response, and is logged with its reason: %s, %s', async (panel, button, row) => {
    const reason = `once: ${panel}, ${button}`;
    const responses: string[] = [];
    await page.route('**/v1/**', async (route) => {
      if (!isChange(route.request())) return route.fallback();
      const response = await route.fetch();
      expect(response.ok()).toBe(true);
      return responses.push(await response.text()) === 1 ? route.abort() : route.fulfill({ response });
    });
    const dialog = await open(panel, button, row);
    await fillIn(dialog, webhook.url, reason);
    await dialog.submit.click();
    await dialog.box.getByText('No response').waitFor();
    await dialog.submit.click();
    await dialog.submit.waitFor({ state: 'detached' });
    expect(await withReason(reason)).toHaveLength(1);
    if (panel !== 'API keys') return expect(JSON.parse(responses[1]!)).toEqual(JSON.parse(responses[0]!));
    const { id, key } = JSON.parse(responses[0]!) as { readonly id: string; readonly key: string };
    await dialog.box.getByTitle(id).waitFor();
    const stored = await queryStored(stage.folder, 'SELECT * FROM idempotency_key');
    expect(JSON.stringify([stored, responses[1]])).not.toContain(key);
  });

  it('logs why expired records were deleted', async () => {
    await pretendExpiredRecord(page);
    await openScreen(page, stage, 'settings');
    const dialog = await open('Retention', 'Delete now');
    await fillIn(dialog, webhook.url, 'the disk is full');
    await dialog.submit.click();
    await dialog.submit.waitFor({ state: 'detached' });
    expect(await withReason('the disk is full')).toMatchObject([{ action: 'retention-run' }]);
  });

  it('tells the keys of one principal apart, and refuses an expiry in the past', async () => {
    const { body } = await stage.post('/v1/keys', { principal: 'twice', role: 'viewer' });
    const dialog = await open('API keys', 'Add');
    await dialog.box.getByLabel('Expires (UTC)').fill('2020-01-01T00:00');
    await fillIn(dialog, webhook.url);
    await dialog.submit.click();
    expect(await dialog.box.getByRole('alert').innerText()).toMatch(/^Expires \(UTC\)\s+It must be in the future/);
    const row = await page.locator('tr', { has: page.getByTitle(String(body.id)) }).innerText();
    expect(row).toContain(String(body.createdAt).slice(11, 19));
    expect(row).toContain('by root');
  });

  it.each([
    ['Longest interval', '2 d', /^Longest interval\s+It must be at most 1 d\./],
    ['First retry after', '1 min', /^First retry after\s+The first interval of 1 min is longer than the maximum of 30 s\./],
    ['Each interval longer by the factor', '0.5', /^Each interval longer by the factor\s+It must be at least 1\./],
    ['Deadline of the transaction', 'none', /^Deadline of the transaction\s+"standard" is the default policy of tcc transactions/],
  ])('is refused in the words and units of the field "%s"', async (label, value, refusal) => {
    const dialog = await open('Policies', 'New version', 'standard');
    await dialog.box.getByLabel(label).fill(value);
    await fillIn(dialog, webhook.url);
    await dialog.submit.click();
    expect(await dialog.box.getByRole('alert').innerText()).toMatch(refusal);
  });

  it('blames a webhook that hangs, and not the coordinator', async () => {
    await stage.post('/v1/escalation-rules', { name: 'silent', kind: 'mixed', severity: 'info', url: `${webhook.url}/hangs` });
    await openScreen(page, stage, 'settings');
    await page.getByRole('row', { name: 'silent' }).getByRole('button', { name: 'Test' }).click();
    await page.getByText('The webhook did not respond').waitFor();
  });

  it.each(['standard', 'patient', 'xa'])('cannot retire the default policy %s', async (name) => {
    const answer = await stage.post(`/v1/policies/${name}/retire`, { reason: 'tidying up' });
    expect(answer).toMatchObject({ status: 409, body: { code: 'policy_is_default' } });
    const row = page.getByRole('row', { name: new RegExp(`^${name} v`) });
    await row.waitFor();
    expect(await row.getByRole('button').allInnerTexts()).toEqual(['New version…']);
  });

  it('takes the deadline only from policies whose patterns need none', async () => {
    const withoutDeadline = async (name: string) =>
      (await stage.post(`/v1/policies/${name}/versions`, { reason: 'x', deadlineMs: null })).status;
    expect([await withoutDeadline('xa'), await withoutDeadline('patient'), await withoutDeadline('flash-sale')]).toEqual([422, 201, 201]);
  });

  it('reinstates a default policy that an earlier version has retired', async () => {
    const retire = "INSERT INTO policy_retirement (name, retired_by, reason, retired_at) VALUES ('standard', 'root', 'tidying up', 1)";
    await stage.restart(async () => void (await queryStored(stage.folder, retire)));
    const start = { pattern: 'tcc', policy: 'standard', branches: [{ contract: 'payment.hold' }] };
    expect((await stage.post('/v1/transactions', start)).body.code).toBe('policy_retired');
    await openScreen(page, stage, 'settings');
    const dialog = await open('Policies', 'New version', 'standard');
    await dialog.box.getByText('The policy is reinstated.').waitFor();
    await fillIn(dialog, webhook.url);
    await dialog.submit.click();
    await dialog.box.waitFor({ state: 'detached' });
    expect((await stage.post('/v1/transactions', start)).body).toMatchObject({ policy: { name: 'standard' } });
    expect(await queryStored(stage.folder, "SELECT name FROM policy_retirement WHERE name = 'standard'")).toEqual([]);
  });
});
