/** How the coordinator serves the console: with strict headers, also behind a proxy that adds a path, or not at all. */
import { createServer, request, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';

describeInBrowser('The address of the console', () => {
  let stage: Stage;
  beforeAll(async () => {
    stage = await Stage.start();
  }, START_WITHIN_MS);
  afterAll(() => stage.stop());

  it('has a strict content security policy in every answer', async () => {
    for (const path of ['/console', '/console/', '/console/transactions/x', '/console/assets/icon.svg', '/console/assets/none.js']) {
      const { headers } = await fetch(stage.assent.url + path, { redirect: 'manual' });
      expect([path, headers.get('content-security-policy')]).toEqual([
        path,
        expect.stringContaining("default-src 'none'; script-src 'self'"),
      ]);
      expect(headers.get('referrer-policy')).toBe('same-origin');
    }
  });

  it('can begin with a path that a proxy adds', async () => {
    const gid = await stage.parked('order-1');
    const proxy = await startProxy('/assent', stage.assent.url);
    const { page, context } = await stage.seat();
    const address = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}/assent/`;
    await page.goto(address);
    await page.getByLabel('API key').fill(stage.keys.ada);
    await page.keyboard.press('Enter');
    await page.getByRole('link', { name: 'Transactions' }).click();
    await page.getByRole('link', { name: 'order-1' }).click();
    await page.getByRole('heading', { name: 'order-1' }).waitFor();
    expect(page.url()).toBe(`${address}console/transactions/${gid}`);
    await page.reload();
    await page.getByRole('heading', { name: 'order-1' }).waitFor();
    await page.getByRole('button', { name: 'Retry now' }).click();
    await page.getByText('The same by curl').click();
    await page.getByText(`${address}v1/transactions/${gid}/actions/retry`).waitFor();
    await context.close();
    proxy.closeAllConnections();
    proxy.close();
  });
});

describeInBrowser('A coordinator without the console', () => {
  it(
    'has no page below its address',
    async () => {
      const stage = await Stage.start({ ASSENT_CONSOLE: 'off' });
      for (const path of ['/', '/console', '/console/']) expect([path, (await fetch(stage.assent.url + path)).status]).toEqual([path, 404]);
      await stage.stop();
    },
    START_WITHIN_MS,
  );
});

/** Hands requests below `prefix` on to `target`, without the prefix. */
async function startProxy(prefix: string, target: string): Promise<Server> {
  const proxy = createServer((incoming, outgoing) => {
    const { method, headers, url = '' } = incoming;
    const sent = request(target + url.replace(prefix, ''), { method, headers }, (answer) => {
      outgoing.writeHead(answer.statusCode ?? 502, answer.headers);
      answer.pipe(outgoing);
    });
    sent.on('error', () => outgoing.destroy());
    incoming.pipe(sent);
  });
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
  return proxy;
}
