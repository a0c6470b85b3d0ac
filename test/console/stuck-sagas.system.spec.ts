/**
 * An operator who searches for the key of a stuck order reaches a page that names the cause and repairs it. The sagas run in a real service.
 * With `SCREENSHOTS=folder`, the suite saves each page.
 */
import { BusinessRejection, Cancel, Confirm, Saga, type SagaContext, TccBranch, Try } from '@assent/participant';
import { Injectable } from '@nestjs/common';
import { openSqlite } from '../../libs/participant/test/support/data-sources.js';
import { KEY, type RunningService, runService } from '../../libs/participant/test/support/running-service.js';
import { until } from '../support/until.js';
import { describeInBrowser, type Seat, START_WITHIN_MS, Stage } from './support/stage.js';

interface Order {
  readonly key: string;
  readonly item?: number;
}

/** The keys of the orders whose cause has been corrected. */
const corrected = new Set<string>();
let hasReserved = false;

function failUntilCorrected({ key }: Order, message: string): { id: string } {
  if (!corrected.has(key)) throw new Error(message);
  return { id: 'by the provider' };
}

@TccBranch('shop.reserve')
class Reserve {
  @Try() reserve(_order: Order) {}
  @Cancel() release() {}
  @Confirm() sell(order: Order) {
    failUntilCorrected(order, 'the ledger is closed');
  }
}

async function reserveAndShip(order: Order, saga: SagaContext) {
  await saga.try(Reserve, order, { id: 'tea' });
  await saga.child('shop.extras', order, { id: 'extras' });
  if (order.key === 'reserved') failUntilCorrected(order, 'the price is missing');
  await saga.run('pay', () => null, { pivot: true });
  await saga.run('ship', () => null, { undo: 'none' });
}

@Injectable()
class Sagas {
  @Saga('shop.extras')
  extras(order: Order, saga: SagaContext) {
    return saga.try(Reserve, order);
  }

  @Saga('shop.order')
  async order(order: Order, saga: SagaContext) {
    if (order.key === 'reserved' || order.key === 'unsold') return reserveAndShip(order, saga);
    if (order.key === 'inline')
      return (await saga.run('card', () => failUntilCorrected(order, 'PSP: 401 the API key has expired'), { undo: () => undefined })).id;
    if (order.key === 'fan-out')
      return Promise.all(Array.from({ length: 30 }, (_, item) => saga.child('shop.label', { ...order, item }, { id: `label-${item}` })));
    await saga.child('shop.parcel', order, { id: 'parcel' });
    if (order.key === 'compensation') throw new BusinessRejection('OUT_OF_STOCK', 'the last one is sold');
    return 'shipped';
  }

  @Saga('shop.parcel')
  async parcel(order: Order, saga: SagaContext) {
    if (order.key === 'grandchild') return saga.child('shop.label', order, { id: 'label' });
    if (order.key === 'changed' && hasReserved && !corrected.has(order.key)) await saga.run('fraud-check', () => true, { undo: 'none' });
    const reserve = () => {
      hasReserved ||= order.key === 'changed';
    };
    return saga.run('reserve', reserve, { undo: () => failUntilCorrected(order, 'the warehouse is closed') });
  }

  @Saga('shop.label')
  label({ item = 17, ...order }: Order, saga: SagaContext) {
    return saga.run('print', () => item === 17 && failUntilCorrected(order, 'the printer has no paper'), { undo: 'none' });
  }
}

