/** How an operator finds the bug that has aborted sagas: on Now, on the page of a transaction, and with `assent show`. */
import type { Overview, Timeline } from '../../apps/console/src/data/types.js';
import { ScriptedParticipant } from '../e2e/support/scripted-participant.js';
import { EXPIRED, startStuckSagas } from '../e2e/support/stuck-sagas.js';
import { runCommand } from '../support/coordinator/run-command.js';
import { until } from '../support/until.js';
import { describeInBrowser, START_WITHIN_MS, Stage } from './support/stage.js';

const BUG = "TypeError: Cannot read properties of undefined (reading 'city')";
const FRAME = /at .*stuck-sagas\.ts:\d+/;

describeInBrowser('Sagas that a bug has aborted', () => {
  let stage: Stage;
  let payment: ScriptedParticipant;
  let flows: Awaited<ReturnType<typeof startStuckSagas>>;
  const read = async <Body>(path: string, key = stage.keys.ada) =>
    (await (await fetch(`${stage.assent.url}/v1/${path}`, { headers: { 'x-api-key': key } })).json()) as Body;
  const lastErrorOf = async (gid: string) => (await read<Timeline>(`transactions/${gid}/timeline`)).lastError;
  const aborted = (gid: string) => until('it has aborted', async () => (await stage.shown(gid)).status === 'aborted');

  beforeAll(async () => {
    flows = await startStuckSagas('flows');
    payment = await ScriptedParticipant.start();
    stage = await Stage.start({
      ASSENT_PARTICIPANTS: `flows=${flows.url},payment=${payment.url}`,
      ASSENT_PARTICIPANT_KEYS: `flows=${flows.key}`,
    });
    payment.key = stage.assent.key('payment');
    await stage.post('/v1/policies', { name: 'once', reason: 'tests', deadlineMs: null, forwardAttempts: 1, onExhausted: 'abort' });
    const saga = (gid: string, name: string, limits: object) =>
      stage.post('/v1/transactions', { gid, name, pattern: 'saga', code: { contract: `flows.${name}`, payload: { cart: 7 } }, ...limits });
    await saga('late', 'buggy', { deadlineMs: 3_000 });
    await saga('tired', 'buggy', { policy: 'once' });
    await saga('card', 'checkout', { policy: 'brief' });
    for (const gid of ['late', 'tired']) await aborted(gid);
    await until('its error is logged', async () => (await lastErrorOf('card')) !== undefined);
  }, START_WITHIN_MS);
  afterAll(async () => {
    await stage.stop();
    await Promise.all([flows.stop(), payment.stop()]);
  });

  it('lead from Now to the error in two clicks, and show all values for one reason', async () => {
    const { page, complaints } = await stage.visit(stage.keys.ada);
    const row = page.getByRole('link', { name: /^buggy 1 by an error, 1 by a deadline/ });
    await row.waitFor();
    await row.click();
    await page.getByRole('button', { name: /^Rerun 2/ }).waitFor();
    await page.locator('a[href$="/transactions/late"]').first().click();
    await page.getByRole('region', { name: 'Last error' }).filter({ hasText: BUG }).getByText(FRAME).waitFor();
    await page.getByText('Aborted by a deadline, after errors').waitFor();
    await page.getByRole('button', { name: 'Show values…' }).click();
    await page.getByRole('button', { name: 'Show', exact: true }).click();
    await page.getByRole('dialog').getByText('"cart": 7').waitFor();
    expect((await stage.shown('late')).audit).toMatchObject([{ action: 'read-payload', reason: 'Debugging in development mode' }]);
    expect(complaints).toEqual([]);
  });

  it.each([
    ['tired', 'the saga function flows.buggy', BUG],
    ['card', 'card run (flows.checkout)', `ProviderError: ${EXPIRED}`],
  ])('have their error at the top of `assent show %s`', async (gid, where, error) => {
    const { lines } = await runCommand({ ASSENT_URL: stage.assent.url, ASSENT_KEY: stage.keys.ada }, 'show', gid);
    expect(lines.slice(3, 6)).toEqual([`Last error, in ${where}:`, `  ${error}`, expect.stringMatching(FRAME)]);
  });

  it('reveal the function and every step with one audit record', async () => {
    const { body } = await stage.post('/v1/transactions/card/payloads', { reason: 'a question' });
    expect(body.branches).toMatchObject([{ branch: '_initiator', payload: { cart: 7 } }, { branch: 'card' }]);
    expect((await stage.shown('card')).audit).toHaveLength(1);
  });

  it('hide their stack frames from viewers, and lose them when they are erased', async () => {
    const paths = ['transactions/tired?include=attempts', 'transactions/tired/timeline'];
    const texts = (key: string) => Promise.all(paths.map(async (path) => JSON.stringify(await read(path, key))));
    for (const text of await texts(stage.keys.ada)) expect(text).toMatch(FRAME);
    for (const text of await texts(stage.keys.eve)) expect(text).not.toMatch(FRAME);
    expect(JSON.stringify(await read('transactions/tired'))).not.toMatch(FRAME);
    await stage.post('/v1/transactions/tired/erase', { reason: 'requested' });
    for (const text of await texts(stage.keys.ada)) expect(text).not.toMatch(FRAME);
    expect(await lastErrorOf('tired')).toBeUndefined();
  });

  it('differ from a saga that recovered from an error and was then rejected, which shows the details', async () => {
    const statuses = [500];
    const rejection = { status: 409, body: { code: 'SOLD_OUT', message: 'nothing is left', details: { left: 3 } } };
    payment.on('payment.charge', 'action', () => ({ status: statuses.pop() ?? 204 }));
    payment.on('payment.book', 'action', () => rejection);
    const branches = ['charge', 'book'].map((id) => ({ id, contract: `payment.${id}` }));
    await stage.post('/v1/transactions', { gid: 'sold', name: 'booking', pattern: 'saga', branches });
    await aborted('sold');
    expect(await lastErrorOf('sold')).toBeUndefined();
    const { page } = await stage.visit(stage.keys.ada, 'transactions/sold');
    await page.getByRole('region', { name: 'State' }).filter({ hasText: 'All branches agree' }).getByText('{"left":3}').waitFor();
  });

  it('leave Now once they are rerun', async () => {
    const names = async () => (await read<Overview>('now')).aborts.flows.map(({ name }) => name);
    payment.on('payment.ship', 'action', () => ({ status: 500 }));
    const branches = [{ id: 'ship', contract: 'payment.ship' }];
    await stage.post('/v1/transactions', { gid: 'parcel', name: 'shipping', pattern: 'saga', policy: 'once', branches });
    await until('it is listed', async () => (await names()).includes('shipping'), { withinMs: 60_000 });
    payment.reset();
    await stage.post('/v1/transactions/parcel/actions/rerun', { reason: 'fixed' });
    await until('it is gone', async () => !(await names()).includes('shipping'), { withinMs: 60_000 });
    expect(await names()).toEqual(['buggy']);
  });
});
