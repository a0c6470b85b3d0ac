/** The console while the coordinator does not respond. */
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';

describeInBrowser('The connection of the console', () => {
  let stage: Stage;
  beforeAll(async () => {
    stage = await Stage.start();
  }, START_WITHIN_MS);
  afterAll(() => stage.stop());

  it('asks again at once whether the user is signed in when the first answer was lost', async () => {
    const { page, context } = await stage.seat();
    await page.clock.install();
    await page.route('**/v1/me', (route) => route.abort(), { times: 1 });
    await page.goto(stage.assent.url);
    await page.getByText('The coordinator does not respond').waitFor();
    await page.clock.runFor(2_500);
    await page.getByRole('heading', { name: 'Sign in' }).waitFor();
    await context.close();
  });

  it('shows grey shapes until the first answer', async () => {
    const { page, context } = await stage.signedIn(stage.keys.ada);
    await page.route('**/v1/now', () => undefined);
    await page.reload();
    await page.locator('.skeleton div').first().waitFor();
    await context.close();
  });

  it('tells that the coordinator is gone, and continues by itself once it is back', async () => {
    const gid = await stage.parked('order-1');
    const { page, context } = await stage.signedIn(stage.keys.ada);
    await page.goto(`${stage.assent.url}/console/transactions/${gid}`);
    await page.getByRole('heading', { name: 'order-1' }).waitFor();
    await stage.restart(async () => {
      await page.getByText('Not live since').waitFor();
      await page.getByRole('heading', { name: 'order-1' }).waitFor();
    });
    await page.getByText('Not live since').waitFor({ state: 'hidden' });
    await context.close();
  });

  it('works in a browser that takes itself for offline', async () => {
    const { page, context } = await stage.seat();
    await page.addInitScript("Object.defineProperty(navigator, 'onLine', { get: () => false })");
    await page.goto(stage.assent.url);
    await page.evaluate("dispatchEvent(new Event('offline'))");
    await page.getByRole('heading', { name: 'Sign in' }).waitFor();
    await context.close();
  });
});
