/** A transfer whose credit has no compensation meets an outage, on the real library and SQLite. */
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
import { DataSource } from 'typeorm';
import { TestCoordinator } from '../index.js';

@SagaStep('bank.debit')
class Debit {
  @Action()
  async take(_transfer: object, { manager }: BranchContext): Promise<void> {
    await manager.query('UPDATE accounts SET sender = sender - 10');
  }

  @Compensate()
  async refund(_transfer: object, { manager }: BranchContext): Promise<void> {
    await manager.query('UPDATE accounts SET sender = sender + 10');
  }
}

@SagaStep('bank.credit', { compensate: 'none' })
class Credit {
  @Action()
  async give(_transfer: object, { manager }: BranchContext): Promise<void> {
    await manager.query('UPDATE accounts SET receiver = receiver + 10');
  }
}

@Injectable()
class Transfer {
  @Saga('bank.transfer')
  async run({ isMarked = true }: { isMarked?: boolean }, saga: SagaContext) {
    await saga.step(Debit, {});
    await saga.step(Credit, {}, isMarked ? { compensate: 'none' } : {});
  }
}

const coordinator = new TestCoordinator({}, { handlerTimeoutMs: 60_000 });
const warnings: string[] = [];
let app: INestApplication | undefined;

async function deploy(defaults: '0.8' | '0.9'): Promise<AssentClient> {
  await app?.close();
  const module = await Test.createTestingModule({
    imports: [
      TypeOrmModule.forRoot({ ...sqliteOptions(':memory:'), migrations: participantMigrations, migrationsRun: true, retryAttempts: 0 }),
      ParticipantModule.forRoot({ name: 'bank', isolationLevel: 'READ COMMITTED', coordinator, defaults }),
    ],
    providers: [Debit, Credit, Transfer],
  }).compile();
  const logger = { log: () => undefined, error: () => undefined, warn: (line: unknown) => warnings.push(JSON.stringify(line)) };
  app = await module.createNestApplication(new FastifyAdapter(), { logger }).init();
  await app.get(DataSource).query('CREATE TABLE accounts AS SELECT 100 AS sender, 0 AS receiver');
  return app.get(AssentClient);
}

const accounts = () => app!.get(DataSource).query<unknown>('SELECT * FROM accounts');
const loseResponses = () => coordinator.inject({ kind: 'response_lost', contract: Credit, forMs: 36_000 });
const listed = (assent: AssentClient, gid?: string) =>
  assent.saga('transfer', { gid }).step(Debit, {}).step(Credit, {}, { compensate: 'none' });

afterEach(async () => {
  await coordinator.reset();
  warnings.length = 0;
});
afterAll(() => app?.close());

describe.each([
  ['a saga function', (assent: AssentClient) => assent.handle(Transfer).start({})],
  ['a list of steps', (assent: AssentClient) => listed(assent).run()],
])('%s whose credit is not answered for 36 seconds', (_, start) => {
  it.each([
    ['0.9', 'committed', 90],
    ['0.8', 'aborted', 100],
  ] as const)('under %s ends %s', async (defaults, status, sender) => {
    const assent = await deploy(defaults);
    loseResponses();

    const { gid } = await start(assent);
    await coordinator.settle();

    expect(await assent.get(gid)).toMatchObject({ status, mixed: false });
    expect(await accounts()).toEqual([{ sender, receiver: 10 }]);
  });
});

it('ends mixed if the caller has chosen the deadline', async () => {
  const assent = await deploy('0.9');
  loseResponses();

  const { gid } = await assent.handle(Transfer).start({}, { deadlineMs: 30_000 });
  await coordinator.settle();

  expect(await assent.get(gid)).toMatchObject({ status: 'aborted', mixed: true });
});

it('resumes a list that was started before its policy became patient', async () => {
  await listed(await deploy('0.8'), 'transfer-1').run({ wait: 'final' });

  const repeated = await listed(await deploy('0.9'), 'transfer-1').run();

  expect(repeated).toMatchObject({ resumed: true, policy: { name: 'standard' } });
});

it.each([
  ['0.9', false, 1],
  ['0.9', true, 0],
  ['0.8', false, 0],
] as const)('under %s, with the option in the call: %s, warns %i times of the credit', async (defaults, isMarked, count) => {
  const transfer = (await deploy(defaults)).handle(Transfer);

  await transfer.run({ isMarked });
  await transfer.run({ isMarked });

  expect(warnings.filter((line) => line.includes('bank.credit has no compensation'))).toHaveLength(count);
});
