/** What the page of a transaction offers an operator, and whether its dialogs say what will happen. */
import { randomUUID } from 'node:crypto';
import { ScriptedParticipant } from '../e2e/support/scripted-participant.js';
import { until } from '../support/until.js';
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';

describeInBrowser('The actions on a transaction', () => {
  let stage: Stage;
  let webhook: ScriptedParticipant;
  beforeAll(async () => {
    webhook = await ScriptedParticipant.start();
    stage = await Stage.start({ ASSENT_WEBHOOK_ORIGINS: webhook.url });
  }, START_WITHIN_MS);
  afterAll(async () => {
    await stage.stop();
    await webhook.stop();
  });

  async function opened(gid: string) {
    const seat = await stage.visit(stage.keys.ada, `transactions/${gid}`);
    return { ...seat, dialog: seat.page.getByRole('dialog') };
  }

  it('say that a delayed message would be sent early, and that this is final', async () => {
    const gid = randomUUID();
    const branches = [{ id: 'payout', contract: 'payment.payout' }];
    await stage.post('/v1/transactions', { gid, name: 'payout', pattern: 'message', delayMs: 86_400_000, branches });
    const { page, dialog, complaints } = await opened(gid);
    await page.getByRole('button', { name: /Send now.*final/ }).click();
    await dialog.getByText('the message is sent 24 h early').waitFor();
    await dialog.getByText('a delivered message cannot be recalled').waitFor();
    expect(complaints).toEqual([]);
  });

  it('resolve by force a compensation that never parks, and say which refund then runs', async () => {
    for (const op of ['action', 'compensate']) stage.payment.on('payment.ship', op, () => ({ status: 202 }));
    const gid = randomUUID();
    const branches = ['charge', 'ship'].map((id) => ({ id, contract: `payment.${id}` }));
    await stage.post('/v1/transactions', { gid, name: 'checkout', pattern: 'saga', policy: 'patient', branches });
    await until('it ships', () => stage.payment.heard(gid).includes('payment.ship action'));
    await stage.post(`/v1/transactions/${gid}/actions/abort`, { reason: 'shipping was shut down' });
    await until('it is being undone', () => stage.payment.heard(gid).includes('payment.ship compensate'));
    const { page, dialog } = await opened(gid);
    await page.getByRole('button', { name: 'Resolve by force' }).click();
    await dialog.getByRole('radio', { name: 'It succeeded' }).check();
    await dialog.getByRole('checkbox').check();
    await dialog.getByText('Called now: compensate of charge.').waitFor();
    await dialog.getByLabel('Reason').fill('nothing was shipped');
    await dialog.getByRole('button', { name: 'Resolve ship' }).click();
    await until('the refund has run', async () => (await stage.shown(gid)).status === 'aborted');
    expect(stage.payment.heard(gid)).toContain('payment.charge compensate');
  });

  it('include acknowledging its alert, however many others are open', async () => {
    await stage.post('/v1/policies', { name: 'daily', reason: 'tests', deadlineMs: 86_400_000 });
    const waiting = { name: 'transfer', pattern: 'tcc', driver: 'initiator', policy: 'daily', branches: [] };
    for (let count = 0; count < 101; count += 1)
      expect((await stage.post('/v1/transactions', { ...waiting, gid: randomUUID() })).body.status).toBe('active');
    const rule = await stage.post('/v1/escalation-rules', { name: 'stuck', kind: 'stuck', severity: 'info', url: webhook.url });
    expect(rule.status).toBe(200);
    const alertsAfter = async (after = '') => {
      const answer = await fetch(`${stage.assent.url}/v1/alerts?limit=100${after}`, { headers: { 'x-api-key': stage.keys.root } });
      return ((await answer.json()) as { items: { id: string; subject: string }[] }).items;
    };
    const secondPage = async () => {
      const last = (await alertsAfter())[99];
      return last === undefined ? [] : alertsAfter(`&after=${last.id}`);
    };
    await until('the alerts fill more than a page', async () => (await secondPage()).length > 0);
    const { page } = await opened((await secondPage())[0]!.subject);
    await page.getByRole('button', { name: 'Acknowledge' }).waitFor();
  });
});
