/** Methods with `@Saga`: what the application checks at its start, and what they answer over HTTP and NATS. */

import { Injectable } from '@nestjs/common';
import { DataSource, type EntityManager } from 'typeorm';
import { z } from 'zod';
import { describeOnNats, type NatsServer, startNats } from '../../../../../test/support/nats.js';
import { openSqlite } from '../../../test/support/data-sources.js';
import { runServiceOnNats } from '../../../test/support/nats-service.js';
import { newGid, type RunningService, runService } from '../../../test/support/running-service.js';
import { contractsOf } from '../../bindings/nest/contracts.js';
import { Action, BusinessRejection, LocalTransactions, Saga, type SagaContext, SagaStep } from '../../index.js';
import { ContractRegistry } from './registry.js';

const Visit = z.object({ seat: z.string().min(2), rows: z.number().default(1), what: z.string().optional() });
type Visit = z.output<typeof Visit>;

@Injectable()
class Evening {
  constructor(
    private readonly dataSource: DataSource,
    private readonly transactions: LocalTransactions,
  ) {}

  @Saga('theatre.evening', { payload: Visit })
  async visit({ seat, rows }: Visit, saga: SagaContext) {
    const [{ seats }] = await this.dataSource.query<[{ seats: number }]>('SELECT COUNT(*) AS seats FROM seat');
    await saga.step('theatre.print', { seat, rows });
    return { seats };
  }

  /** What a function must not do, and how it can fail. */
  @Saga('theatre.mistake')
  async mistake({ what }: { what: string }, saga: SagaContext) {
    const insert = (manager: Pick<EntityManager, 'query'>) => manager.query("INSERT INTO seat (name) VALUES ('A1')");
    if (what === 'write') await insert(this.dataSource);
    if (what === 'transaction') await this.transactions.run(insert);
    if (what === 'fail') throw new Error('SELECT secret FROM wallet');
    if (what === 'refuse') throw new BusinessRejection('CLOSED', 'on Mondays');
    await saga.step('theatre.print', { random: Math.random() });
  }
}

const evening = { contract: 'theatre.evening', op: 'next', branch: '_initiator' } as const;
const input = { seat: 'A1' };

async function answersOf(service: RunningService) {
  const call = (payload: object, contract = 'theatre.evening') => service.call({ ...evening, gid: newGid(), contract, payload });
  const wrong = (what: string) => call({ payload: { what }, steps: {} }, 'theatre.mistake');
  return { call, wrong };
}

