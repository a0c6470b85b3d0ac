/** The rules that every dialog and every screen of the console keeps. No test here lets a change take effect. */
import type { Page, Request, Route } from 'playwright-core';
import { until } from '../support/until.js';
import { type Dialog, fillIn, forEachDialog, furnish, isChange, isDryRun, openScreen, pretendExpiredRecord } from './support/dialogs.js';
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';
import { startWebhook, type Webhook } from './support/webhook.js';

/** Each test opens some forty dialogs. */
const WALKS_WITHIN_MS = 400_000;

/** The dialogs that the walk must find, or it would pass by finding none. */
const SOME_DIALOGS = [
  'Change the policy',
  'Resolve',
  'Send a signal',
  'Wake',
  'Erase',
  'Repair',
  'Approve',
  'Acknowledge',
  'Delete expired',
];

describeInBrowser('Every part of the console', () => {
  let stage: Stage;
  let webhook: Webhook;
  let screens: readonly string[];
  let page: Page;
  beforeAll(async () => {
    webhook = await startWebhook();
    stage = await Stage.start({ ASSENT_WEBHOOK_ORIGINS: webhook.url });
    screens = await furnish(stage, webhook.url);
  }, START_WITHIN_MS);
  afterAll(async () => {
    await stage.stop();
    webhook.stop();
  });
  beforeEach(async () => {
    ({ page } = await stage.visit(stage.keys.root));
    await pretendExpiredRecord(page);
  });

  async function checkEveryDialog(check: (dialog: Dialog) => Promise<void>): Promise<void> {
    const names = (await forEachDialog(page, stage, screens, check)).join('\n');
    for (const name of SOME_DIALOGS) expect(names).toContain(name);
  }

  /** Keeps the matching requests from the coordinator, and returns the list to which it adds them. */
  async function hold(matches: (request: Request) => boolean): Promise<Route[]> {
    const held: Route[] = [];
    await page.route('**/v1/**', (route) => (matches(route.request()) ? void held.push(route) : route.fallback()));
    return held;
  }

  /** Presses the button as soon as the dialog shows the preview of its values. */
  async function confirm({ box, submit }: Dialog, isDone: () => boolean | Promise<boolean>): Promise<void> {
    await until(`the dialog accepts the press: ${await box.innerText()}`, async () => {
      if (await isDone()) return true;
      await submit.click({ force: true });
      return false;
    });
  }

  it(
    'chooses nothing for the user, accepts no comma in a number, and sends nothing before its preview',
    async () => {
      const [previews, changes] = [await hold(isDryRun), await hold(isChange)];
      await checkEveryDialog(async (dialog) => {
        const { name, box, submit } = dialog;
        // A dialog that changes an existing rule opens with its values, and an escalation rule starts enabled.
        const chosen = box.locator('select[required]:valid:not([name=enabled]):has(option + option), input:checked');
        if (!name.includes('Change pager')) expect([name, await chosen.count()]).toEqual([name, 0]);
        expect([name, await box.locator('input[type=number]').count()]).toEqual([name, 0]);
        const patterns = await box
          .locator('input[pattern]')
          .evaluateAll((fields: { pattern: string }[]) => fields.map(({ pattern }) => pattern));
        const lenient = patterns.filter((pattern) => ['2,5', '2,5 s'].some((text) => new RegExp(`^(?:${pattern})$`).test(text)));
        expect([name, lenient]).toEqual([name, []]);
        await fillIn(dialog, webhook.url);
        await confirm(dialog, () => previews.length + changes.length > 0);
        if (previews.length > 0) {
          await submit.click({ force: true });
          await box.getByText('Waiting for the preview').waitFor();
          expect([name, changes.length]).toEqual([name, 0]);
        }
        for (const route of [...previews.splice(0), ...changes.splice(0)]) await route.abort();
      });
    },
    WALKS_WITHIN_MS,
  );

  it(
    'sends one request at a time, with a reason, and repeats it with the same key after a lost response',
    async () => {
      const changes = await hold(isChange);
      await checkEveryDialog(async (dialog) => {
        const { name, box, submit } = dialog;
        await fillIn(dialog, webhook.url, 'the bank has called');
        await confirm(dialog, () => changes.length > 0);
        await submit.click({ force: true });
        await changes[0]!.abort();
        await box.getByText('No response').waitFor();
        expect([name, changes.length]).toEqual([name, 1]);
        await submit.click();
        await until('it is repeated', () => changes.length === 2);
        await changes[1]!.abort();
        const [first, second] = changes.splice(0).map((route) => route.request());
        expect([name, first!.postData()]).toEqual([name, expect.stringContaining('the bank has called')]);
        const key = first!.headers()['idempotency-key'];
        expect([name, second!.headers()['idempotency-key']]).toEqual([name, key]);
        if (/: (Add|New version|Repair|Compare)/.test(name)) expect([name, key]).toEqual([name, expect.any(String)]);
      });
    },
    WALKS_WITHIN_MS,
  );

  it(
    "shows a refusal within a window of 720 pixels, in the form's words",
    async () => {
      expect(page.viewportSize()?.height).toBe(720);
      await checkEveryDialog(async (dialog) => {
        const { name, box } = dialog;
        const alert = box.getByRole('alert');
        await fillIn(dialog, webhook.url, '  ');
        await confirm(dialog, () => alert.getByText('Give a reason').isVisible());
        // The coordinator refuses a control character.
        await box.locator('[name=reason]').fill('ring \u0007');
        await dialog.submit.click();
        await alert.getByText('invalid_request').waitFor();
        expect([name, await alert.innerText()]).toEqual([name, expect.stringMatching(/^Reason\s+It is invalid/)]);
        await box.evaluate((element: { scrollTop: number }) => void Object.assign(element, { scrollTop: 0 }));
        const [outer, inner] = [(await box.boundingBox())!, (await alert.boundingBox())!];
        expect([name, inner.y + inner.height <= Math.min(720, outer.y + outer.height)]).toEqual([name, true]);
      });
    },
    WALKS_WITHIN_MS,
  );

  it(
    'keeps nothing of a session for the next user',
    async () => {
      let isSignedOut = false;
      // The next user gets no data, so whatever the page shows is left from the first.
      await hold((request) => isSignedOut && !request.url().endsWith('/v1/me'));
      for (const path of screens) {
        isSignedOut = false;
        await openScreen(page, stage, path);
        await page.getByRole('button', { name: 'root admin' }).click();
        await page.getByRole('button', { name: 'Sign out' }).click();
        await page.getByLabel('API key').waitFor();
        isSignedOut = true;
        expect([path, await page.locator('#root > *').count(), await page.title()]).toEqual([path, 1, 'Sign in · Assent']);
        await page.getByLabel('API key').fill(stage.keys.root);
        await page.keyboard.press('Enter');
        await page.getByRole('button', { name: 'root admin' }).waitFor();
        expect([path, await page.locator('body').textContent()]).toEqual([
          path,
          expect.not.stringMatching(/order-\d|checkout|pager|bank|nap/),
        ]);
      }
    },
    WALKS_WITHIN_MS,
  );

  it('keeps the rows in their place when one is chosen, and the bar in sight', async () => {
    for (let number = 0; number < 20; number += 1) await stage.begin(`more-${number}`);
    await openScreen(page, stage, 'transactions?name=checkout');
    const row = page.locator('tbody tr').first();
    const before = await row.boundingBox();
    await row.getByRole('checkbox').check();
    expect(await row.boundingBox()).toEqual(before);
    for (const top of [0, 10_000]) {
      await page.evaluate(`scrollTo(0, ${top})`);
      const bar = (await page.getByRole('region', { name: 'Chosen transactions' }).boundingBox())!;
      expect([bar.y > 0, bar.y + bar.height <= 720]).toEqual([true, true]);
    }
  });
});
