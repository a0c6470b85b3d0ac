/** Who may use the session of a browser, and for how long. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';

/** Sends a request that needs no permission of the browser, as any site can. */
const PAUSE = (url: string) =>
  `fetch('${url}/v1/participants/payment/pause', { method: 'POST', mode: 'no-cors', credentials: 'include', body: '{"reason":"x"}' }).then(() => 'sent')`;

describeInBrowser('A session of the console', () => {
  let stage: Stage;
  beforeAll(async () => {
    stage = await Stage.start();
  }, START_WITHIN_MS);
  afterAll(() => stage.stop());

  it('begins with a key that an admin has created, and ends when the admin revokes it', async () => {
    const admin = await stage.signedIn(stage.keys.root);
    await admin.page.getByRole('link', { name: 'Settings' }).click();
    const keys = admin.page.locator('.panel', { has: admin.page.getByRole('heading', { name: 'API keys' }) });
    await keys.getByRole('button', { name: 'Add…' }).click();
    await admin.page.getByLabel('Principal').fill('temp');
    await admin.page.getByLabel('Role').selectOption('operator');
    await admin.page.getByRole('button', { name: 'Add', exact: true }).click();
    const key = await admin.page.getByLabel('Key of temp').inputValue();
    await admin.page.getByRole('button', { name: 'Close' }).click();

    const { page, context } = await stage.signedIn(key);
    await keys.getByRole('row', { name: 'temp' }).getByRole('button', { name: 'Revoke…' }).click();
    await admin.page.getByLabel('Reason').fill('has left');
    await admin.page.getByRole('button', { name: 'Revoke', exact: true }).click();
    await page.getByRole('heading', { name: 'Sign in' }).waitFor();
    // The page stays below.
    await page.getByText('Needs attention', { exact: true }).waitFor();
    expect(admin.complaints).toEqual([]);
    await admin.context.close();
    await context.close();
  });

  it('is asked for until there is one, and the browser has to keep it', async () => {
    const { page, context } = await stage.seat();
    await page.route('**/console/session', (route) => route.fulfill({ status: 204 }), { times: 1 });
    await page.goto(stage.assent.url);
    await page.getByLabel('API key').waitFor();
    await page.keyboard.press('Escape');
    await page.keyboard.press('Escape');
    await page.getByLabel('API key').fill(stage.keys.eve);
    await page.keyboard.press('Enter');
    await page.getByText('The browser did not keep the session').waitFor();
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: 'Needs attention' }).waitFor();
    await context.close();
  });

  it('is of no use to other sites', async () => {
    const { page, context } = await stage.signedIn(stage.keys.ada);
    expect(await statusFromElsewhere(page, stage.assent.url)).toBe(403);
    await context.close();
  });
});

describeInBrowser('A coordinator without access control', () => {
  it(
    'refuses requests of other sites',
    async () => {
      const stage = await Stage.start({ ASSENT_AUTH: 'off', ASSENT_API_KEYS: '' });
      const { page } = await stage.seat();
      expect(await statusFromElsewhere(page, stage.assent.url)).toBe(403);
      await stage.stop();
    },
    START_WITHIN_MS,
  );
});

/** The status of a request that a page of another origin sends to the coordinator. */
async function statusFromElsewhere(page: Awaited<ReturnType<Stage['seat']>>['page'], url: string): Promise<number> {
  const site = createServer(
    (_request, response) => void response.setHeader('content-type', 'text/html').end('<title>Another site</title>'),
  );
  await new Promise<void>((resolve) => site.listen(0, '127.0.0.1', resolve));
  await page.goto(`http://127.0.0.1:${(site.address() as AddressInfo).port}`);
  const answer = page.waitForResponse((response) => response.url().endsWith('/pause'));
  await page.evaluate(PAUSE(url));
  const status = (await answer).status();
  site.closeAllConnections();
  site.close();
  return status;
}
