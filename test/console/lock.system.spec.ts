/** A parked holder of a lock, as an operator sees it in the console and on the command line. */

import { runCommand } from '../support/coordinator/run-command.js';
import { until } from '../support/until.js';
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';

describeInBrowser('A lock whose holder is parked', () => {
  let stage: Stage;
  beforeAll(async () => {
    stage = await Stage.start();
  }, START_WITHIN_MS);
  afterAll(() => stage.stop());

  it('is a problem, links its holder and its waiter, and passes on after a retry', async () => {
    const saga = { pattern: 'saga', policy: 'brief', lock: 'account/<b>7', branches: [{ contract: 'payment.charge' }] };
    const assent = async (...args: string[]) =>
      (await runCommand({ ASSENT_URL: stage.assent.url, ASSENT_KEY: stage.keys.ada }, ...args)).lines.join('\n');
    stage.payment.on('payment.charge', 'action', () => ({ status: 500 }));
    await stage.post('/v1/transactions', { ...saga, gid: 'first' });
    await until('it is parked', async () => JSON.stringify((await stage.shown('first')).branches).includes('"parked"'));
    await stage.post('/v1/transactions', { ...saga, gid: 'second' });
    const { page, complaints } = await stage.signedIn(stage.keys.ada);
    await page.getByText('A transaction waits for the lock "account/<b>7"').first().waitFor();
    await page.goto(`${stage.assent.url}/console/transactions/first`);
    await page.getByRole('link', { name: 'second', exact: true }).click();
    await page.getByRole('region', { name: 'State' }).getByText('Waits for a lock').waitFor();
    await page.getByRole('link', { name: 'first', exact: true }).waitFor();
    expect(await assent('show', 'second')).toContain('Lock "account/<b>7": waiting, held by first\nWaiters (1): second');
    expect(await assent('list', '--lock', 'account/<b>7', '--status', 'active')).toMatch(
      /second .* \(waits for lock account\/<b>7\)\nfirst /,
    );
    await page.goto(`${stage.assent.url}/console/transactions?lock=${encodeURIComponent('account/<b>7')}`);
    await page.getByRole('row').filter({ hasText: 'second' }).getByText('lock account/<b>7').waitFor();
    stage.payment.reset();
    await assent('retry', 'first', '--reason', 'repaired');
    await until('the waiter has committed', async () => (await stage.shown('second')).status === 'committed');
    expect(await assent('show', 'second')).toContain('lock "account/<b>7" acquired');
    expect(complaints).toEqual([]);
  });
});
