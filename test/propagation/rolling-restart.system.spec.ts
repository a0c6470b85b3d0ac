/** With the transports' options that the manual recommends, stopping one of two instances loses no order that it has received. */
import { setTimeout as pause } from 'node:timers/promises';
import type { AssentClient } from '@assent/client';
import { type RmqContext, Transport } from '@nestjs/microservices';
import { lastValueFrom } from 'rxjs';
import { brokerKinds } from '../support/brokers.js';
import { describeInMatrix } from '../support/databases.js';
import { natsIsInstalled, startNats } from '../support/nats.js';
import { until } from '../support/until.js';
import { captureWarnings } from '../support/warnings.js';
import { type Kit, servicesOnNest, useNest } from './support/versions.js';

captureWarnings('has no database that Assent can see');

const [, rabbitMq] = brokerKinds;
/** NATS chooses an instance at random, so it takes this many for both to be busy. */
const CUSTOMERS = 12;
const ORDERS_BEFORE_STOP = 10;
/** What a handler does after its transaction, such as sending a mail. */
const AFTERWORK_MS = 100;

async function expectNoLostOrder(kit: Kit, listens: object, sends: object, settle?: (context: RmqContext) => void): Promise<void> {
  const services = new kit.Services();
  const sent: string[] = [];
  const replies: unknown[] = [];
  const held = new Set<string>();
  let isOpen = true;
  const reserve = async (assent: AssentClient, item: string) => {
    await kit.reserve(assent, item);
    if (replies.length < ORDERS_BEFORE_STOP) return;
    held.add(item);
    await until('the instance is stopping', () => !isOpen);
  };
  const checkout = async (assent: AssentClient, item: string) => {
    await assent.globalTransaction('checkout', () => reserve(assent, item), { idempotencyKey: item, wait: 'final' });
    return pause(AFTERWORK_MS, item);
  };
  try {
    const leaving = await services.start({ listens });
    const { proxy } = await services.start({ listens, sends });
    const keepOrdering = async () => {
      while (isOpen) {
        const item = `order-${sent.length}`;
        sent.push(item);
        const order = kit.job((assent, context) => checkout(assent, item).finally(() => settle?.(context)));
        replies.push(await lastValueFrom(proxy.send('run', order)).catch(JSON.stringify));
      }
    };
    for (let customer = 0; customer < CUSTOMERS; customer += 1) void keepOrdering();
    // Nest unsubscribes from NATS without draining, and would drop a message that is still on its way.
    await until('each customer has an order running', () => held.size === CUSTOMERS);
    isOpen = false;
    await leaving.app.close();
    await until('every order has a reply', () => replies.length === sent.length);
    expect(new Set(replies)).toEqual(new Set(sent));
    expect(services.items('confirm')).toEqual(sent.toSorted());
  } finally {
    isOpen = false;
    await services.stop();
  }
}

describeInMatrix.each([11, 12])('on Nest %i', (major) => {
  const kit = servicesOnNest(major);
  useNest(major);

  (natsIsInstalled() ? it : it.skip)('NATS answers every order with gracefulShutdown', async () => {
    const nats = await startNats();
    const sends = { transport: Transport.NATS, options: { servers: [nats.url] } };
    const listens = { ...sends, options: { ...sends.options, queue: 'orders', gracefulShutdown: true, gracePeriod: 15_000 } };
    await expectNoLostOrder(kit, listens, sends).finally(() => nats.stop());
  });

  (rabbitMq.isInstalled() ? it : it.skip)('RabbitMQ answers every order with noAck: false', async () => {
    const broker = await rabbitMq.start();
    const sends = { transport: Transport.RMQ, options: { urls: [broker.url], queue: 'orders' } };
    const listens = { ...sends, options: { ...sends.options, noAck: false } };
    const acknowledge = (context: RmqContext) => void context.getChannelRef().ack(context.getMessage());
    await expectNoLostOrder(kit, listens, sends, acknowledge).finally(() => broker.stop());
  });
});
