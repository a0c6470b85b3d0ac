import type { TransactionEvent } from '@assent/protocol';
import { DataSource } from 'typeorm';
import { type ClusterDatabase, createClusterDatabase, galera } from '../../../../../test/support/clusters.js';
import { describeOn } from '../../../../../test/support/databases.js';
import { migrations } from '../../../test/support/data-sources.js';
import { recordEffect } from '../../../test/support/test-service.js';
import { outcomeMigrations } from '../../bindings/nest-typeorm/outcomes.js';
import { statementsOn } from '../../databases/typeorm/tables.js';
import { LocalTransactions } from '../../index.js';
import { InboxRows } from './inbox.js';
import { DeadLetters } from './letter-rows.js';

const EVENTS = 40;
const consumer = 'books';
/** A consumer's transaction runs again after it has lost a conflict. */
const LIKE_A_HANDLER = { retry: true };

describeOn(galera, 'a consumer with two instances at different nodes', () => {
  let database: ClusterDatabase;
  let dataSources: DataSource[];

  beforeAll(async () => {
    database = await createClusterDatabase();
    const all = [...migrations, ...outcomeMigrations];
    const open = (url: string) => new DataSource({ type: 'mariadb', url, migrations: all, poolSize: 20 }).initialize();
    const first = await open(database.urls[0]);
    await first.runMigrations();
    dataSources = [first, await open(database.urls[1])];
  });
  afterAll(async () => {
    for (const dataSource of dataSources) await dataSource.destroy();
    await database.drop();
  });

  /** How often each event had an effect, after both instances have handled it at the same moment. */
  async function effects(op: string, handle: (dataSource: DataSource, gid: string) => Promise<unknown>): Promise<number[]> {
    for (let number = 0; number < EVENTS; number += 1) await Promise.all(dataSources.map((one) => handle(one, `g-${number}`)));
    const rows = await dataSources[0]?.query<{ n: string }[]>('SELECT COUNT(*) AS n FROM effect WHERE op = ? GROUP BY gid', [op]);
    return (rows ?? []).map(({ n }) => Number(n));
  }

  it('handles each event once', async () => {
    const found = await effects('handled', (dataSource, gid) => {
      const transactions = LocalTransactions.of(dataSource);
      const event = { gid, version: 1 } as TransactionEvent;
      return transactions.run(async (manager) => {
        const isNew = await new InboxRows(transactions, Date.now).enter(statementsOn(manager), consumer, event, Date.now());
        if (isNew) await recordEffect(manager, gid, consumer, 'handled');
      }, LIKE_A_HANDLER);
    });
    expect(found).toEqual(Array(EVENTS).fill(1));
  });

  it('replays a dead letter once', async () => {
    const letter = { consumer, subject: 's', body: '{}', attempts: 1, cause: 'it broke', failedAtMs: 1 };
    const [first] = dataSources;
    const stored = (gid: string) =>
      (first as DataSource).transaction((manager) =>
        new DeadLetters(LocalTransactions.of(first as DataSource).dialect).store(statementsOn(manager), { ...letter, id: gid }),
      );
    for (let number = 0; number < EVENTS; number += 1) await stored(`g-${number}`);
    const found = await effects('replayed', (dataSource, id) => {
      const letters = new DeadLetters(LocalTransactions.of(dataSource).dialect);
      return LocalTransactions.of(dataSource).run(async (manager) => {
        if ((await letters.lock(statementsOn(manager), { consumer, id }))?.state !== 'waiting') return;
        await recordEffect(manager, id, consumer, 'replayed');
        await letters.end(statementsOn(manager), { consumer, id }, 'replayed', 'handled', 2);
      }, LIKE_A_HANDLER);
    });
    expect(found).toEqual(Array(EVENTS).fill(1));
  });
});
