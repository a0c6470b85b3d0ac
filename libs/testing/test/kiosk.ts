/** A correct checkout on the real library and SQLite. A test replaces one of its parts to plant a bug. */
import { AssentClient } from '@assent/client';
import { sqliteOptions } from '@assent/database/sqlite';
import {
  Action,
  type BranchContext,
  Compensate,
  ParticipantModule,
  participantMigrations,
  Saga,
  type SagaContext,
  SagaStep,
} from '@assent/participant';
import { type INestApplication, Injectable } from '@nestjs/common';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { DataSource, type EntityManager } from 'typeorm';
import { TestCoordinator } from '../src/index.js';

/** What a handler can reach. `memory` lives as long as the application. */
type Reach = BranchContext & { readonly memory: Map<string, number>; readonly pool: DataSource };

export interface Parts {
  readonly take: (reach: Reach) => unknown;
  readonly putBack: (reach: Reach) => unknown;
  readonly checkout: (saga: SagaContext) => Promise<unknown>;
}

/** The books of a payment provider, which applies each key once. */
export const payments = new Map<string, number>();
export const mails = new Set<string>();
export const pay = (key: string, cents: number) => void payments.set(key, cents);
export const sell = (manager: Pick<EntityManager, 'query'>, count: number) => manager.query('UPDATE books SET sold = sold + ?', [count]);
export const take = (saga: SagaContext, payload: object = {}) => saga.step('kiosk.take', payload);
export const charge = (saga: SagaContext) => saga.run('card', ({ key }) => pay(key, 5), { undo: (_, { key }) => pay(key, -5) });
export const mail = (saga: SagaContext) => saga.run('mail', ({ key }) => void mails.add(key), { undo: 'none' });

const correct: Parts = {
  take: ({ manager }) => sell(manager, 1),
  putBack: ({ manager }) => sell(manager, -1),
  checkout: async (saga) => [await take(saga), await charge(saga)],
};
let parts = correct;

@SagaStep('kiosk.take')
class Take {
  private readonly memory = new Map<string, number>();

  constructor(private readonly pool: DataSource) {}

  @Action()
  async take(_order: object, branch: BranchContext): Promise<void> {
    await parts.take({ ...branch, memory: this.memory, pool: this.pool });
  }

  @Compensate()
  async putBack(_order: object, branch: BranchContext): Promise<void> {
    await parts.putBack({ ...branch, memory: this.memory, pool: this.pool });
  }
}

@Injectable()
class Checkout {
  @Saga('kiosk.checkout')
  run(_order: object, saga: SagaContext) {
    return parts.checkout(saga);
  }
}

export class Kiosk {
  readonly coordinator = new TestCoordinator({ 'mail.send': (_mail, { gid }) => void mails.add(gid) }, { handlerTimeoutMs: 60_000 });
  private app: INestApplication | undefined;

  constructor(private readonly file: string) {}

  async restart(): Promise<void> {
    await this.close();
    const module = await Test.createTestingModule({
      imports: [
        TypeOrmModule.forRoot({ ...sqliteOptions(this.file), migrations: participantMigrations, migrationsRun: true, retryAttempts: 0 }),
        ParticipantModule.forRoot({
          name: 'kiosk',
          isolationLevel: 'READ COMMITTED',
          coordinator: this.coordinator,
          errorDetails: 'withheld',
        }),
      ],
      providers: [Take, Checkout],
    }).compile();
    await module.get(DataSource).query('CREATE TABLE IF NOT EXISTS books AS SELECT 0 AS sold');
    this.app = await module.createNestApplication(new FastifyAdapter(), { logger: false }).init();
  }

  async close(): Promise<void> {
    await this.app?.close();
  }

  async reset(planted: Partial<Parts>): Promise<void> {
    parts = { ...correct, ...planted };
    payments.clear();
    mails.clear();
    await this.app!.get(DataSource).query('UPDATE books SET sold = 0');
  }

  order(policy = 'patient') {
    return this.app!.get(AssentClient).saga('checkout', { policy }).code('kiosk.checkout', {}).run({ wait: 'final' });
  }

  async books() {
    const [{ sold }] = await this.app!.get(DataSource).query<[{ sold: number }]>('SELECT sold FROM books');
    return { sold, paid: [...payments.values()].reduce((sum, cents) => sum + cents, 0), mails: mails.size };
  }
}
