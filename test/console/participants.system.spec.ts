/** What an operator sees of a participant, and does about one that has lost its records. */
import { header } from '@assent/protocol';
import { send } from '../e2e/support/coordinators.js';
import { until } from '../support/until.js';
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';

describeInBrowser('The screen Participants', () => {
  let stage: Stage;
  beforeAll(async () => {
    stage = await Stage.start();
    const records = {
      digest: { slices: [], completeSinceMs: 0 },
      list: { branches: [], next: null },
      check: { states: [null] },
      invariants: { violations: [], declared: [], sharedTotals: [] },
    };
    for (const [op, body] of Object.entries(records)) stage.payment.on('payment.reconcile', op, () => ({ status: 200, body }));
    const letters = { participant: 'payment', failed: 2, held: 14, oldestAtMs: Date.now() - 3 * 3_600_000 };
    stage.payment.on('payment.reconcile', 'dead-letters', () => ({ status: 200, body: letters }));
  }, START_WITHIN_MS);
  afterAll(() => stage.stop());

  const get = async (path: string) => (await send(stage.assent.url, 'GET', path, undefined, { 'x-api-key': stage.keys.root })).body;

  async function committed(key: string): Promise<string> {
    const gid = await stage.begin(key);
    await until('it is committed', async () => (await stage.shown(gid)).status === 'committed');
    return gid;
  }

  async function compare(from?: string): Promise<void> {
    const { body } = await stage.post('/v1/reconciliations', { from, to: new Date(Date.now() + 60_000).toISOString() });
    await until('it has finished', async () => (await get(`/v1/reconciliations/${String(body.id)}`)).state === 'finished');
  }

  it('shows the dead letters that Now reports, with their age and the command', async () => {
    const { page, complaints } = await stage.visit(stage.keys.eve);
    const untilShown = async () => {
      await page.getByText(/2 failed, 14 held since .*, for 3 h/).waitFor();
      await page.getByText(`assent dead-letters list --service ${stage.payment.url}`).waitFor();
    };
    await untilShown();
    await page.getByRole('link', { name: 'Dead letters of payment' }).click();
    await page.getByText('Circuit breaker', { exact: true }).waitFor();
    await untilShown();
    expect(complaints).toEqual([]);
  });

  it('repairs the findings of the latest reconciliation, and accepts all that are left', async () => {
    const { createdAt } = await get(`/v1/transactions/${await committed('order-1')}`);
    await compare();
    const gid = await committed('order-2');
    await compare(new Date(Date.parse(String(createdAt)) + 1).toISOString());
    const { page, complaints } = await stage.visit(stage.keys.ada, `transactions/${gid}`);
    await page.getByRole('region', { name: 'Open findings' }).getByText('charge: Committed, but missing').waitFor();
    expect(await page.locator('main').innerText()).not.toMatch(/All branches agree|Nothing remains to be done/);
    await page.getByRole('link', { name: 'Repair or accept it at payment' }).click();
    await page.getByText('Committed, but missing: 2').waitFor();
    const dialog = page.getByRole('dialog');

    await page.getByRole('button', { name: 'Repair…' }).click();
    await dialog.getByText('1 differ').waitFor();
    await dialog.getByLabel('Reason').fill('restored from a backup');
    await dialog.getByRole('button', { name: 'Repair' }).click();
    await dialog.getByText('The repair has started.').waitFor();
    await dialog.getByRole('button', { name: 'Close' }).click();
    await page.getByText('Committed, but missing: 1').waitFor();
    expect(stage.payment.heard(gid)).toContain('payment.charge repeat-action');

    await page.getByRole('button', { name: 'Accept all…' }).click();
    await dialog.getByLabel('Reason').fill('booked by hand');
    await dialog.getByRole('button', { name: 'Accept all' }).click();
    await dialog.getByText('Accepted findings: 1.').waitFor();
    await page.getByText('1 accepted').waitFor();
    expect(await page.getByText('Committed, but missing: 1').count()).toBe(0);
    await page.goto(`${stage.assent.url}/console/transactions/${gid}`);
    await page.getByText('All branches agree').waitFor();
    expect(complaints).toEqual([]);
  });

  it('says that a comparison was incomplete, and which invariants are violated', async () => {
    const { page } = await stage.visit(stage.keys.eve);
    const violations = [{ invariant: 'accounts equal the ledger', name: 'ada', difference: -5 }];
    stage.payment.on('payment.reconcile', 'invariants', () => ({ status: 200, body: { violations, declared: [], sharedTotals: [] } }));
    await compare();
    await page.goto(`${stage.assent.url}/console/participants/payment`);
    await page.getByText('Violated: accounts equal the ledger').waitFor();
    await page.getByText('ada differs by -5').waitFor();
    stage.payment.on('payment.reconcile', 'digest', () => ({ status: 204 }));
    await committed('order-3');
    await compare();
    await page.getByText('The last comparison was incomplete').waitFor();
    await page.getByText('The records of payment could not be compared').waitFor();
  });

  it('says that a participant is not configured', async () => {
    const { page } = await stage.visit(stage.keys.eve);
    await page.route('**/v1/participants', async (route) => {
      const response = await route.fetch();
      const body = (await response.json()) as { readonly items: readonly object[] };
      await route.fulfill({ response, json: { ...body, items: body.items.map((item) => ({ ...item, baseUrl: null })) } });
    });
    await page.goto(`${stage.assent.url}/console/participants/payment`);
    await page.getByText('not configured on this node').waitFor();
    await page.unrouteAll({ behavior: 'wait' });
  });
});

describeInBrowser('A participant that has lost a commit', () => {
  let stage: Stage;
  beforeAll(async () => {
    // The coordinator checks for lost commits only if it also compares each night.
    stage = await Stage.start({ ASSENT_RECONCILE_AT: new Date(Date.now() + 12 * 3_600_000).toISOString().slice(11, 16) });
  }, START_WITHIN_MS);
  afterAll(() => stage.stop());

  it('is a problem on Now, and has the alarm and its remedy on its page', async () => {
    stage.payment.on('payment.charge', 'action', () => ({ status: 204, headers: { [header.reconcile]: '1' } }));
    stage.payment.on('payment.reconcile', 'check', () => ({ status: 200, body: { states: [null] } }));
    stage.payment.on('payment.reconcile', 'digest', () => ({ status: 200, body: { slices: [], completeSinceMs: 0 } }));
    await stage.begin('order-1');
    const { page } = await stage.visit(stage.keys.eve);
    const problem = page.getByRole('region', { name: 'Most severe problem' });
    await problem.getByText('The database of payment has lost commits').waitFor();
    await problem.getByRole('link', { name: 'Open payment' }).click();
    await page.getByRole('row', { name: 'payment has lost commits' }).waitFor();
    await page.locator('.failure', { hasText: 'has lost commits' }).getByText('assent recover').waitFor();
    expect(await page.locator('main').innerText()).not.toMatch(/responds$|records match/m);
  });
});
