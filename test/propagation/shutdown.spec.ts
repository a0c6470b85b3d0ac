/** What becomes of the global transactions of an application that shuts down, although no HTTP request is waiting for them. */
import { setTimeout as pause } from 'node:timers/promises';
import type { GlobalTransactionOptions } from '@assent/client';
import { lastValueFrom } from 'rxjs';
import { freePort } from '../support/ports.js';
import { until } from '../support/until.js';
import { captureWarnings } from '../support/warnings.js';
import { decorated, job, reserve, type Service, Services } from './support/services.js';

captureWarnings('has no database that Assent can see');

let services: Services;
let shop: Service;
/** It serves the shop's messages, and also sends it orders. */
let other: Service;
let isStopping: boolean;

const tcp = async () => ({ options: { host: '127.0.0.1', port: await freePort() } });

async function start(): Promise<void> {
  services = new Services();
  isStopping = false;
  const [toShop, toOther] = [await tcp(), await tcp()];
  const providers = [{ provide: 'hook', useValue: { onModuleDestroy: () => (isStopping = true) } }];
  other = await services.start({ listens: toOther, sends: toShop });
  shop = await services.start({ listens: toShop, sends: toOther, providers });
}
afterEach(() => services.stop());

/** Starts an order that reserves tea and then hangs, and returns its gid. */
function hangingOrder(options: GlobalTransactionOptions = {}): Promise<string> {
  return new Promise((reserved) => {
    const work = ({ gid }: { readonly gid: string }) => reserve(shop.assent).then(() => new Promise(() => reserved(gid)));
    void shop.assent.globalTransaction('order', work, options);
  });
}

it("finishes a message's order while its own message is on its way, and replies", async () => {
  await start();
  const money = job((assent) => reserve(assent, 'money').then(() => until('the shop stops', () => isStopping).then(() => 'paid')));
  const order = job((assent) => decorated(assent, () => lastValueFrom(shop.proxy.send('run', money))));
  const reply = lastValueFrom(other.proxy.send('run', order)).catch(String);
  await until('the money is reserved', () => services.items('try').length > 0);
  await shop.app.close();
  expect([await reply, services.items('confirm')]).toEqual(['paid', ['money']]);
});

it('lets a handler reply that goes on after its transaction', async () => {
  await start();
  const checkout = () => reserve(shop.assent).then(() => until('the shop stops', () => isStopping));
  const order = job((assent) => decorated(assent, checkout).then(() => pause(100, 'placed')));
  const reply = lastValueFrom(other.proxy.send('run', order)).catch(String);
  await until('the tea is reserved', () => services.items('try').length > 0);
  await shop.app.close();
  expect(await reply).toBe('placed');
});

it('logs the gid of each order that it aborts before the client has closed', async () => {
  await start();
  const warn = jest.fn();
  shop.app.useLogger({ log: jest.fn(), error: jest.fn(), warn });
  const gid = await hangingOrder();
  await hangingOrder({ gid: 'resumable' });
  await shop.assent.close();
  expect(warn.mock.calls).toEqual([[expect.stringContaining(gid), 'Assent']]);
});

it('aborts an order that hangs, but not one that another instance can resume by its gid', async () => {
  await start();
  const gids = [await hangingOrder({ idempotencyKey: 7 }), await hangingOrder({ gid: 'order-8' })];
  await shop.app.close();
  const states = await Promise.all(gids.map((gid) => other.assent.get(gid)));
  expect(states).toMatchObject([{ cause: { kind: 'error' } }, { status: 'active' }]);
});

it('neither commits nor starts an order while the client closes', async () => {
  await start();
  const place = () => shop.assent.globalTransaction('order', async () => 'placed').catch((error: unknown) => error);
  const [starting, , later] = await Promise.all([place(), shop.assent.close(), place()]);
  expect([starting, later]).toMatchObject([{ code: 'closed' }, { code: 'closed' }]);
});
