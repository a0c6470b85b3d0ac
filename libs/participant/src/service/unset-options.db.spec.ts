/** What a service gets that sets no option, judged by its effects, also if it has only event handlers. */
import { AssentClient } from '@assent/client';
import { AssentModule } from '@assent/client/nest';
import { TestCoordinator } from '@assent/testing';
import { type DynamicModule, type INestApplication, Injectable, NotFoundException } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { defer, of } from 'rxjs';
import { DataSource } from 'typeorm';
import { describeOn, mariadb } from '../../../../test/support/databases.js';
import { until } from '../../../../test/support/until.js';
import { migrations, type OpenedDatabase, openOn } from '../../test/support/data-sources.js';
import { writeEffect } from '../../test/support/plain-pools.js';
import { newGid, readersOf } from '../../test/support/running-service.js';
import { OnMessage, type ServiceEvent } from '../bindings/nest-typeorm/outcomes.js';
import {
  Action,
  type BranchContext,
  Inbox,
  type OutcomeContext,
  OutcomesModule,
  outcomeMigrations,
  ParticipantModule,
  Saga,
  type SagaContext,
  SagaStep,
} from '../index.js';
import type { ParticipantSetup } from './options.js';

@SagaStep('shop.take', { compensate: 'none' })
class Take {
  @Action()
  take({ sku }: { sku: string }, branch: BranchContext) {
    if (sku !== 'tea' && branch.attempt === 1) throw new NotFoundException();
    return defer(() => writeEffect(branch.manager, branch));
  }
}

@Injectable()
class Orders {
  /** A date that becomes a string is one of the doubts that stop a saga. */
  @Saga('shop.date')
  async date(_order: object, saga: SagaContext) {
    await saga.value('now', () => new Date());
  }

  @OnMessage('order.placed', { consumer: 'notes' })
  note({ id }: ServiceEvent, { manager }: OutcomeContext) {
    return defer(() => writeEffect(manager, { gid: id, op: 'note' }));
  }
}

const ALL = { strict: true, observables: true, toRejection: true, ownConnections: true, propagation: true };

/** Rethrows any other error than the expected one. */
async function failsWith(text: string, work: Promise<unknown>): Promise<boolean> {
  try {
    await work;
    return false;
  } catch (error) {
    if (String(error).includes(text)) return true;
    throw error;
  }
}

async function effectsIn(app: INestApplication) {
  const assent = app.get(AssentClient);
  const take = (sku: string) => assent.saga('order').step('shop.take', { sku }).run({ wait: 'final' });
  const taken = await take('tea');
  const missing = await take('ink');
  const effects = await readersOf(app.get(DataSource)).effects(taken.gid);
  return {
    observables: effects.length === 1,
    toRejection: missing.rejection?.code === 'HTTP_404',
    ownConnections: await hasUntouchedSessions(app),
    propagation: await failsWith(
      'PropagationError',
      assent.globalTransaction('lazy', async () => of(1)),
    ),
    strict: await failsWith('strict', assent.saga('date').code('shop.date', {}).run({ wait: 'final' })),
  };
}

async function hasUntouchedSessions(app: INestApplication): Promise<boolean> {
  const sql = 'SELECT 1 FROM DUAL WHERE @@SESSION.innodb_lock_wait_timeout = @@GLOBAL.innodb_lock_wait_timeout';
  const rows = await app.get(DataSource).query<unknown[]>(sql);
  return rows.length === 1;
}

async function awaitsEventHandler(app: INestApplication): Promise<boolean> {
  const id = newGid();
  await app.get(Inbox).receive(JSON.stringify({ service: 'order', topic: 'order.placed', id, key: null, seq: 1, atMs: Date.now() }));
  const effects = await readersOf(app.get(DataSource)).effects(id);
  return effects.length === 1;
}

describeOn(mariadb, 'a service without options', () => {
  let database: OpenedDatabase;
  let app: INestApplication;

  beforeAll(async () => {
    database = await openOn(mariadb)({ migrations: [...migrations, ...outcomeMigrations] });
  });
  afterEach(() => app.close());
  afterAll(() => database.drop());

  const participant = (options: Partial<ParticipantSetup>) =>
    ParticipantModule.forRoot({
      name: 'shop',
      isolationLevel: 'READ COMMITTED',
      coordinator: new TestCoordinator({}, { handlerTimeoutMs: 60_000 }),
      ...options,
    });
  const consumers = () => OutcomesModule.forRoot({ name: 'shop', nats: null });

  async function start(...modules: DynamicModule[]): Promise<void> {
    const imports = [TypeOrmModule.forRoot({ ...database.options, retryAttempts: 0 }), ...modules];
    const module = await Test.createTestingModule({ imports, providers: [Take, Orders] }).compile();
    app = await module.createNestApplication({ logger: false }).init();
  }

  it.each([{}, { repositories: 'transactional' }] as const)('has every safeguard, with %j', async (more) => {
    await start(participant(more));
    expect(await effectsIn(app)).toEqual(ALL);
  });

  it.each(['toRejection', 'ownConnections'])('loses only %s if that is false, in all its modules', async (option) => {
    await start(AssentModule.forRoot(), consumers(), participant({ [option]: false }));
    expect(await effectsIn(app)).toEqual({ ...ALL, [option]: false });
    expect(await awaitsEventHandler(app)).toBe(true);
  });

  it("awaits the Observable of an event handler without a participant, and leaves the application's sessions alone", async () => {
    await start(consumers());
    expect(await awaitsEventHandler(app)).toBe(true);
    expect(await hasUntouchedSessions(app)).toBe(true);
  });

  it('holds an event that has passed its predecessor without a participant', async () => {
    await start(consumers());
    const [key, firstId, secondId] = [newGid(), newGid(), newGid()];
    const first = { service: 'order', topic: 'order.placed', id: firstId, key, seq: 1, atMs: Date.now() };
    const { effects } = readersOf(app.get(DataSource));
    await app.get(Inbox).receive({ ...first, id: secondId, seq: 2, after: [first] });
    expect(await effects(secondId)).toEqual([]);
    await app.get(Inbox).receive({ ...first, after: [] });
    await until('the held event has taken effect', async () => (await effects(secondId)).length === 1);
  });
});
