/** What becomes of the global transactions of an application that shuts down, although no HTTP request is waiting for them. */
import { lastValueFrom } from 'rxjs';
import { until } from '../support/until.js';
import { job, reserve, type Service, Services } from './support/services.js';

let services: Services;
let shop: Service;
let payment: Service;

async function start(defaults: '0.6' | '0.7'): Promise<void> {
  services = new Services(defaults);
  payment = await services.start();
  shop = await services.start({ assent: { propagation: { hosts: [payment.url] } } });
}
afterEach(() => services.stop());

/** Reserves tea, and runs `rest` once the shutdown has reached the client. */
async function orderDuringShutdown(rest: () => Promise<unknown>) {
  const close = jest.spyOn(shop.assent, 'close');
  const order = shop.assent.globalTransaction('order', async () => {
    await reserve(shop.assent);
    await until('the client is closing', () => close.mock.calls.length > 0);
    await rest();
  });
  const told = order.then(({ transaction }) => transaction.decision?.kind, String);
  await until('the tea is reserved', () => services.items('try').length > 0);
  await shop.app.close();
  return { told };
}

it('finishes a running order, whose requests still carry it', async () => {
  await start('0.7');
  const money = job((assent) => reserve(assent, 'money'));
  const { told } = await orderDuringShutdown(() => lastValueFrom(shop.http.post(payment.url, money)));
  expect(await told).toBe('commit');
  await until('both are confirmed', () => services.items('confirm').join() === 'money,tea');
});

it('refuses a new order only when the client has closed, but runs one that a running order needs', async () => {
  await start('0.7');
  const ends: unknown[] = [];
  const place = (item: string) => shop.assent.globalTransaction(item, () => reserve(shop.assent, item));
  await orderDuringShutdown(async () => {
    shop.assent.outsideTransaction(() => place('new')).catch(({ code }: { readonly code: string }) => ends.push(code));
    await place('nested');
    ends.push('nested');
  });
  expect(ends).toEqual(['nested', 'closed']);
  expect(services.items('try')).toEqual(['nested', 'tea']);
});

it('does not wait forever for an order that hangs', async () => {
  await start('0.7');
  await orderDuringShutdown(() => new Promise(() => undefined));
  await expect(shop.assent.get('any')).rejects.toMatchObject({ code: 'closed' });
});

it('closes at once under the earlier defaults', async () => {
  await start('0.6');
  const { told } = await orderDuringShutdown(() => reserve(shop.assent, 'money'));
  expect(await told).toContain('unavailable (closed)');
});
