/** Which methods of one service may commit the branches that they have added. */
import { randomUUID } from 'node:crypto';
import { type AssentClient, assentFetch, GlobalTransaction } from '@assent/client';
import { Attempt, runRepeatable } from '@assent/context';
import { firstValueFrom, of, Subject } from 'rxjs';
import { captureWarnings } from '../support/warnings.js';
import { decorated, job, reserve, type Service, Services } from './support/services.js';

captureWarnings('has no database that Assent can see');

const services = new Services();
let shop: Service;

beforeAll(async () => {
  shop = await services.start();
});
afterAll(() => services.stop());

const order = (work: () => unknown, gid?: string) => services.order(shop, work, gid);
const fail = () => Promise.reject(new Error('the cart is empty'));
const ignore = () => undefined;
const inLocalTransaction = <T>(work: () => Promise<T>) => runRepeatable(() => new Attempt({}).run(work));

type Program = (assent: Service['assent']) => unknown;

it.each<[string, Program, string]>([
  ['catches an error after a try', (assent) => decorated(assent, () => reserve(assent).then(fail)).catch(ignore), 'Do not catch its error'],
  ['returns an Observable', (assent) => reserve(assent).then(() => of('progress')), 'Return lastValueFrom'],
  [
    'does not await an inner method',
    (assent) => reserve(assent).then(() => void decorated(assent, () => new Promise(ignore))),
    'while the method run was running',
  ],
  ['tries in a local transaction', (assent) => inLocalTransaction(() => reserve(assent, 'tea', 'fixed')), 'RepeatableWorkError'],
])('a program that %s aborts', async (_mistake, program, message) => {
  const refused = await order(() => program(shop.assent));
  expect(refused).toMatchObject({ status: 'aborted', confirmed: [] });
  expect(String(refused.error)).toContain(message);
});

it('lets a caller catch an error before any try, and retry a method whose try has an id', async () => {
  const { assent } = shop;
  const placed = await order(async () => {
    await decorated(assent, fail).catch(ignore);
    await decorated(assent, () => reserve(assent, 'tea', 'fixed').then(fail)).catch(ignore);
    await decorated(assent, () => reserve(assent, 'tea', 'fixed'));
  });
  expect(placed.confirmed).toEqual(['tea']);
});

it('gives a branch to the inner method that has used the handle of the outer one', async () => {
  const placed = await order(() => {
    const tx = shop.assent.current();
    return decorated(shop.assent, () => tx.try('stock.reserve', { item: 'tea' }).then(fail)).catch(ignore);
  });
  expect(placed.cancelled).toEqual(['tea']);
});

it('keeps a handle in its transaction if a shared queue uses it in another', async () => {
  const placed = await order(() => {
    const tx = shop.assent.current();
    return order(() => tx.try('stock.reserve', { item: 'tea' }));
  });
  expect(placed).toMatchObject({ confirmed: ['tea'], value: { status: 'committed', confirmed: [] } });
});

it('refuses a method that returns during a try', async () => {
  const placed = await order(() => void reserve(shop.assent).catch(ignore));
  expect(String(placed.error)).toContain('while a try of stock.reserve was running');
  expect(placed.confirmed).toEqual([]);
});

it('refuses the try of a timer, unless it starts its own transaction', async () => {
  const timer = new Subject<void>();
  const later: Promise<unknown>[] = [];
  const tea = () => reserve(shop.assent);
  await order(() =>
    later.push(
      firstValueFrom(timer).then(tea),
      firstValueFrom(timer).then(() => order(tea)),
    ),
  );
  timer.next();
  await expect(later[0]).rejects.toThrow('give it its own assent.globalTransaction');
  expect(await later[1]).toMatchObject({ confirmed: ['tea'] });
});

it('allows a whole transaction with a gid inside a local one', async () => {
  const placed = await inLocalTransaction(() => order(() => decorated(shop.assent, () => reserve(shop.assent))));
  expect(placed.confirmed).toEqual(['tea']);
});

it('tells a failed repetition that the order is committed, and lets another skip its tries', async () => {
  const gid = randomUUID();
  await order(() => reserve(shop.assent), gid);
  const { error } = await order(fail, gid);
  expect(error).toMatchObject({ code: 'already_decided', transaction: { status: 'committed' }, cause: { message: 'the cart is empty' } });
  expect(await order(() => 'skipped', gid)).toMatchObject({ value: 'skipped', confirmed: ['tea'] });
});

it("judges a handler's reply by the option isFailure of its decorated method, and not by the module's", async () => {
  class Payments {
    constructor(readonly assent: AssentClient) {}

    @GlobalTransaction({ idempotencyKey: false, isFailure: false })
    async pay() {
      await reserve(this.assent);
      return { success: false, requiresAction: true };
    }
  }
  const { url } = await services.start({ assent: { isFailure: (result) => result.success === false } });
  const body = JSON.stringify(job((assent) => new Payments(assent).pay()));
  const placed = await order(() => assentFetch(url, { method: 'POST', headers: { 'content-type': 'application/json' }, body }));
  expect(placed.confirmed).toEqual(['tea']);
});
