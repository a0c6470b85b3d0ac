/** `underEveryFault` with a saga that reserves through a NestJS class, on the real library and SQLite. */
import { AssentClient } from '@assent/client';
import { sqliteOptions } from '@assent/database/sqlite';
import {
  type BranchContext,
  Cancel,
  Confirm,
  ParticipantModule,
  participantMigrations,
  Saga,
  type SagaContext,
  TccBranch,
  Try,
} from '@assent/participant';
import { type INestApplication, Injectable } from '@nestjs/common';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { DataSource } from 'typeorm';
import { TestCoordinator } from '../index.js';

type Held = { readonly held: number };

const correct = {
  confirm: 'UPDATE stock SET reserved = reserved - ?, sold = sold + 2',
  cancel: 'UPDATE stock SET reserved = reserved - ?',
};
let statements = correct;

@TccBranch('shop.reserve')
class Reserve {
  @Try()
  async reserve({ quantity }: { quantity: number }, { manager }: BranchContext): Promise<Held> {
    await manager.query('UPDATE stock SET reserved = reserved + ?', [quantity]);
    return { held: quantity };
  }

  @Confirm()
  async sell(_line: object, { manager, forwardResult }: BranchContext<Held>): Promise<void> {
    await manager.query(statements.confirm, [forwardResult?.held]);
  }

  @Cancel()
  async release(_line: object, { manager, forwardResult }: BranchContext<Held>): Promise<void> {
    await manager.query(statements.cancel, [forwardResult?.held]);
  }
}

@Injectable()
class Checkout {
  @Saga('shop.checkout')
  async run(_order: object, saga: SagaContext) {
    const { held } = await saga.try(Reserve, { quantity: 2 }, { attempts: 5 });
    return held satisfies number;
  }
}

const coordinator = new TestCoordinator({}, { handlerTimeoutMs: 60_000 });
let app: INestApplication;
const query = (sql: string) => app.get(DataSource).query<unknown>(sql);

beforeAll(async () => {
  const module = await Test.createTestingModule({
    imports: [
      TypeOrmModule.forRoot({ ...sqliteOptions(':memory:'), migrations: participantMigrations, migrationsRun: true, retryAttempts: 0 }),
      ParticipantModule.forRoot({ name: 'shop', isolationLevel: 'READ COMMITTED', coordinator }),
    ],
    providers: [Reserve, Checkout],
  }).compile();
  app = await module.createNestApplication(new FastifyAdapter(), { logger: false }).init();
  await query('CREATE TABLE stock AS SELECT 0 AS reserved, 0 AS sold');
});
afterAll(() => app.close());

function underEveryFault(planted: Partial<typeof correct>) {
  statements = { ...correct, ...planted };
  return coordinator.underEveryFault({
    before: () => query('UPDATE stock SET reserved = 0, sold = 0'),
    run: () => app.get(AssentClient).handle(Checkout).run({}),
    async check({ transactions: [{ status }] }) {
      expect(await query('SELECT * FROM stock')).toEqual([{ reserved: 0, sold: status === 'committed' ? 2 : 0 }]);
    },
  });
}

it('passes a correct branch, and runs its try, its confirm and its cancel', async () => {
  const report = await underEveryFault({});
  expect(report).toMatchObject({ warnings: [], neverRan: [] });
});

it('finds a cancel that releases too little, and does not call it a compensation', async () => {
  const running = underEveryFault({ cancel: `${correct.cancel} + 1` });
  await expect(running).rejects.toThrow('This fault usually reveals a cancel that does not release exactly what its try reserved.');
});

it('stops at a confirm that keeps failing, although its try has a limit of its own', async () => {
  const running = underEveryFault({ confirm: 'UPDATE missing SET sold = ?' });
  await expect(running).rejects.toThrow(/shop.reserve confirm fails with .*no such table.*this call kept failing/s);
});