describe('the function of a saga in a service', () => {
  let service: RunningService;
  beforeAll(async () => {
    service = await runService(await openSqlite()(), { maxBodyBytes: 2_000 }, [Evening]);
  });
  afterAll(() => service.close());

  it('names its steps, and returns when they have ended', async () => {
    const { call } = await answersOf(service);
    const first = await call({ payload: input, steps: {} });
    const check = expect.stringMatching(/^[0-9a-f]{16}$/);
    const steps = { 'theatre.print': { contract: 'theatre.print', payload: { seat: 'A1', rows: 1 }, check } };
    expect(first).toMatchObject({ status: 202, body: { steps } });
    const ran = (first.body.steps as Record<string, { check: string }>)['theatre.print'];
    const ended = { 'theatre.print': { check: ran?.check, result: 'x'.repeat(5_000) } };
    expect(await call({ payload: input, steps: ended })).toMatchObject({ status: 200, body: { seats: 0 } });
  });

  it('checks the payload at the first call only, so that a new schema does not stop running sagas', async () => {
    const { call } = await answersOf(service);
    expect(await call({ payload: { seat: 'A' }, steps: {} })).toMatchObject({ status: 409, body: { code: 'payload_invalid' } });
    const later = await call({ payload: { seat: 'A' }, steps: { 'theatre.print': { check: 'of the old code' } } });
    expect(later).toMatchObject({ status: 500, body: { code: 'saga_changed', detail: expect.stringContaining('"theatre.print"') } });
  });

  it.each(['write', 'transaction'])('refuses a function that does this itself: %s', async (what) => {
    const { wrong } = await answersOf(service);
    expect(await wrong(what)).toMatchObject({
      status: 409,
      body: { code: 'handler_invalid', message: expect.stringContaining('only read') },
    });
    expect(await service.dataSource.query('SELECT * FROM seat')).toEqual([]);
  });

  it('answers an unexpected error with 500 and without its text, and a refusal with 409', async () => {
    const { wrong } = await answersOf(service);
    const failed = await wrong('fail');
    expect(failed).toMatchObject({ status: 500, body: { code: 'internal' } });
    expect(JSON.stringify(failed.body)).not.toContain('secret');
    expect(await wrong('refuse')).toMatchObject({ status: 409, body: { code: 'CLOSED', message: 'on Mondays' } });
  });

  it('has no other op', async () => {
    for (const op of ['try', 'seal-next', 'dry-run-next'])
      expect(await service.call({ ...evening, gid: newGid(), op })).toMatchObject({ status: 404, body: { code: 'op_unknown' } });
  });

  it('can read a database in memory, which has only one connection', async () => {
    const database = await openSqlite()();
    const inMemory = { ...database, options: { ...database.options, database: ':memory:', enableWAL: false } as typeof database.options };
    const other = await runService(inMemory, {}, [Evening]);
    const { call, wrong } = await answersOf(other);
    expect(await call({ payload: input, steps: {} })).toMatchObject({ status: 202 });
    expect(await wrong('write')).toMatchObject({ status: 409, body: { code: 'handler_invalid' } });
    await other.close();
  });
});

describeOnNats('the function of a saga over NATS', () => {
  let server: NatsServer;
  beforeAll(async () => {
    server = await startNats();
  });
  afterAll(() => server.stop());

  it('names its steps in a pending answer', async () => {
    const service = await runServiceOnNats(await openSqlite()(), server.url, {}, [Evening]);
    const { call, wrong } = await answersOf(service);
    const { status, body } = await call({ payload: input, steps: {} });
    expect([status, Object.keys(Object(body.steps) as object)]).toEqual([202, ['theatre.print']]);
    expect(await wrong('refuse')).toMatchObject({ status: 409, body: { code: 'CLOSED' } });
    await service.close();
  });
});

describe('at its start, the application', () => {
  class Shop {
    take() {}
    @Saga('shop.order')
    order() {}
  }

  it('refuses a class without @Injectable, whose constructor gets nothing', async () => {
    class Forgetful {
      constructor(readonly dataSource: DataSource) {}
      @Saga('theatre.forgetful')
      order() {}
    }
    await expect(openSqlite()().then((database) => runService(database, {}, [Forgetful]))).rejects.toThrow(
      'Add @Injectable() to the class',
    );
  });

  it('lists functions of sagas like other contracts', () => {
    const registry = new ContractRegistry('shop', ['store']);
    class Branch extends Shop {
      @Saga('shop.order')
      override order() {}
    }
    registry.add(...contractsOf(Branch, new Branch()));
    expect(registry.served.find(({ name }) => name === 'shop.order')).toEqual({ name: 'shop.order', payload: undefined, ops: ['next'] });
    expect(registry.callable).toContain('store.order');
    expect(registry.get('store.order')?.name).toBe('shop.order');
  });

  it('refuses names of other services, names that exist, and payloads that are no schema', () => {
    expect(() => new ContractRegistry('payment').add(...contractsOf(Shop, new Shop()))).toThrow('must begin with "payment."');
    @SagaStep('shop.order', { compensate: 'none' })
    class Order {
      @Action() act() {}
    }
    const registry = new ContractRegistry('shop');
    registry.add(...contractsOf(Order, new Order()));
    expect(() => registry.add(...contractsOf(Shop, new Shop()))).toThrow('Shop and Order both declare "shop.order"');
    const declare = Saga('shop.other', { payload: {} as never });
    expect(() => declare(Shop.prototype, 'take', {})).toThrow('not a Standard Schema');
  });
});
