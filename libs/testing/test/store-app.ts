/** A small Nest application with the real library: saga steps, sagas as code, an outbox, and a payment provider outside its database. */

import { AssentClient } from '@assent/client';
import { AssentModule } from '@assent/client/nest';
import { sqliteOptions } from '@assent/database/sqlite';
import {
  Action,
  type BranchContext,
  BusinessRejection,
  Compensate,
  Outbox,
  OutboxModule,
  outboxMigrations,
  ParticipantModule,
  participantMigrations,
  Saga,
  type SagaContext,
  SagaStep,
} from '@assent/participant';
import { type INestApplication, Inject, Injectable } from '@nestjs/common';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { DataSource } from 'typeorm';
import { COORDINATOR, type TestCoordinator } from '../src/index.js';

export const DAY = 86_400_000;

interface Entry {
  readonly amount: number;
}

/** It charges once for each key, and remembers refunded keys. */
@Injectable()
export class Provider {
  readonly charges = new Map<string, number>();

  charge(key: string, amount: number): { readonly id: string } {
    if (!this.charges.has(key)) this.charges.set(key, amount);
    return { id: key };
  }

  refund(id: string): void {
    this.charges.set(id, 0);
  }

  get total(): number {
    return [...this.charges.values()].reduce((sum, amount) => sum + amount, 0);
  }
}

@SagaStep('store.book')
class Book {
  @Action()
  async book({ amount }: Entry, { manager }: BranchContext): Promise<void> {
    if (amount < 0) throw new BusinessRejection('NEGATIVE', 'The amount is negative.');
    await manager.query('UPDATE books SET total = total + ?', [amount]);
  }

  @Compensate()
  async reverse({ amount }: Entry, { manager }: BranchContext): Promise<void> {
    await manager.query('UPDATE books SET total = total - ?', [amount]);
  }
}

/** The bug: a rollback of the local transaction does not undo the charge, and the barrier then skips the compensation. */
@SagaStep('store.chargeInAction')
class ChargeInAction {
  constructor(private readonly provider: Provider) {}

  @Action()
  charge({ amount }: Entry, { gid }: BranchContext): void {
    this.provider.charge(gid, amount);
  }

  @Compensate()
  refund(_entry: Entry, { gid }: BranchContext): void {
    this.provider.refund(gid);
  }
}

@SagaStep('store.forward', { compensate: 'none' })
class Forward {
  constructor(
    @Inject(Outbox) private readonly outbox: Outbox,
    private readonly assent: AssentClient,
  ) {}

  @Action()
  async forward(entry: Entry, { manager }: BranchContext): Promise<void> {
    await this.outbox.begin(manager, this.assent.message('forwarded').deliver('store.book', entry));
  }
}

@Injectable()
export class Sagas {
  constructor(private readonly provider: Provider) {}

  @Saga('store.checkout')
  async checkout({ amount }: Entry, saga: SagaContext) {
    await saga.child('store.split', { amount });
    const approval = await saga.signal('approved', { timeoutMs: 3 * DAY });
    if (approval === undefined) throw new BusinessRejection('NOT_APPROVED', 'Nobody has answered.');
    await saga.run('card', ({ key }) => this.provider.charge(key, amount), { undo: ({ id }) => this.provider.refund(id) });
    await saga.sleep(7 * DAY);
    await saga.step('mail.send', { amount });
    return { approval };
  }

  @Saga('store.split')
  async split({ amount }: Entry, saga: SagaContext): Promise<void> {
    await Promise.all([
      saga.step('store.book', { amount: 1 }, { id: 'fee' }),
      saga.step('store.book', { amount: amount - 1 }, { id: 'rest' }),
    ]);
  }

  /** The bug: the charge ignores the idempotency key of the step. */
  @Saga('store.careless')
  async careless({ amount }: Entry, saga: SagaContext): Promise<void> {
    const charge = () => this.provider.charge(`charge-${this.provider.charges.size}`, amount);
    await saga.run('card', charge, { undo: ({ id }) => this.provider.refund(id) });
  }

  @Saga('store.patient')
  async patient(_entry: object, saga: SagaContext): Promise<void> {
    await saga.signal('approved');
  }

  @Saga('store.versioned', { version: 3 })
  async versioned(_entry: object, saga: SagaContext): Promise<void> {
    await saga.sleep(1);
  }

  @Saga('store.mistyped')
  async mistyped(_entry: object, saga: SagaContext): Promise<void> {
    await saga.step('store.boko', {});
  }
}

/** The options name a separate coordinator, which the test replaces. */
export async function startStore(coordinator: TestCoordinator, file: string): Promise<INestApplication> {
  const database = { ...sqliteOptions(file), migrations: [...participantMigrations, ...outboxMigrations], migrationsRun: true };
  const keys = `whsec_${Buffer.from('a key of thirty-two random bytes').toString('base64')}`;
  const module = await Test.createTestingModule({
    imports: [
      TypeOrmModule.forRoot({ ...database, retryAttempts: 0 }),
      ParticipantModule.forRoot({
        name: 'store',
        isolationLevel: 'READ COMMITTED',
        keys,
        coordinator: { urls: ['http://coordinator.invalid'] },
      }),
      OutboxModule.forRoot({}),
      AssentModule.forRoot(),
    ],
    providers: [Provider, Book, ChargeInAction, Forward, Sagas],
  })
    .overrideProvider(COORDINATOR)
    .useValue(coordinator)
    .compile();
  await module.get(DataSource).query('CREATE TABLE books AS SELECT 0 AS total');
  return module.createNestApplication(new FastifyAdapter(), { logger: false }).init();
}
