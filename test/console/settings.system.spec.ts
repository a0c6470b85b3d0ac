/** What several people see of the settings at the same time. */
import { send } from '../e2e/support/coordinators.js';
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';

describeInBrowser('The screen Settings', () => {
  let stage: Stage;
  beforeAll(async () => {
    stage = await Stage.start();
  }, START_WITHIN_MS);
  afterAll(() => stage.stop());

  it('shows what others change while it is open', async () => {
    const { page, complaints } = await stage.visit(stage.keys.root, 'settings?policy=brief');
    await page.getByText('No action needs a second person.').waitFor();
    await stage.post('/v1/approval-rules', { action: 'abort', role: 'operator' });
    await stage.post('/v1/keys', { principal: 'night-shift', role: 'operator' });
    await stage.post('/v1/keys', { principal: 'trainee', role: 'viewer', expiresAt: new Date(Date.now() + 5_000).toISOString() });
    await stage.post('/v1/policies/brief/versions', { reason: 'tests', deadlineMs: 7_200_000 });
    await page.getByText('abort by operator').waitFor();
    await page.getByRole('row', { name: 'night-shift' }).waitFor();
    await page.getByRole('row', { name: 'trainee' }).getByText('expired').waitFor();
    await page.getByRole('columnheader', { name: 'v2' }).waitFor();
    expect(complaints).toEqual([]);
  });

  it('requests nothing for which the audit log would blame its reader', async () => {
    const { page } = await stage.visit(stage.keys.ada, 'settings');
    await page.getByText('Only admins see the keys.').waitFor();
    await page.waitForLoadState('networkidle');
    const { body } = await send(stage.assent.url, 'GET', '/v1/audit?principal=ada&action=refused', undefined, {
      'x-api-key': stage.keys.root,
    });
    expect(body.items).toEqual([]);
  });
});
