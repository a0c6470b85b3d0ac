/** An action does what its dialog showed, and an approver sees all that was requested. */
import { serveStages, stagedSaga } from '../e2e/support/staged-saga.js';
import { until } from '../support/until.js';
import { dialogIn, isChange, read } from './support/dialogs.js';
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';

describeInBrowser('An action in the console', () => {
  let stage: Stage;
  beforeAll(async () => {
    stage = await Stage.start();
  }, START_WITHIN_MS);
  afterAll(() => stage.stop());

  it('is not sent if it has become final since its preview', async () => {
    const gid = await stage.parked('order-1');
    await stage.post('/v1/policies', { name: 'short', reason: 'tests', deadlineMs: 2, forwardTimeoutMs: 1 });
    const { page } = await stage.visit(stage.keys.ada, `transactions/${gid}`);
    page.on('request', (request) => expect(isChange(request)).toBe(false));
    // The first preview is that of a moment before the deadline.
    const early = await stage.post(`/v1/transactions/${gid}/actions/change-policy`, { policy: 'patient', dryRun: true });
    await page.route('**/actions/change-policy', (route) => route.fulfill({ json: early.body }), { times: 1 });
    await page.getByRole('button', { name: 'Change the policy' }).click();
    const { box, submit } = dialogIn(page);
    await box.getByLabel('Policy').selectOption('short v1');
    await box.getByRole('row', { name: /^Policy/ }).waitFor();
    await box.getByLabel('Reason').fill('less time');
    await submit.click();
    await box.getByText('The effect has changed').waitFor();
    await box.getByText('Not possible: a decision is final.').waitFor();
    page.removeAllListeners('request');
    expect((await stage.shown(gid)).status).toBe('active');
  });

  it('shows every parameter to an approver, and no payload to a viewer', async () => {
    for (const action of ['change-policy', 'resolve', 'signal']) await stage.post('/v1/approval-rules', { action, role: 'operator' });
    const gid = await stage.parked('order-2');
    serveStages(stage.payment);
    await stage.post('/v1/transactions', stagedSaga('trip', { approval: { signal: 'approved' } }));
    await until('the saga waits', async () => JSON.stringify(await stage.shown('trip')).includes('"name":"approved"'));
    const requests = [
      [`${gid}/actions/change-policy`, { policy: 'patient' }, /policy\s+{\s+"name": "patient",\s+"version": 1/],
      [`${gid}/actions/resolve`, { branch: 'charge', op: 'action', outcome: 'failed', force: true }, /outcome\s+"failed"\s+force\s+true/],
      ['trip/actions/signal', { name: 'approved', payload: { iban: 'DE02' } }, /payload\s+{\s+"iban": "DE02"/],
    ] as const;
    for (const [path, parameters] of requests)
      expect((await stage.post(`/v1/transactions/${path}`, { ...parameters, reason: 'asked' }, stage.keys.ada)).status).toBe(202);
    const { page } = await stage.visit(stage.keys.bob, 'activity');
    for (const [place, [, , shown]] of requests.entries()) {
      const request = page.getByRole('article').nth(place);
      expect(await request.innerText()).toMatch(shown);
      await request.getByRole('button', { name: 'Approve…' }).click();
      expect(await dialogIn(page).box.innerText()).toMatch(shown);
      await page.keyboard.press('Escape');
    }
    await stage.visit(stage.keys.eve, 'activity');
    await page.getByRole('article').getByText('"approved"', { exact: true }).waitFor();
    expect(await page.locator('main').textContent()).not.toContain('DE02');
  });

  it("can be approved by the admin who made the requester's key, unless an admin would need approval for it too", async () => {
    const rules = [
      ['retry', 'operator'],
      ['force', 'admin'],
      ['abort', 'admin'],
    ];
    for (const [action, role] of rules) await stage.post('/v1/approval-rules', { action, role });
    const key = String((await stage.post('/v1/keys', { principal: 'carl', role: 'operator' })).body.key);
    await stage.post('/v1/policies', { name: 'over', reason: 'tests', deadlineMs: 2, forwardTimeoutMs: 1 });
    const gid = await stage.parked('order-3');
    const approved = async (action: string, parameters: object) => {
      const { body } = await stage.post(`/v1/transactions/${gid}/actions/${action}`, { ...parameters, reason: 'asked' }, key);
      const answer = await stage.post(`/v1/approvals/${String(body.approval)}/approve`, { comment: 'yes' });
      return answer.body.code ?? answer.body.state;
    };
    expect(await approved('resolve', { branch: 'charge', op: 'action', outcome: 'succeeded', force: true })).toBe('own_request');
    expect(await approved('change-policy', { policy: 'over' })).toBe('own_request');
    expect(await approved('retry', {})).toBe('approved');
    await until('it is committed', async () => (await read(stage, `/v1/transactions/${gid}`)).status === 'committed');
  });
});
