import { Test } from '@nestjs/testing';
import { getDataSourceToken, TypeOrmModule } from '@nestjs/typeorm';
import type { DataSource } from 'typeorm';
import { migrations, openSqlite } from '../../../test/support/data-sources.js';
import { OutcomesModule } from '../../bindings/nest-typeorm/modules.js';
import { CreateOutbox1767000000000 } from '../../databases/migrations/outbox.migration.js';
import { CreateOutcomeTables1764000000100, WidenNewestVersion1767000000100 } from '../../databases/migrations/outcomes.migration.js';
import { OutboxModule, ParticipantModule } from '../../index.js';

it('A start adds what a service lacks that lists the migrations of an earlier release one by one', async () => {
  const listed = [...migrations, CreateOutcomeTables1764000000100, WidenNewestVersion1767000000100, CreateOutbox1767000000000];
  const database = await openSqlite()({ migrations: listed });
  const modules = [
    OutcomesModule.forRoot({ name: 'shop', nats: null }),
    ParticipantModule.forRoot({ name: 'shop', isolationLevel: 'READ COMMITTED', keys: [] }),
    OutboxModule.forRoot(),
  ];
  const start = async () => {
    const imports = [TypeOrmModule.forRoot({ ...database.options, retryAttempts: 0 }), ...modules];
    return (await Test.createTestingModule({ imports }).compile()).init();
  };
  await (await start()).close();
  const app = await start();
  const tables = 'SELECT source, event_id FROM outcome_newest, outcome_inbox, outbox_used_id';
  expect(await app.get<DataSource>(getDataSourceToken()).query(tables)).toEqual([]);
  await app.close();
  await database.drop();
});
