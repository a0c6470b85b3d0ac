/** Finds and opens every dialog of the console, so that a rule is also checked for a dialog that is added later. */
import type { Locator, Page, Request } from 'playwright-core';
import { send } from '../../e2e/support/coordinators.js';
import { serveStages, stagedSaga } from '../../e2e/support/staged-saga.js';
import { until } from '../../support/until.js';
import type { Stage } from './stage.js';

export interface Dialog {
  /** The path of the screen and the title of the dialog, for the message of a failure. */
  readonly name: string;
  readonly box: Locator;
  readonly submit: Locator;
}

export async function read(stage: Stage, path: string) {
  return (await send(stage.assent.url, 'GET', path, undefined, { 'x-api-key': stage.keys.root })).body;
}

/** Gives every screen something to show and to change, and returns their paths. `ASSENT_WEBHOOK_ORIGINS` must allow `webhook`. */
export async function furnish(stage: Stage, webhook: string): Promise<readonly string[]> {
  const create = async (path: string, body: object, key?: string) => expect((await stage.post(path, body, key)).status).toBeLessThan(300);
  const lost = await lostByParticipant(stage);
  await create('/v1/escalation-rules', { name: 'pager', kind: 'parked', severity: 'critical', url: webhook });
  await create('/v1/keys', { principal: 'linus', role: 'viewer' });
  await create('/v1/approval-rules', { action: 'pause', role: 'operator' });
  const [parked, refund] = [await stage.parked('order-1'), await stage.parkedRefund('order-2')];
  await create(`/v1/transactions/${parked}/actions/pause`, { reason: 'the bank calls' }, stage.keys.ada);
  await create('/v1/jobs', {
    action: 'resolve',
    parameters: { branch: 'unknown', op: 'action', outcome: 'failed' },
    query: { gids: [parked] },
    reason: 'a test',
  });
  serveStages(stage.payment);
  const waits = { nap: { sleepMs: 86_400_000 }, rest: { sleepMs: 86_400_000 }, approval: { signal: 'approved' } };
  await create('/v1/transactions', stagedSaga('trip', waits));
  await until('the saga waits', async () => JSON.stringify(await stage.shown('trip')).includes('"name":"approved"'));
  await until('an alert is open', async () => JSON.stringify(await read(stage, `/v1/alerts?gid=${parked}`)).includes(parked));
  const transactions = [parked, refund, lost, 'trip'].map((gid) => `transactions/${gid}`);
  return ['', 'flows', 'transactions?attention=any', ...transactions, 'participants/payment', 'activity', 'settings'];
}

/** A committed transaction with a finding. */
async function lostByParticipant(stage: Stage): Promise<string> {
  const records = {
    digest: { slices: [], completeSinceMs: 0 },
    list: { branches: [], next: null },
    check: { states: [null] },
    invariants: { violations: [], declared: [], sharedTotals: [] },
  };
  for (const [op, body] of Object.entries(records)) stage.payment.on('payment.reconcile', op, () => ({ status: 200, body }));
  const gid = await stage.begin('order-0');
  await until('it is committed', async () => (await stage.shown(gid)).status === 'committed');
  const { body } = await stage.post('/v1/reconciliations', { to: new Date(Date.now() + 60_000).toISOString() });
  await until('it is compared', async () => (await read(stage, `/v1/reconciliations/${String(body.id)}`)).state === 'finished');
  return gid;
}

/** Nothing expires within a test, so this reports an expired record, for which *Delete now* is offered. */
export async function pretendExpiredRecord(page: Page): Promise<void> {
  await page.route('**/v1/retention', async (route) => {
    const body = (await (await route.fetch()).json()) as { readonly wouldPurge: object };
    await route.fulfill({ json: { ...body, wouldPurge: { ...body.wouldPurge, deleted: 1 } } });
  });
}

/** Loads a screen, and waits until its panels have their data. */
export async function openScreen(page: Page, stage: Stage, path: string): Promise<void> {
  await page.goto(`${stage.assent.url}/console/${path}`);
  await page.locator('main .panel').first().waitFor();
  await page.locator('.skeleton').first().waitFor({ state: 'detached' });
}

export function dialogIn(page: Page, name = ''): Dialog {
  const box = page.locator('dialog[open]');
  return { name, box, submit: box.locator('button[type=submit]') };
}

/** Opens each dialog of these screens for `check`, and returns their names. Of equal buttons in the rows of a panel, it takes the first. */
export async function forEachDialog(page: Page, stage: Stage, screens: readonly string[], check: (dialog: Dialog) => Promise<void>) {
  const names: string[] = [];
  for (const path of screens) {
    await openScreen(page, stage, path);
    if (path.startsWith('transactions?')) await page.locator('tbody input[type=checkbox]').first().check();
    const seen = new Set<string>();
    const buttons = page.locator('main button:not([aria-disabled]):visible', { hasText: '…' });
    for (const button of await buttons.elementHandles()) {
      const place = await button.$eval(
        'xpath=ancestor::*[contains(@class, "panel") or self::main][1]',
        ({ firstChild }) => firstChild?.textContent,
      );
      const identity = `${place} ${await button.innerText()}`;
      if (seen.has(identity)) continue;
      seen.add(identity);
      await button.click();
      const { box } = dialogIn(page);
      names.push(`${path}: ${await box.getByRole('heading').innerText()}`);
      await check(dialogIn(page, names.at(-1)));
      await box.getByRole('button', { name: /^(Cancel|Close)$/ }).click();
      await box.waitFor({ state: 'detached' });
    }
  }
  return names;
}

/** Gives each required field a valid value. */
export async function fillIn({ box }: Dialog, webhook: string, reason = 'a test'): Promise<void> {
  const missing = box.locator(':is(input, select, textarea):invalid:not([name=reason])').first();
  while ((await missing.count()) > 0) {
    const type = await missing.evaluate((field: { readonly type: string }) => field.type);
    if (type === 'select-one') await missing.selectOption({ index: 1 });
    else if (type === 'radio' || type === 'checkbox')
      await box
        .locator(`[name=${await missing.getAttribute('name')}]`)
        .first()
        .check();
    else await missing.fill({ url: webhook, textarea: '{}' }[type] ?? 'night');
  }
  await box.locator('[name=reason]').fill(reason);
}

export const isDryRun = (request: Request) => request.postData()?.includes('"dryRun":true') === true;
export const isChange = (request: Request) => request.method() === 'POST' && !isDryRun(request);
