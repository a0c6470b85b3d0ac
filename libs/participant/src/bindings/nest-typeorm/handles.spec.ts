/** Decorated classes as handles. The marked lines must not compile. */
import { AssentClient } from '@assent/client';
import { TestCoordinator } from '@assent/testing';
import { Injectable } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { openSqlite } from '../../../test/support/data-sources.js';
import { Action, type BranchContext, Compensate, ParticipantModule, Saga, type SagaContext, SagaStep } from '../../index.js';

type Order = { packets: number };
type Untyped = ReturnType<typeof JSON.parse>;

@SagaStep('take')
class Take {
  @Action() async take({ packets }: Order, _branch: BranchContext) {
    return { cents: this.priceOf(packets) };
  }
  @Compensate() async putBack(_order: Order) {}
  priceOf(packets: number) {
    return 500 * packets;
  }
  describe(row: Untyped, prefix: string) {
    return prefix + JSON.stringify(row);
  }
  hasMoreThan(rows: Untyped[], limit: number) {
    return rows.length > limit;
  }
}

@SagaStep('shop.charge')
class Charge {
  @Action() action({ cents }: { cents: number }) {
    return `${cents} cents`;
  }
  @Compensate() refund({ cents }: { cents: number }) {
    return cents;
  }
  @Saga('pay') pay(bill: { total: number }, saga: SagaContext) {
    return saga.step(Charge, { cents: bill.total });
  }
}

@SagaStep('move', { action: () => [] })
class Move {
  declare payload: Order;
}

@Injectable()
class Checkout {
  constructor(private readonly assent: AssentClient) {}
  @Saga('checkout') async run(order: Order, saga: SagaContext) {
    const { cents } = await saga.step(Take, order);
    return saga.child(Charge, { total: cents });
  }
  place(order: Order) {
    return this.assent.handle(Checkout).run(order);
  }
}

export async function mistakes(saga: SagaContext, assent: AssentClient): Promise<void> {
  // @ts-expect-error a misspelled field
  await saga.step(Take, { packet: 1 });
  // @ts-expect-error an unknown field of the result
  (await saga.step(Take, { packets: 1 })).euros.toFixed();
  // @ts-expect-error the payload of the class's saga, not of its step
  await saga.step(Charge, { total: 1 });
  // @ts-expect-error a missing field of declared movements
  await saga.step(Move, {});
  // @ts-expect-error a field of another type
  await assent.handle(Checkout).run({ packets: '1' });
}

it('runs a saga whose steps and children are classes', async () => {
  const { options, drop } = await openSqlite()();
  const coordinator = new TestCoordinator({}, { handlerTimeoutMs: 60_000 });
  const imports = [
    TypeOrmModule.forRoot(options),
    ParticipantModule.forRoot({ name: 'shop', isolationLevel: 'READ COMMITTED', coordinator }),
  ];
  const app = await Test.createTestingModule({ imports, providers: [Take, Charge, Checkout] }).compile();
  const early = app.get<AssentClient>(AssentClient).handle(Checkout);
  await app.init();
  const { result } = await app
    .get(Checkout)
    .place({ packets: 2 })
    .finally(() => app.close().then(drop));
  expect([early.contract, result?.toUpperCase()]).toEqual(['shop.checkout', '1000 CENTS']);
});

it('names the cause if a class does not stand for exactly one contract', () => {
  class One {
    @Saga('other.a') a() {}
  }
  class Two extends One {
    @Saga('other.b') b() {}
  }
  const builder = new AssentClient({ coordinator: new TestCoordinator() }).saga('test');
  expect(builder.code(class extends One {}, {}).request().code?.contract).toBe('other.a');
  expect(() => builder.code(Two, {})).toThrow('Two declares both "other.b" and "other.a"');
  expect(() => builder.step(One, {})).toThrow('"other.a" is a saga function, but a saga step is needed here');
  expect(() => builder.step(Move, { packets: 1 })).toThrow('no started participant provides it');
  expect(() => builder.step(class Plain {}, {})).toThrow('Plain is not the name of a contract');
});
