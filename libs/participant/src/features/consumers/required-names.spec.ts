/** An event handler needs the option `consumer`, so that a renaming applies no event again. */
import { Injectable, type Type } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { getDataSourceToken } from '@nestjs/typeorm';
import { openDataSource, openSqlite } from '../../../test/support/data-sources.js';
import { eventMigrations } from '../../../test/support/event-instances.js';
import { OnMessage, OnOutcome } from '../../bindings/nest-typeorm/outcomes.js';
import { Inbox, OutcomesModule, type OutcomesOptions } from '../../index.js';
import type { ServiceEvent } from '../outbox/index.js';

let database: Awaited<ReturnType<typeof openDataSource>>;
let handled: string[];

beforeEach(async () => {
  handled = [];
  database = await openDataSource(openSqlite(), { migrations: eventMigrations });
});
afterEach(() => database.close());

/** A class with one handler of `order.placed`. */
function handler(type: string, method: string, consumer: string): Type {
  const { [type]: Handler } = { [type]: class {} };
  const value = ({ id }: ServiceEvent) => void handled.push(`${type} ${id}`);
  Object.defineProperty(Handler!.prototype, method, { value });
  OnMessage('order.placed', { consumer })(Handler!.prototype, method, { value });
  return Handler!;
}

/** Starts a service, passes it the events with these ids, and stops it. */
async function run(providers: Type[], ids: readonly string[], options: Partial<OutcomesOptions> = {}): Promise<void> {
  const source = { provide: getDataSourceToken(), useValue: database.dataSource };
  const imports = [
    { module: class Database {}, global: true, providers: [source], exports: [source] },
    OutcomesModule.forRoot({ name: 'shop', nats: null, ...options }),
  ];
  const app = await (await Test.createTestingModule({ imports, providers }).compile()).init();
  try {
    for (const id of ids)
      await app.get(Inbox).receive({ service: 'order', topic: 'order.placed', id, key: null, seq: 1, atMs: Date.now() });
  } finally {
    await app.close();
  }
}

it('does not start without the names, and lists each handler with the one that it has had', async () => {
  @Injectable()
  class Orders {
    // @ts-expect-error The types require `consumer`.
    @OnOutcome('checkout') follow(): void {}
    // @ts-expect-error The types require `consumer`.
    @OnMessage('order.placed', { concurrency: 1 }) pack(): void {}
    @OnMessage('order.paid', { consumer: 'shipping' }) ship(): void {}
  }
  @Injectable()
  class Gifts {
    // @ts-expect-error The types require `consumer`.
    @OnMessage('order.placed') pack(): void {}
  }
  const error = await run([Orders, Gifts], []).catch((thrown: unknown) => thrown);
  expect(String(error).split('\n')).toEqual([
    expect.stringMatching(/^OptionError: Each event handler needs the option "consumer"/),
    `  Orders.follow for "checkout": { consumer: 'shop-tx-checkout-follow' }`,
    `  Orders.pack for "order.placed": { consumer: 'shop-Orders-pack' }`,
    `  Gifts.pack for "order.placed": { consumer: 'shop-Gifts-pack' }`,
  ]);
});

it('applies no event again after the class and the method have been renamed', async () => {
  await run([handler('Orders', 'pack', 'packing')], ['e1']);
  await run([handler('Parcels', 'wrap', 'packing')], ['e1', 'e2']);
  expect(handled).toEqual(['Orders e1', 'Parcels e2']);
});

it.each([
  ['its events', 'shop-order_placed-pack', 'store-order_placed-pack'],
  ['its class', 'shop-Orders-pack', 'store-Orders-pack'],
])('finds the events of a renamed service under a name from %s, also after the method has been renamed', async (_, former, printed) => {
  await run([handler('Orders', 'pack', former)], ['e1']);
  await run([handler('Orders', 'pack', printed)], ['e1', 'e2'], { name: 'store', formerly: ['shop'] });
  await run([handler('Orders', 'wrap', printed)], ['e1', 'e2', 'e3'], { name: 'store' });
  expect(handled).toEqual(['Orders e1', 'Orders e2', 'Orders e3']);
});

it('gives each of two classes with the same method its own events', async () => {
  const twins = (service: string) => ['Orders', 'Gifts'].map((type) => handler(type, 'pack', `${service}-${type}-pack`));
  await run(twins('shop').slice(0, 1), ['e1']);
  await run(twins('store'), ['e1'], { name: 'store', formerly: ['shop'] });
  expect(handled).toEqual(['Orders e1', 'Gifts e1']);
});
