import { Test } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { migrations, openSqlite } from '../../../test/support/data-sources.js';
import { OutcomesModule } from '../../bindings/nest-typeorm/modules.js';
import { CreateOutbox1767000000000 } from '../../databases/migrations/outbox.migration.js';
import { CreateOutcomeTables1764000000100, WidenNewestVersion1767000000100 } from '../../databases/migrations/outcomes.migration.js';
import { OutboxModule, ParticipantModule } from '../../index.js';

it.each([
  ['outboxMigrations', () => OutboxModule.forRoot()],
  ['outcomeMigrations', () => OutcomesModule.forRoot({ name: 'shop', nats: null })],
])('A start with outdated tables is refused, and names the list %s', async (list, feature) => {
  const listed = [...migrations, CreateOutcomeTables1764000000100, WidenNewestVersion1767000000100, CreateOutbox1767000000000];
  const database = await openSqlite()({ migrations: listed });
  const participant = ParticipantModule.forRoot({ name: 'shop', isolationLevel: 'READ COMMITTED', keys: [] });
  const imports = [TypeOrmModule.forRoot({ ...database.options, retryAttempts: 0 }), participant, feature()];
  const app = await Test.createTestingModule({ imports }).compile();

  const starting = app.init();

  await expect(starting).rejects.toThrow(`missing or outdated. Add ${list} of assent/participant`);
  // Nest's `close` repeats the error of `init`.
  await app.close().catch(() => undefined);
  await database.drop();
});
