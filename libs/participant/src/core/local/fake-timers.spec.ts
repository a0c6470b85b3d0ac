/** A local transaction in an application's test that has replaced all timers, including `process.nextTick`. */
import { sqliteDriver } from '@assent/database/sqlite';
import { Test } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { LocalTransactions, ParticipantModule } from '../../index.js';

const keys = `whsec_${Buffer.alloc(32, 1).toString('base64')}`;

afterEach(() => jest.useRealTimers());

it('commits under the fake timers of the test runner', async () => {
  const imports = [
    TypeOrmModule.forRoot({ type: 'better-sqlite3', database: ':memory:', driver: sqliteDriver() }),
    ParticipantModule.forRoot({ name: 'shop', keys, isolationLevel: 'READ COMMITTED', createTables: true }),
  ];
  const module = await Test.createTestingModule({ imports }).compile();
  const app = await module.createNestApplication({ logger: false }).init();
  jest.useFakeTimers();
  const rows: unknown = await app.get(LocalTransactions).run((manager) => manager.query('SELECT 1 AS one'));
  jest.useRealTimers();
  await app.close();
  expect(rows).toEqual([{ one: 1 }]);
});
