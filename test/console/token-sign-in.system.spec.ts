/** The console behind a single sign-on proxy, which adds the user's token to every request. */
import { writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { exportSPKI, generateKeyPair, SignJWT } from 'jose';
import type { Page } from 'playwright-core';
import { testFolder } from '../e2e/support/coordinators.js';
import { dialogIn } from './support/dialogs.js';
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';
import { startWebhook } from './support/webhook.js';

const ISSUER = 'https://login.example';

describeInBrowser('A user with a token', () => {
  const folder = testFolder();
  let issuer: Awaited<ReturnType<typeof generateKeyPair>>;
  let stage: Stage;
  let page: Page;
  let gid: string;
  /** What the proxy adds. With `null`, its own session has ended, and it redirects to its login page. */
  let token: string | null;
  const proxy = createServer((incoming, outgoing) => {
    if (token === null) return void outgoing.writeHead(302, { location: '/login' }).end();
    const headers = { ...incoming.headers, authorization: `Bearer ${token}` };
    const sent = request(stage.assent.url + incoming.url, { method: incoming.method, headers }, (answer) => {
      answer.pipe(outgoing.writeHead(answer.statusCode ?? 502, answer.headers));
    });
    incoming.pipe(sent.on('error', () => outgoing.destroy()));
  });
  const proxyUrl = () => `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const tokenOf = (sub: string, role: string, expiry = '1h') =>
    new SignJWT({ sub, iss: ISSUER, aud: 'assent', assent_role: role })
      .setProtectedHeader({ alg: 'ES256' })
      .setExpirationTime(expiry)
      .sign(issuer.privateKey);

  beforeAll(async () => {
    issuer = await generateKeyPair('ES256', { extractable: true });
    const file = join(folder.path, 'issuer.pem');
    writeFileSync(file, await exportSPKI(issuer.publicKey));
    stage = await Stage.start({
      ASSENT_JWT_ISSUER: ISSUER,
      ASSENT_JWT_AUDIENCE: 'assent',
      ASSENT_JWT_ALGORITHM: 'ES256',
      ASSENT_JWT_PUBLIC_KEY_FILE: file,
    });
    await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
    gid = await stage.parked('order-1');
    ({ page } = await stage.seat());
  }, START_WITHIN_MS);
  afterAll(async () => {
    await stage.stop();
    proxy.close().closeAllConnections();
    folder.remove();
  });
  beforeEach(async () => {
    token = await tokenOf('grace', 'operator');
    await page.goto(`${proxyUrl()}/console/transactions/${gid}`);
    await page.getByRole('button', { name: 'Show values…' }).click();
    const { box, submit } = dialogIn(page);
    await box.getByLabel('Reason').fill('a complaint');
    await submit.click();
    await box.getByText('"amount": 1').waitFor();
  });

  it('needs no key, acts in her own name, and is offered no sign-out that the proxy would undo', async () => {
    expect((await stage.shown(gid)).audit).toContainEqual(expect.objectContaining({ principal: 'jwt:grace', reason: 'a complaint' }));
    await page.keyboard.press('Escape');
    await page.getByRole('button', { name: 'jwt:grace operator' }).click();
    await page.getByText('List of shortcuts').waitFor();
    expect(await page.getByRole('button', { name: 'Sign out' }).count()).toBe(0);
  });

  it('loses the data when the token expires, and learns that a key does not help', async () => {
    token = await tokenOf('grace', 'operator', '-1h');
    await page.getByText('If a proxy signs you in, reload the page.').waitFor();
    expect(await page.locator('body').textContent()).not.toMatch(/amount|order-1/);
    await page.getByLabel('API key').fill(token);
    await page.keyboard.press('Enter');
    await page.getByText('A token must be added by a proxy.').waitFor();
    await page.getByLabel('API key').fill(stage.keys.ada);
    await page.keyboard.press('Enter');
    await page.getByText('A proxy replaces your key with its own token').waitFor();
  });

  it("loses the data when the proxy's session ends", async () => {
    token = null;
    await page.getByText('A proxy asks you to sign in again').waitFor();
    expect(await page.locator('body').textContent()).not.toMatch(/amount|order-1/);
  });

  it('leaves no payloads to the next user of the proxy', async () => {
    token = await tokenOf('linus', 'viewer');
    await page.getByRole('button', { name: 'jwt:linus viewer' }).waitFor();
    await dialogIn(page).box.waitFor({ state: 'detached' });
  });

  it('cannot be made to act by a page of another origin', async () => {
    const site = await startWebhook();
    await page.goto(site.url);
    site.stop();
    const url = `${proxyUrl()}/v1/participants/payment/pause`;
    for (const body of ['text', 'new Blob([text])']) {
      const answer = page.waitForResponse(url);
      await page.evaluate(
        `((text) => fetch('${url}', { method: 'POST', mode: 'no-cors', body: ${body} }).catch(() => null))('{"reason":"x"}')`,
      );
      expect((await answer).status()).toBe(415);
    }
  });
});
