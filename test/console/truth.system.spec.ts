/** The console claims no more than it knows, and keeps secrets, behind a proxy that adds its own `Authorization` header. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { send } from '../e2e/support/coordinators.js';
import { until } from '../support/until.js';
import { windowFor } from './support/axe.js';
import { describeInBrowser, type Seat, START_WITHIN_MS, Stage } from './support/stage.js';

const basic = { authorization: 'Basic cHJveHk6c2VjcmV0' };
const LONG_ORIGIN = `https://${`${'a'.repeat(60)}.`.repeat(4)}example`;

describeInBrowser('The console behind a proxy', () => {
  let stage: Stage;
  let seat: Seat;
  let slackOrigin: string;
  const messages: { path?: string; text: string }[] = [];
  const slack = createServer((request, response) => {
    void json(request).then((body) => response.end('ok', () => messages.push({ path: request.url, ...(body as { text: string }) })));
  });
  beforeAll(async () => {
    await new Promise<void>((resolve) => slack.listen(0, '127.0.0.1', resolve));
    slackOrigin = `http://127.0.0.1:${(slack.address() as AddressInfo).port}`;
    stage = await Stage.start({ ASSENT_WEBHOOK_ORIGINS: `${slackOrigin},${LONG_ORIGIN}` });
    seat = await stage.signedIn(stage.keys.ada, { ...windowFor(1280), extraHTTPHeaders: basic });
  }, START_WITHIN_MS);
  afterAll(async () => {
    await stage.stop();
    await new Promise((resolve) => slack.close(resolve));
  });

  const open = (path: string) => seat.page.goto(`${stage.assent.url}/console${path}`);
  const read = async (path: string, key: string) => (await send(stage.assent.url, 'GET', path, undefined, { 'x-api-key': key })).body;
  const patch = (path: string, change: (body: Readonly<Record<string, unknown>>) => object) =>
    seat.page.route(`**${path}`, async (route) => route.fulfill({ json: change(await read(path, stage.keys.ada)) }));

  it('refuses a wrong bearer token beside the session, and a request from another site', async () => {
    const cookie = (await seat.context.cookies()).map(({ name, value }) => `${name}=${value}`).join('; ');
    const wrong = await send(stage.assent.url, 'GET', '/v1/me', undefined, { cookie, authorization: 'Bearer wrong' });
    expect(wrong.status).toBe(401);
    const forged = { ...basic, cookie, 'sec-fetch-site': 'same-site' };
    const paused = await stage.assent.post('/v1/participants/payment/pause', { reason: 'forged' }, forged);
    expect(paused.body.code).toBe('other_site');
  });

  it('names the exception of a failing step, and previews the retry of the same operation', async () => {
    const thrown = { name: 'TypeError', message: 'ledger is undefined' };
    stage.payment.on('payment.hold', 'confirm', () => ({ status: 500, body: { code: 'internal', thrown } }));
    const branches = [{ id: 'hold', contract: 'payment.hold', payload: {} }];
    await stage.post('/v1/policies', { name: 'twice', reason: 'tests', endAttempts: 2, initialIntervalMs: 50 });
    const begun = await stage.post('/v1/transactions', { gid: 'held', name: 'checkout', pattern: 'tcc', policy: 'twice', branches });
    expect(begun.body).toMatchObject({ gid: 'held' });
    await open('/flows');
    await seat.page.getByRole('link', { name: /^payment\.hold: TypeError: ledger is undefined/ }).click();
    await seat.page
      .getByRole('button', { name: /^Retry/ })
      .first()
      .click();
    const effect = await seat.page.getByRole('dialog').getByRole('row', { name: /^hold/ }).innerText();
    expect(effect).toMatch(/confirm parked\s+confirm is due/);
  });

  it('shows old evidence as unknown, a bucket as a limit, and what the age leaves out', async () => {
    const breaker = { state: 'half_open', lastProblem: { code: 'connect_failed', at: new Date(Date.now() - 660_000) } };
    await patch('/v1/participants', (body) => ({
      ...body,
      items: (body.items as object[]).map((one) => ({ ...one, breaker, waiting: [] })),
    }));
    const oldestUnfinished = { gid: 'asleep', createdAt: new Date(Date.now() + 3_600_000), participant: null };
    const lastMinute = { committed: 1, aborted: 0, decidedP99Ms: 25_000 };
    await patch('/v1/now', (body) => ({ ...body, problems: [], responses: [], oldestUnfinished, lastMinute }));
    await open('/');
    await seat.page.locator('a.line[href$="/participants/payment"]').getByText('unknown').waitFor();
    const figures = await seat.page.locator('.figures').innerText();
    expect(figures).toContain('≤ 30 s');
    expect(figures).toMatch(/Oldest unfinished\s+none\s+except planned waits/);
    await seat.page.unrouteAll({ behavior: 'wait' });
  });

  it('reports an outage behind a gateway in Now and in Slack', async () => {
    const rule = { name: 'down', kind: 'breaker_open', severity: 'critical', format: 'slack' };
    await stage.post('/v1/escalation-rules', { ...rule, url: `${slackOrigin}/T0/secret`, escalationUrl: `${slackOrigin}/T1/secret` });
    stage.payment.on('payment.charge', 'action', () => ({ status: 502 }));
    await stage.begin('order', 'patient');
    await open('/');
    await seat.page.getByText('payment does not respond').first().waitFor();
    await until('Slack has a message', async () => messages.length > 0);
    expect(messages[0]).toMatchObject({ path: '/T0/secret', text: expect.stringMatching(/^critical: down.*http_502/s) });
  });

  it("shows a viewer only the origin of Slack's webhook, even after the rule is gone", async () => {
    await stage.post('/v1/escalation-rules/down/test', {});
    const forAdmin = await read('/v1/escalation-rules', stage.keys.root);
    expect(forAdmin.items).toMatchObject([{ format: 'slack', url: `${slackOrigin}/T0/secret` }]);
    const pages = [await read('/v1/escalation-rules', stage.keys.eve)];
    await stage.post('/v1/escalation-rules/down/remove', { reason: 'replaced' });
    for (const path of ['/v1/escalation-rules/down/deliveries', '/v1/audit']) pages.push(await read(path, stage.keys.eve));
    for (const page of pages) expect(JSON.stringify(page)).toContain(slackOrigin);
    expect(JSON.stringify(pages)).not.toContain('secret');
  });
});
