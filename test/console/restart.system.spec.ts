/** The console across a restart of the coordinator, while a saga waits for a signal. */
import { serveStages, stagedSaga } from '../e2e/support/staged-saga.js';
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';

describeInBrowser('A saga that waits for a signal', () => {
  let stage: Stage;
  beforeAll(async () => {
    stage = await Stage.start();
    serveStages(stage.payment);
  }, START_WITHIN_MS);
  afterAll(() => stage.stop());

  it('still waits after a restart, is no problem, and takes its signal from a dialog that was open meanwhile', async () => {
    const stages = [{ flight: { contract: 'payment.charge' } }, { approval: { signal: 'approved' } }];
    await stage.post('/v1/transactions', stagedSaga('trip', ...stages));
    const { page, context } = await stage.signedIn(stage.keys.ada);
    await page.goto(`${stage.assent.url}/console/transactions/trip`);
    await page.getByText('The saga waits for the signal "approved".').waitFor();
    await page.getByRole('button', { name: 'Send a signal…' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByLabel('Reason').fill('approved by phone');
    await dialog.getByText('The signal "approved" ends the wait for it').waitFor();

    await stage.restart(() => page.getByText('Not live since').waitFor());
    await page.getByText('Not live since').waitFor({ state: 'hidden' });

    const now = await context.newPage();
    await now.goto(`${stage.assent.url}/console/`);
    await now.getByText('1 of 1 ready').waitFor();
    await now.locator('.figure', { hasText: /^In progress1transaction/ }).waitFor();
    expect(await now.locator('.verdict').innerText()).toContain('No problem is known');
    await now.goto(`${stage.assent.url}/console/transactions?view=running`);
    await now.getByRole('row', { name: /trip.*signal approved/ }).waitFor();
    await now.close();

    await dialog.getByRole('button', { name: 'Send a signal', exact: true }).click();
    await page.locator('.subject .pill').getByText('committed', { exact: true }).waitFor();
    expect(stage.payment.heard('trip').filter((call) => call === 'payment.charge action')).toHaveLength(1);
  });
});
