/** What an operator does with one transaction. Things are found by role and name, so the tests check the accessibility tree as well. */
import type { Locator, Page, Route } from 'playwright-core';
import { send } from '../e2e/support/coordinators.js';
import { until } from '../support/until.js';
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';

const ADDRESS = (stage: Stage, gid: string) => `${stage.assent.url}/console/transactions/${gid}`;

describeInBrowser('A transaction in the console', () => {
  let stage: Stage;
  beforeAll(async () => {
    stage = await Stage.start();
  }, START_WITHIN_MS);
  afterAll(() => stage.stop());

  it.each([390, 320])('shows its cause above its actions, and the whole menu, on a phone of %i pixels', async (width) => {
    const gid = await stage.parked(`phone-${width}`);
    const { page, context } = await stage.signedIn(stage.keys.ada, { viewport: { width, height: 800 } });
    // The menu is longest with the playground, which appears if a participant has this name.
    await page.route('**/v1/participants', (route) => route.fulfill({ json: { items: [{ name: 'playground' }] } }));
    await page.goto(ADDRESS(stage, gid));
    const boxOf = async (part: Locator) => (await part.boundingBox())!;
    const state = await boxOf(page.getByRole('region', { name: 'State' }));
    expect(state.y).toBeLessThan((await boxOf(page.getByRole('heading', { name: 'Actions' }))).y);
    const last = await boxOf(page.getByRole('link', { name: 'Playground' }));
    expect(last.x + last.width).toBeLessThanOrEqual(width);
    expect(last.y + last.height).toBeLessThanOrEqual(800);
    await context.close();
  });

  it('is resolved by keyboard alone, and once although the first answer was lost', async () => {
    const gid = await stage.parkedRefund('order-1');
    const { page, complaints } = await stage.visit(stage.keys.ada);
    let isLost = false;
    await page.route('**/actions/resolve', async (route) => {
      if (isLost || isDryRun(route)) return route.continue();
      isLost = true;
      await route.fetch();
      return route.abort();
    });
    const { keyboard } = page;
    await keyboard.press('/');
    await keyboard.type('order-1');
    await keyboard.press('Enter');
    await page.getByRole('heading', { name: 'order-1' }).waitFor();
    await tabTo(page, page.getByRole('button', { name: 'Resolve a parked operation' }));
    await keyboard.press('Enter');
    await tabTo(page, page.getByRole('radio', { name: 'It succeeded' }));
    await keyboard.press('Space');
    await tabTo(page, page.getByRole('checkbox', { name: 'even if the participant is unreachable' }));
    await keyboard.press('Space');
    await tabTo(page, page.getByLabel('Reason'));
    await keyboard.type('paid back by hand');
    await tabTo(page, page.getByRole('button', { name: 'Resolve charge' }));
    await page.getByRole('button', { name: 'Resolve charge', disabled: false }).waitFor();
    await keyboard.press('Enter');
    await page.getByRole('dialog').getByText('No response').waitFor();
    await keyboard.press('Enter');
    await page.getByText('All branches agree').waitFor();
    // The button that had the focus is gone.
    await page.locator('main:focus').waitFor();
    const entry = { principal: 'ada', action: 'resolve', reason: 'paid back by hand' };
    expect(await stage.shown(gid)).toMatchObject({ status: 'aborted', audit: [entry] });
    expect(complaints.filter((complaint) => !complaint.includes('ERR_FAILED'))).toEqual([]);
  });

  it('shows what has moved when another operator was quicker', async () => {
    const gid = await stage.parked('order-3');
    const { page } = await stage.visit(stage.keys.ada, `transactions/${gid}`);
    await page.getByRole('button', { name: 'Retry now' }).click();
    await page.getByLabel('Reason').fill('the bank is back');
    expect((await stage.post(`/v1/transactions/${gid}/actions/pause`, { reason: 'under review' }, stage.keys.bob)).status).toBe(200);
    await page.getByRole('button', { name: 'Retry charge' }).click();
    await page.getByText('Calls: sent when due, now held back.').waitFor();
    expect((await stage.shown(gid)).audit).toMatchObject([{ action: 'pause' }, { action: 'retry', detail: { outcome: 'refused' } }]);
  });

  it('is settled when its data was corrected by hand, and then needs no attention', async () => {
    const gid = await stage.parkedRefund('order-2');
    const kept = { branch: 'charge', op: 'compensate', outcome: 'failed', force: true, reason: 'the customer keeps the money' };
    expect((await stage.post(`/v1/transactions/${gid}/actions/resolve`, kept)).status).toBe(200);
    const { page } = await stage.visit(stage.keys.ada, `transactions/${gid}`);
    await page.getByText('charge did not end as decided').waitFor();
    await page.getByRole('button', { name: 'Settle a mixed transaction' }).click();
    await page.getByLabel('Reason').fill('booked as a loss');
    await page.getByRole('dialog').getByRole('button', { name: 'Settle a mixed transaction' }).click();
    await page.getByText('With different outcomes, settled by an operator').waitFor();
    await page.goto(`${stage.assent.url}/console/transactions?attention=mixed`);
    await page.getByText('Nothing matches.').waitFor();
  });

  it('tells a viewer why an action is not allowed, and the coordinator refuses it', async () => {
    const gid = await stage.parked('order-4');
    const { page, context } = await stage.signedIn(`x-api-key: ${stage.keys.eve}`);
    await page.goto(ADDRESS(stage, gid));
    await page.getByText('Needs the role operator or admin; you are viewer.').first().waitFor();
    const { status } = await send(
      stage.assent.url,
      'POST',
      `/v1/transactions/${gid}/actions/retry`,
      { reason: 'x' },
      { 'x-api-key': stage.keys.eve },
    );
    expect(status).toBe(403);
    await context.close();
  });

  it('shows payloads to an operator who gives a reason, and not to a viewer', async () => {
    const gid = await stage.parked('order-6');
    const { page, complaints } = await stage.visit(stage.keys.ada, `transactions/${gid}`);
    await page.getByRole('button', { name: 'Show values…' }).click();
    await page.getByLabel('Reason').fill('the customer asks\nwhat was charged');
    await page.getByRole('button', { name: 'Show', exact: true }).click();
    await page.getByRole('dialog').getByText('"amount": 1').waitFor();
    await page.keyboard.press('Enter');
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    expect((await stage.shown(gid)).audit).toMatchObject([{ action: 'read-payload', reason: 'the customer asks what was charged' }]);
    expect(complaints).toEqual([]);

    const viewer = await stage.visit(stage.keys.eve, `transactions/${gid}`);
    await viewer.page.getByText('Needs the role operator; you are viewer.').waitFor();
    await viewer.page.getByRole('button', { name: 'Show values…' }).click({ force: true });
    expect(await viewer.page.getByRole('dialog').count()).toBe(0);
  });

  it('can be changed in another way after a refusal, in the same dialog', async () => {
    const gid = await stage.parked('order-7');
    expect((await stage.post('/v1/policies', { name: 'old', reason: 'tests' })).status).toBe(201);
    const { page } = await stage.visit(stage.keys.ada, `transactions/${gid}`);
    await page.getByRole('button', { name: 'Change the policy' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByLabel('Policy').selectOption('old v1');
    await dialog.getByLabel('Reason').fill('more time');
    expect((await stage.post('/v1/policies/old/retire', { reason: 'tests' })).status).toBe(200);
    await dialog.getByRole('button', { name: 'Change' }).click();
    await dialog.getByText('policy_retired').waitFor();
    await dialog.getByLabel('Policy').selectOption('patient v1');
    await dialog.getByRole('button', { name: 'Change' }).click();
    await page.getByText('saga, patient v1').waitFor();
  });

  it('shows a step after the pivot as delivered, not as undone', async () => {
    const branches = [
      { id: 'charge', contract: 'payment.charge', payload: { amount: 1 }, pivot: true },
      { id: 'receipt', contract: 'payment.receipt', payload: {} },
    ];
    const { body } = await stage.post('/v1/transactions', { pattern: 'saga', branches, wait: 'final' });
    const { page } = await stage.visit(stage.keys.ada, `transactions/${String(body.gid)}`);
    await page.getByText('deliver', { exact: true }).waitFor();
  });

  it('shows the steps that the function of a saga has named, and until when the saga is asleep', async () => {
    stage.payment.on('payment.charge', 'action', () => ({ status: 204 }));
    stage.payment.on('payment.checkout', 'next', ({ body }) => {
      const isCharged = body.includes('"charge"');
      const named = isCharged ? { nap: { sleepMs: 600_000 } } : { charge: { contract: 'payment.charge', payload: { amount: 1 } } };
      return { status: 202, body: { steps: named } };
    });
    const code = { contract: 'payment.checkout', payload: {} };
    const { body } = await stage.post('/v1/transactions', { pattern: 'saga', policy: 'brief', code });
    const { page, context, complaints } = await stage.signedIn(stage.keys.ada);
    await page.goto(ADDRESS(stage, String(body.gid)));
    await page.getByText('Asleep in nap until').waitFor();
    await page.getByRole('listitem').getByText('asleep', { exact: true }).first().waitFor();
    await page.getByRole('listitem').getByText('charge', { exact: true }).first().waitFor();
    await page.getByText('payment.checkout requested payment.charge').waitFor();
    const [lane] = await page.locator('.lane').all();
    expect([await lane?.innerText(), await lane?.locator('.call').count()]).toEqual([
      expect.stringMatching(/^function\s+payment\.checkout\s+asleep$/),
      1,
    ]);
    expect(complaints).toEqual([]);
    await context.close();
  });

  it('offers to copy the gid only where the browser has a clipboard', async () => {
    const gid = await stage.begin('order-8');
    const { page, context } = await stage.signedIn(stage.keys.eve);
    await page.goto(ADDRESS(stage, gid));
    await page.getByRole('button', { name: 'Copy the gid' }).waitFor();
    // As on plain HTTP.
    await page.addInitScript("Object.defineProperty(navigator, 'clipboard', { value: undefined })");
    await page.reload();
    await page.getByRole('heading', { name: 'order-8' }).waitFor();
    expect(await page.getByRole('button', { name: 'Copy the gid' }).count()).toBe(0);
    await context.close();
  });

  it('draws 200 branches and 1,000 failed calls, and still reacts', async () => {
    const gid = await stage.parked('order-5');
    const { page, complaints } = await stage.visit(stage.keys.ada);
    await enlarge(page, gid);
    await page.goto(ADDRESS(stage, gid));
    await until('all calls are drawn', async () => (await page.locator('.lane .call').count()) === 1_000);
    await page.getByRole('button', { name: 'Show all 200 steps' }).click();
    await page.getByRole('listitem').filter({ hasText: 'branch-199' }).first().waitFor();
    expect(complaints).toEqual([]);
    await page.unrouteAll({ behavior: 'wait' });
  });
});

/** Presses the tabulator key until the focus is there. */
async function tabTo(page: Page, target: Locator): Promise<void> {
  await target.waitFor();
  for (let presses = 0; presses < MAX_TABS; presses += 1) {
    await page.keyboard.press('Tab');
    if (await target.evaluate((element) => element.matches(':focus'))) return;
  }
  throw new Error(`The tabulator key does not lead to ${String(target)}`);
}

const MAX_TABS = 60;

function isDryRun(route: Route): boolean {
  return (route.request().postDataJSON() as { readonly dryRun?: boolean }).dryRun === true;
}

interface Told {
  readonly branches: readonly object[];
  readonly entries: readonly { readonly kind: string }[];
}

/** Answers as if the transaction had 200 branches with five failed calls each. */
async function enlarge(page: Page, gid: string): Promise<void> {
  const names = Array.from({ length: 200 }, (_, index) => `branch-${index}`);
  const answer = (path: string, change: (body: Told) => object) =>
    page.route(`**/v1/transactions/${gid}${path}`, async (route) => {
      const response = await route.fetch();
      const body = (await response.json()) as Told;
      await route.fulfill({ response, json: { ...body, ...change(body) } });
    });
  await answer('', ({ branches: [branch] }) => ({ branches: names.map((id) => ({ ...branch, id, contract: `payment.${id}` })) }));
  await answer('/timeline', ({ entries }) => {
    const call = entries.find(({ kind }) => kind === 'call');
    const calls = names.flatMap((branch, place) =>
      [1, 2, 3, 4, 5].map((attempt) => ({ ...call, branch, attempt, at: new Date(Date.now() + attempt * 5_000 + place).toISOString() })),
    );
    return { entries: [entries[0], ...calls] };
  });
}