describeInBrowser('The page of a stuck order', () => {
  let service: RunningService;
  let stage: Stage;
  let seat: Seat;
  beforeAll(async () => {
    service = await runService(await openSqlite()(), { name: 'shop', errorDetails: 'sent' }, [Sagas, Reserve]);
    const url = await service.app.getUrl();
    stage = await Stage.start({ ASSENT_PARTICIPANTS: `shop=${url},payment=${url}`, ASSENT_PARTICIPANT_KEYS: `shop=${KEY}` });
    const limits = { forwardAttempts: 2, endAttempts: 2, forwardTimeoutMs: 60_000, endTimeoutMs: 60_000, initialIntervalMs: 50 };
    expect(
      (await stage.post('/v1/policies', { name: 'parks', reason: 'tests', deadlineMs: null, onExhausted: 'park', ...limits })).status,
    ).toBe(201);
    seat = await stage.signedIn(stage.keys.ada, { viewport: { width: 1400, height: 900 } });
  }, START_WITHIN_MS);
  afterAll(async () => {
    await stage.stop();
    await service.close();
  });

  async function openStuck(key: string, cause: RegExp): Promise<void> {
    const { page } = seat;
    const code = { contract: 'shop.order', payload: { key } };
    await stage.post('/v1/transactions', { gid: `order-${key}`, name: 'order', key, pattern: 'saga', policy: 'parks', code });
    await page.getByRole('searchbox').fill(key);
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: key, exact: true }).waitFor();
    await page.getByRole('region', { name: 'State' }).filter({ hasText: cause }).filter({ hasText: 'stays parked' }).waitFor();
  }

  async function save(name: string): Promise<void> {
    const folder = process.env.SCREENSHOTS;
    if (folder !== undefined) await seat.page.screenshot({ path: `${folder}/${name}.png`, fullPage: true });
  }

  async function confirm(key: string, status: string): Promise<void> {
    const dialog = seat.page.getByRole('dialog');
    await dialog.getByLabel('Reason').fill('corrected');
    await dialog.locator('[type=submit]').click();
    await dialog.waitFor({ state: 'hidden' });
    await until(`it is ${status}`, async () => (await stage.shown(`order-${key}`)).status === status, { withinMs: 60_000 });
  }

  it.each([
    ['grandchild', /print.*shop\.label.*no paper.*parcel\/label/, 'committed'],
    ['compensation', /reserve.*shop\.parcel.*warehouse is closed/, 'aborted'],
    ['changed', /shop\.parcel.*saga_changed/, 'committed'],
    ['fan-out', /no paper.*label-17/, 'committed'],
  ])('names the cause of "%s" in a child saga, and retries it', async (key, cause, status) => {
    await openStuck(key, cause);
    await seat.page.locator('.stages [data-tone="bad"]').getByText('parked').waitFor();
    await seat.page.getByText('Retried in child sagas').waitFor();
    await save(key);
    corrected.add(key);
    await seat.page.getByRole('button', { name: 'Retry now…' }).click();
    await confirm(key, status);
  });

  it('names the error of an inline step, and resolves it with a result', async () => {
    await openStuck('inline', /card.*the API key has expired/);
    await seat.page.locator('.stages').getByText('parked').waitFor();
    await save('inline');
    await seat.page.getByRole('button', { name: 'Resolve an inline step…' }).click();
    const dialog = seat.page.getByRole('dialog');
    await dialog.getByLabel('I have checked').check();
    await dialog.getByLabel('It succeeded').check();
    await dialog.getByText('the saga function receives no result').waitFor();
    await save('resolve');
    await dialog.getByRole('textbox', { name: /^Result/ }).fill('{ "id": "by hand" }');
    await confirm('inline', 'committed');
    expect(await stage.shown('order-inline')).toMatchObject({ code: { call: { result: 'by hand' } } });
  });

  it('shows the reservations of a parked saga until an abort has cancelled them', async () => {
    const { page } = seat;
    await openStuck('reserved', /the price is missing/);
    const held = page.getByText('held until the saga commits or aborts');
    await held.filter({ hasText: 'child saga extras' }).waitFor();
    expect(await held.first().innerText()).toContain('tea (shop.reserve)');
    await save('reserved');
    await stage.post('/v1/transactions/order-reserved/actions/abort', { reason: 'the customer has left' });
    await page.getByRole('heading', { name: 'Reservations' }).waitFor({ state: 'detached' });
    expect(await page.locator('.stages > li').first().innerText()).toMatch(/try\s+tea.*cancel 2\s+tea/s);
    await save('cancelled');
  });

  it('shows that a later step waits for a parked confirm', async () => {
    const { page } = seat;
    await openStuck('unsold', /The confirm of .* throws an error/);
    await page.getByText('held until its confirm succeeds').filter({ hasText: 'tea' }).waitFor();
    await page.locator('.stages > li').filter({ hasText: 'ship' }).getByText('after the confirms').waitFor();
    await save('unsold');
  });
});
