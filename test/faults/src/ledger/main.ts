/** A service with the step `ledger.pay`, which sends its statements in the way that LEDGER_WAY names. `/runs` counts its handler's runs. */
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { Controller, Get, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { TypeOrmModule } from '@nestjs/typeorm';
import { Action, type BranchContext, ParticipantModule, SagaStep } from 'assent/participant';
import { BusinessRejection, createParticipant, guardPool, poolDatabase } from 'assent/participant/standalone';
import mysql from 'mysql2/promise';
import { z } from 'zod';
import { pay, type Sender, ways } from './ways.js';

const env = z
  .object({ LEDGER_WAY: z.string(), LEDGER_PORT: z.coerce.number(), LEDGER_DATABASE_URL: z.string(), LEDGER_KEY: z.string() })
  .parse(process.env);
const way = ways[env.LEDGER_WAY]!;
const names = { name: 'ledger', keys: env.LEDGER_KEY };
const isolationLevel = 'REPEATABLE READ';

const Payment = z.object({ amount: z.number() });
type Payment = z.infer<typeof Payment>;

let runs = 0;

async function handle({ amount }: Payment, gid: string, tx: object): Promise<void> {
  runs += 1;
  if (!(await pay(way, tx as Sender, gid, amount))) throw new BusinessRejection('NO_FUNDS', 'the balance is too low');
}

@SagaStep('pay', { payload: Payment, compensate: 'none' })
class Pay {
  @Action()
  action(payment: Payment, { gid, manager }: BranchContext): Promise<void> {
    return handle(payment, gid, manager);
  }
}

@Controller()
class Runs {
  @Get('runs')
  count(): number {
    return runs;
  }
}

async function serveWithTypeorm(): Promise<void> {
  @Module({
    imports: [
      TypeOrmModule.forRoot({ type: 'mariadb', url: env.LEDGER_DATABASE_URL }),
      ParticipantModule.forRoot({ ...names, isolationLevel }),
    ],
    controllers: [Runs],
    providers: [Pay],
  })
  class Ledger {}
  const app = await NestFactory.create(Ledger);
  await app.listen(env.LEDGER_PORT, '127.0.0.1');
}

async function serveWithDriver(): Promise<void> {
  // Only test/clients has the package `mariadb`, whose pool is created like that of mysql2.
  const ofClients = createRequire(new URL('../../../../../test/clients/', import.meta.url));
  const driver = way.client === 'mariadb' ? (ofClients('mariadb') as typeof mysql) : mysql;
  const { hostname, port, username, pathname } = new URL(env.LEDGER_DATABASE_URL);
  const pool = driver.createPool({ host: hostname, port: Number(port), user: username, database: pathname.slice(1), ...way.options });
  const ledger = createParticipant({ ...names, database: { ...poolDatabase(guardPool(pool)), isolationLevel } });
  ledger.step('pay', { payload: Payment, action: (payment, { gid, tx }) => handle(payment, gid, tx), compensate: 'none' });
  await ledger.start();
  const server = createServer((request, response) => ledger.listener(request, response, () => response.end(String(runs))));
  server.listen(env.LEDGER_PORT, '127.0.0.1');
}

void (way.client === 'typeorm' ? serveWithTypeorm() : serveWithDriver());
