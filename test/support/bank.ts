/** A bank as one Nest application, in two versions, for tests and measurements of embedded coordinators. A transfer is a saga as code. */
import { Body, Controller, Get, HttpCode, HttpException, Injectable, Module, Post } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { TypeOrmModule } from '@nestjs/typeorm';
import { AssentClient } from 'assent/client';
import { AssentModule } from 'assent/client/nest';
import {
  Action,
  type BranchContext,
  BusinessRejection,
  Compensate,
  ParticipantModule,
  type ParticipantSetup,
  participantMigrations,
  Saga,
  type SagaContext,
  SagaStep,
} from 'assent/participant';

export interface BankSettings extends Pick<ParticipantSetup, 'coordinator' | 'keys'> {
  /** Version 2 adds the step `bank.fee`, the saga `bank.express`, and a last step to `bank.transfer`. */
  readonly version: 1 | 2;
  /** A database with the table `account`, on PostgreSQL, MySQL or MariaDB. */
  readonly database: string;
  readonly port: number;
}

export interface Transfer {
  readonly from: number;
  readonly to: number;
  readonly amount: number;
}

export interface TransferRequest extends Transfer {
  readonly gid: string;
  readonly saga: 'bank.transfer' | 'bank.express';
}

/** The statements that create accounts with the ids 1 to `count`. Deposits to other accounts are rejected. */
export function accountsOf(count: number, balance: number): readonly string[] {
  const rows = Array.from({ length: count }, (_, at) => `(${at + 1}, ${balance})`);
  return ['CREATE TABLE account (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL)', `INSERT INTO account VALUES ${rows.join(', ')}`];
}

export const EXPRESS_FEE = 1;

/** Returns whether the account exists. */
async function add({ manager }: BranchContext, id: number, amount: number): Promise<boolean> {
  const runner = manager.queryRunner!;
  const [first, second] = manager.dataSource.options.type === 'postgres' ? ['$1', '$2'] : ['?', '?'];
  const { affected } = await runner.query(`UPDATE account SET balance = balance + ${first} WHERE id = ${second}`, [amount, id], true);
  return affected === 1;
}

@SagaStep('bank.withdraw')
class Withdraw {
  @Action()
  async withdraw({ from, amount }: Transfer, branch: BranchContext): Promise<void> {
    await add(branch, from, -amount);
  }

  @Compensate()
  async refund({ from, amount }: Transfer, branch: BranchContext): Promise<void> {
    await add(branch, from, amount);
  }
}

@SagaStep('bank.deposit')
class Deposit {
  @Action()
  async deposit({ to, amount }: Transfer, branch: BranchContext): Promise<void> {
    if (!(await add(branch, to, amount))) throw new BusinessRejection('NO_ACCOUNT', `There is no account ${to}`);
  }

  @Compensate()
  async takeBack({ to, amount }: Transfer, branch: BranchContext): Promise<void> {
    await add(branch, to, -amount);
  }
}

@SagaStep('bank.fee')
class Fee {
  @Action()
  async charge({ from }: Transfer, branch: BranchContext): Promise<void> {
    await add(branch, from, -EXPRESS_FEE);
  }

  @Compensate()
  async waive({ from }: Transfer, branch: BranchContext): Promise<void> {
    await add(branch, from, EXPRESS_FEE);
  }
}

async function move(transfer: Transfer, saga: SagaContext): Promise<void> {
  await saga.step('bank.withdraw', transfer);
  await saga.step('bank.deposit', transfer);
}

@Injectable()
class FirstSagas {
  @Saga('bank.transfer')
  transfer(transfer: Transfer, saga: SagaContext): Promise<void> {
    return move(transfer, saga);
  }
}

@Injectable()
class SecondSagas {
  @Saga('bank.transfer')
  async transfer(transfer: Transfer, saga: SagaContext): Promise<void> {
    await move(transfer, saga);
    await saga.sleep(100);
  }

  @Saga('bank.express')
  async express(transfer: Transfer, saga: SagaContext): Promise<void> {
    await saga.step('bank.fee', transfer);
    await move(transfer, saga);
  }
}

@Controller()
class BankController {
  constructor(private readonly assent: AssentClient) {}

  @Get('ready')
  ready(): void {
    // The application listens only once it accepts transactions.
  }

  /** Responds with 202 while the transfer has not ended. */
  @Post('transfers')
  @HttpCode(200)
  async transfer(@Body() { gid, saga, ...transfer }: TransferRequest): Promise<object> {
    const { status } = await this.assent.saga('transfer', { gid }).code(saga, transfer).run({ wait: 'final' });
    if (status !== 'committed' && status !== 'aborted') throw new HttpException({ status }, 202);
    return { status };
  }

  /** Starts the transfer, and then blocks the event loop. */
  @Post('hang')
  async hang(@Body() { gid, saga, forMs, ...transfer }: TransferRequest & { readonly forMs: number }): Promise<void> {
    await this.assent.saga('transfer', { gid }).code(saga, transfer).run();
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, forMs);
  }
}

/** Returns the application once it listens. SIGTERM stops it gracefully. */
export async function startBank({ version, database, port, coordinator, keys }: BankSettings): Promise<NestFastifyApplication> {
  const type = database.startsWith('postgres') ? 'postgres' : 'mysql';

  @Module({
    imports: [
      TypeOrmModule.forRoot({ type, url: database, migrations: participantMigrations, migrationsRun: true }),
      ParticipantModule.forRoot({ name: 'bank', isolationLevel: 'READ COMMITTED', coordinator, keys }),
      AssentModule.forRoot(),
    ],
    controllers: [BankController],
    providers: [Withdraw, Deposit, ...(version === 1 ? [FirstSagas] : [Fee, SecondSagas])],
  })
  class BankModule {}

  const app = await NestFactory.create<NestFastifyApplication>(BankModule, new FastifyAdapter(), { logger: ['warn', 'error'] });
  await app.enableShutdownHooks().listen(port, '127.0.0.1');
  return app;
}
