/** The cleanup of the outbox and the inbox, and the gauge that shows how far it is behind. */
import { Registry } from 'prom-client';
import { describeOn, mainServers, sqlites } from '../../../../test/support/databases.js';
import { openDataSource, openOn } from '../../test/support/data-sources.js';
import { outcomeMigrations } from '../bindings/nest-typeorm/outcomes.js';
import { addPurgeLag, withPromClient } from '../core/metrics.js';
import { LocalTransactions, outboxMigrations } from '../index.js';
import { InboxRows } from './consumers/index.js';
import { messageState } from './outbox/message.js';
import { MessageRows } from './outbox/message-rows.js';

const DAY_MS = 86_400_000;
const now = () => 40 * DAY_MS;

describeOn([sqlites, mainServers], 'the purges of the outbox and the inbox', (dbms) => {
  const open = openOn(dbms);

  it('go on past a message that was sent late, and bring their lag to zero', async () => {
    const { dataSource, close } = await openDataSource(open, { migrations: [...outboxMigrations, ...outcomeMigrations] });
    const fill = (target: string, rowOf: (n: number) => string) =>
      dataSource.query(`INSERT INTO ${target} VALUES ${Array.from({ length: 1_100 }, (_, n) => `(${rowOf(n)})`).join()}`);
    try {
      await fill(
        'outbox_message (kind, topic, id, payload, state, attempts, created_at, ended_at)',
        (n) => `'event', 't', 'm${n}', '{}', ${messageState.sent}, 1, 0, ${n === 1 ? now() : 0}`,
      );
      await fill('outbox_used_id (topic, id, used_at)', (n) => `'t', 'm${n}', 0`);
      await fill('outcome_inbox (consumer, gid, version, handled_at)', (n) => `'c', 'g${n}', 1, 0`);
      const transactions = LocalTransactions.of(dataSource);
      const [outbox, inbox] = [new MessageRows(transactions, now), new InboxRows(transactions, now)];
      const registry = await withPromClient(new Registry());
      addPurgeLag(registry, 'shop', 'outbox', () => outbox.purgeLagMs());
      addPurgeLag(registry, 'shop', 'inbox', () => inbox.purgeLagMs(10 * DAY_MS));
      const lagDays = async () => (await registry.getMetricsAsJSON()).flatMap(({ values }) => values.map(({ value }) => value / 86_400));
      expect(await lagDays()).toEqual([39, 10]);
      expect([await outbox.purge(), await inbox.purge(10 * DAY_MS)]).toEqual([1_099, 1_100]);
      expect(await lagDays()).toEqual([0, 0]);
    } finally {
      await close();
    }
  });
});
