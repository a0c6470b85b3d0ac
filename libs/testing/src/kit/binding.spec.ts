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

async function deploy(): Promise<AssentClient> {
  await app?.close();
  const module = await Test.createTestingModule({
    imports: [
      TypeOrmModule.forRoot({ ...sqliteOptions(':memory:'), migrations: participantMigrations, migrationsRun: true, retryAttempts: 0 }),
      ParticipantModule.forRoot({ name: 'bank', isolationLevel: 'READ COMMITTED', coordinator }),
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
  it('commits', async () => {
    const assent = await deploy();
    loseResponses();

    const { gid } = await start(assent);
    await coordinator.settle();

    expect(await assent.get(gid)).toMatchObject({ status: 'committed', mixed: false });
    expect(await accounts()).toEqual([{ sender: 90, receiver: 10 }]);
  });
});

it('ends mixed if the caller has chosen the deadline', async () => {
  const assent = await deploy();
  loseResponses();

  const { gid } = await assent.handle(Transfer).start({}, { deadlineMs: 30_000 });
  await coordinator.settle();

  expect(await assent.get(gid)).toMatchObject({ status: 'aborted', mixed: true });
});

it('resumes a list that an earlier release has started without a policy', async () => {
  const assent = await deploy();
  const { policy: _added, ...withoutPolicy } = listed(assent, 'transfer-1').request();
  await assent.begin(withoutPolicy);

  const repeated = await listed(assent, 'transfer-1').run();

  expect(repeated).toMatchObject({ resumed: true });
});

it.each([
  [false, 1],
  [true, 0],
])('with the option in the call: %s, warns %i times of the credit', async (isMarked, count) => {
  const transfer = (await deploy()).handle(Transfer);

  await transfer.run({ isMarked });
  await transfer.run({ isMarked });

  expect(warnings.filter((line) => line.includes('bank.credit has no compensation'))).toHaveLength(count);
});
