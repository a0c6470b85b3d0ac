/** Every screen of the console and every dialog: judged by axe, and without a complaint of the browser. */
import type { Page } from 'playwright-core';
import { itInMatrix } from '../support/databases.js';
import { expectAccessible, WIDTHS, windowFor } from './support/axe.js';
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';

describeInBrowser('The screens of the console', () => {
  let stage: Stage;
  let screens: readonly string[];
  beforeAll(async () => {
    stage = await Stage.start({ ASSENT_WEBHOOK_ORIGINS: 'http://127.0.0.1:9' });
    screens = await fill(stage);
  }, START_WITHIN_MS);
  afterAll(() => stage.stop());

  it('ask who the user is in an accessible form', async () => {
    const { page, context } = await stage.seat(windowFor(390));
    await page.goto(stage.assent.url);
    await page.getByRole('heading', { name: 'Sign in' }).waitFor();
    await expectAccessible(page, 'sign-in');
    await context.close();
  });

  const open = async (page: Page, path: string) => {
    await page.goto(`${stage.assent.url}/console/${path}`);
    await page.locator('main .panel').first().waitFor();
    await page.locator('.skeleton').first().waitFor({ state: 'detached' });
  };

  const expectAllAccessible = async (width: number) => {
    const { page, context } = await stage.signedIn(stage.keys.root, windowFor(width));
    for (const path of screens) {
      await open(page, path);
      await expectAccessible(page, path);
      // Dialogs look the same in both larger windows.
      for (const button of width === 1280 ? [] : await dialogButtons(page)) {
        await page.getByRole('button', { name: button }).first().click();
        await page.locator('dialog[open]').waitFor();
        await expectAccessible(page, `${path}: ${button}`, 'dialog[open]');
        await page.keyboard.press('Escape');
        await page.locator('dialog[open]').waitFor({ state: 'detached' });
      }
    }
    await context.close();
  };

  // Every run checks the narrowest window, where most can go wrong.
  for (const width of WIDTHS) {
    const itThere = width === 390 ? it : itInMatrix;
    itThere(`have no accessibility problem that axe finds, and do not scroll sideways, at ${width} pixels`, () =>
      expectAllAccessible(width),
    );
  }

  it('cause no error in the browser, no violation of their policy, and no request to another origin', async () => {
    const { page, context, complaints } = await stage.signedIn(stage.keys.root);
    for (const path of screens) {
      await open(page, path);
      expect([path, complaints]).toEqual([path, []]);
    }
    await context.close();
  });
});

/** The names of the buttons that open a dialog, each once. */
async function dialogButtons(page: Page): Promise<readonly string[]> {
  const buttons = page.getByRole('button', { name: /…/ }).and(page.locator('main :not([aria-disabled])'));
  // Some also say whether the action can be undone.
  return [...new Set((await buttons.allInnerTexts()).map((text) => text.slice(0, text.indexOf('…') + 1)))];
}

/** Gives each screen something to show, and returns the paths of all screens. */
async function fill(stage: Stage): Promise<readonly string[]> {
  const rule = { name: 'pager', kind: 'parked', severity: 'critical', url: 'http://127.0.0.1:9/alerts' };
  expect((await stage.post('/v1/escalation-rules', rule)).status).toBe(200);
  expect((await stage.post('/v1/keys', { principal: 'linus', role: 'viewer' })).status).toBe(201);
  const gid = await stage.parkedRefund('order-1');
  expect((await stage.post('/v1/approval-rules', { action: 'pause', role: 'operator' })).status).toBe(200);
  const request = await stage.post(`/v1/transactions/${gid}/actions/pause`, { reason: 'the bank calls' }, stage.keys.ada);
  expect(request.status).toBe(202);
  const job = { action: 'edit-payload', parameters: { branch: 'unknown', payload: {} }, query: { attention: 'parked' }, reason: 'a test' };
  expect((await stage.post('/v1/jobs', job)).status).toBe(201);
  expect((await stage.post('/v1/participants/payment/pause', { reason: 'maintenance' })).status).toBe(200);
  return ['', 'flows', 'transactions?attention=any', `transactions/${gid}`, 'participants/payment', 'activity', 'settings?policy=brief'];
}
