/** A Nest application that uses a plain pool instead of TypeORM, or no database at all. */
import { type INestApplication, Injectable, type ModuleMetadata } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { z } from 'zod';
import { describeOn, inMatrix, mariadbFirst, pgbouncer } from '../../../../../test/support/databases.js';
import { describeOnNats, type NatsServer, startNats } from '../../../../../test/support/nats.js';
import { until } from '../../../../../test/support/until.js';
import { answeredBy, callAt, openPlainPool, type PlainPool, type Sql, writeEffect } from '../../../test/support/plain-pools.js';
import { type CallWords, KEY, newGid } from '../../../test/support/running-service.js';
import {
  Action,
  type Branch,
  Compensate,
  type EventContext,
  Invariant,
  type Movement,
  Mover,
  move,
  OnMessage,
  OnMovement,
  Outbox,
  OutboxModule,
  OutcomesModule,
  ParticipantModule,
  placesOf,
  Saga,
  type SagaContext,
  SagaStep,
  type ServiceEvent,
  type Snapshot,
  type TableRow,
  Transactions,
} from './index.js';

const stock = placesOf('stock', { columns: ['available'], refuse: 'OUT_OF_STOCK' });

@SagaStep('sell', { payload: z.object({ topic: z.string() }) })
class Sell {
  constructor(
    private readonly mover: Mover<Sql>,
    private readonly outbox: Outbox<Sql>,
  ) {}

  @Action()
  async sell({ topic }: { topic: string }, branch: Branch<Sql>): Promise<void> {
    await this.mover.make(branch, move(1, stock.available('tea')));
    await this.outbox.publish(branch.tx, topic, {}, { id: branch.gid });
  }

  @Compensate()
  restock(_payload: unknown, branch: Branch<Sql>): Promise<void> {
    return this.mover.make(branch, move(1, null, stock.available('tea')));
  }
}

@Injectable()
class Books {
  @OnMovement(stock)
  async record(movements: readonly Movement<TableRow<'available'>>[], tx: Sql): Promise<void> {
    for (const { gid, changes } of movements) await writeEffect(tx, { gid, op: `moved ${changes[0]?.available}` });
  }

  @OnMessage('tea.sold', { consumer: 'sales' })
  pack({ id }: ServiceEvent, { tx }: EventContext<Sql>): Promise<void> {
    return writeEffect(tx, { gid: id, op: 'packed' });
  }

  @Invariant('there is stock')
  async check({ tx }: Snapshot<Sql>) {
    await tx.query('SELECT 1 FROM stock');
    return [{ name: 'tea', difference: 1 }];
  }
}

async function start(metadata: ModuleMetadata): Promise<INestApplication> {
  const app = (await Test.createTestingModule(metadata).compile()).createNestApplication({ logger: false });
  await app.listen(0, '127.0.0.1');
  return app;
}

describeOnNats('Nest without TypeORM', () => {
  describeOn([mariadbFirst, inMatrix(pgbouncer)], 'an application', (server) => {
    let nats: NatsServer;
    let plain: PlainPool;
    let app: INestApplication;
    const call = async (words: CallWords) =>
      callAt(await app.getUrl(), { contract: 'shop.sell', payload: { topic: 'tea.sold' }, ...words });

    beforeAll(async () => {
      nats = await startNats();
      plain = await openPlainPool(server, [
        'CREATE TABLE stock (sku VARCHAR(40) PRIMARY KEY, available INT NOT NULL)',
        "INSERT INTO stock VALUES ('tea', 5)",
      ]);
      const events = { nats: { servers: [`127.0.0.1:${nats.port}`] }, mode: 'development' } as const;
      const imports = [
        ParticipantModule.forRootAsync({ useFactory: () => ({ name: 'shop', keys: KEY, database: plain.database, places: [stock] }) }),
        OutboxModule.forRoot(events),
        OutcomesModule.forRoot({ name: 'shop', ...events }),
      ];
      app = await start({ imports, providers: [Sell, Books] });
    });
    afterAll(async () => {
      await app.close();
      await plain.close();
      await nats.stop();
    });

    it('moves, records, publishes and consumes in the transactions of its own client', async () => {
      const gid = newGid();
      for (const op of ['action', 'action', 'compensate']) expect((await call({ gid, op })).status).toBe(204);
      await until('the event is handled', async () => (await plain.effects(gid)).includes('packed'));
      expect((await plain.effects(gid)).sort()).toEqual(['moved -1', 'moved 1', 'packed']);
      expect(await plain.query('SELECT available FROM stock')).toEqual([{ available: 5 }]);
    });

    it('provides local transactions', async () => {
      const gid = newGid();
      await app.get<Transactions<Sql>>(Transactions).run((tx) => writeEffect(tx, { gid, op: 'own' }));
      expect(await plain.effects(gid)).toEqual(['own']);
    });

    it('answers reconciliation and operators', async () => {
      const invariants = await call({ gid: newGid(), contract: 'shop.reconcile', op: 'invariants', payload: {} });
      expect(invariants.body).toMatchObject({ violations: [{ invariant: 'there is stock', name: 'tea' }] });
      const get = async (path: string) => answeredBy(await fetch(`${await app.getUrl()}/assent/${path}`));
      expect([await get('dead-letters'), await get('outbox/tea.sold/none')]).toMatchObject([
        { body: { letters: [] } },
        { status: 404, body: { code: 'message_unknown' } },
      ]);
    });
  });
});

describe('a Nest application without a database', () => {
  @Injectable()
  class Flows {
    @Saga('signup')
    async signup(_payload: unknown, saga: SagaContext): Promise<void> {
      await saga.step('mail.send', {});
    }
  }
  @SagaStep('greet', { action: () => [] })
  class Greet {}
  const imports = [ParticipantModule.forRoot({ name: 'flows', keys: KEY })];

  it('hosts saga functions', async () => {
    const app = await start({ imports, providers: [Flows] });
    const words = { gid: newGid(), contract: 'flows.signup', op: 'next', branch: '_initiator', payload: { payload: {}, steps: {} } };
    const answer = await callAt(await app.getUrl(), words).finally(() => app.close());
    expect(answer).toMatchObject({ status: 202, body: { steps: { 'mail.send': { contract: 'mail.send' } } } });
  });

  it('fails to start with a branch', () =>
    expect(start({ imports, providers: [Greet] })).rejects.toThrow('The branch "greet" needs a database'));
});
