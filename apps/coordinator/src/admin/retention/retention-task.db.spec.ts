/** What is old is judged by the clock of the database, not by that of the node that deletes. */
import { RetentionMetrics } from '@assent/observability';
import { LeaderLeases } from '@assent/store';
import { Registry } from 'prom-client';
import { storeOn } from '../../../../../test/contract/support/opened.js';
import { aBegin, Node } from '../../../../../test/contract/support/rows.js';
import { describeOn, inMatrix, sqlite, storeServers } from '../../../../../test/support/databases.js';
import type { Configuration } from '../../configuration/index.js';
import { auditEntry, searchAudit } from '../../rest/audit-log.js';
import { StoreHandle } from '../../rest/handles.js';
import { IdempotencyKeys } from '../../rest/idempotency.js';
import { type Job, JobTable } from '../jobs/job-table.js';
import { Retention } from './retention.js';
import { RetentionTask } from './retention-task.js';

const DAY_MS = 86_400_000;

describeOn([sqlite, inMatrix(storeServers)], 'A node whose clock is 40 days ahead', (dbms) => {
  const opened = storeOn(dbms);

  it('deletes nothing that is younger than its retention', async () => {
    const nowMs = Date.now();
    const { dataSource } = opened();
    const job: Job = {
      ...{ id: 'j', action: 'retry', request: '{}', reason: 'r', principal: 'ada', role: 'operator', state: 'finished', cause: '' },
      ...{ perSecond: 1, total: 0, position: null, canaryEnd: null, createdAtMs: nowMs, finishedAtMs: nowMs },
    };
    await new JobTable(dataSource).create(job, auditEntry('ada', 'job-create', '', 'r', {}));
    await new IdempotencyKeys(dataSource).claim({ principal: 'ada', name: 'k', hash: 'h', actionId: 'd', createdAtMs: nowMs });
    const clock = jest.spyOn(Date, 'now').mockImplementation(() => nowMs + 40 * DAY_MS);
    const retention = { retentionMs: 30 * DAY_MS, keepFinishedMs: DAY_MS, keepAuditMs: 30 * DAY_MS, keepJobsMs: 30 * DAY_MS };
    const log = { info: () => undefined, warn: () => undefined, error: (fields: object) => console.error(fields) };
    const metrics = new RetentionMetrics(new Registry());
    const housekeeper = new RetentionTask(new StoreHandle().open(opened()), { retention } as Configuration, metrics, log);
    expect(await housekeeper.round()).toMatchObject({ audit: 0, jobs: 0 });
    clock.mockRestore();
    expect((await searchAudit(dataSource, { limit: 9 })).rows).toHaveLength(1);
    expect(await new JobTable(dataSource).find('j')).not.toBeNull();
    expect(
      await new IdempotencyKeys(dataSource).claim({ principal: 'ada', name: 'k', hash: 'h', actionId: 'e', createdAtMs: 1 }),
    ).not.toBeNull();
  });
});

describeOn([sqlite, inMatrix(storeServers)], 'Retention with a backlog', (dbms) => {
  const opened = storeOn(dbms);
  const retention = { retentionMs: 30 * DAY_MS, keepFinishedMs: 7 * DAY_MS, keepAuditMs: null, keepJobsMs: 30 * DAY_MS };
  const aTask = (registry = new Registry()) =>
    new RetentionTask(new StoreHandle().open(opened()), { retention } as Configuration, new RetentionMetrics(registry), console);
  const lagDays = async () => {
    const registry = new Registry();
    aTask(registry);
    const { values } = await registry.getSingleMetric('assent_purge_lag_seconds')!.get();
    return Object.fromEntries(values.map(({ labels, value }) => [String(labels.what), Math.round(value / 86_400)]));
  };

  afterEach(() => jest.restoreAllMocks());

  it('shows it in a gauge, which ignores the transactions that have to be kept', async () => {
    const createdAtMs = Date.now() - 32 * DAY_MS;
    const begins = [aBegin('kept', null, { createdAtMs }), aBegin('over', null, { createdAtMs, status: 'committed' })];
    await (await Node.enter(opened().store)).commit({ begins });
    await opened().dataSource.query("UPDATE global_transaction SET finished_at = created_at WHERE gid = 'over'");
    expect(await lagDays()).toEqual({ emptied: 25, deleted: 2 });
    expect(await aTask().round()).toMatchObject({ deleted: 1, flagged: 1 });
    expect(await lagDays()).toEqual({ emptied: 0, deleted: 0 });
  });

  it('deletes stray tags, but not those of an old transaction that is kept', async () => {
    const old = { createdAtMs: Date.now() - 32 * DAY_MS, tags: ['customer:ada'] };
    await (await Node.enter(opened().store)).commit({ begins: [aBegin('kept', null, old), aBegin('gone', null, old)] });
    await opened().dataSource.query("DELETE FROM global_transaction WHERE gid = 'gone'");
    await aTask().round();
    expect(await opened().dataSource.query('SELECT gid FROM transaction_tag')).toEqual([{ gid: 'kept' }]);
  });

  (dbms.type === 'sqlite' ? it : it.skip)('deletes more than a million transactions in one round', async () => {
    let left = 1_001_000;
    jest.spyOn(LeaderLeases.prototype, 'take').mockResolvedValue(true);
    jest.spyOn(performance, 'now').mockReturnValue(0);
    jest.spyOn(Retention.prototype, 'purge').mockImplementation(async (pass, limit) => {
      const deleted = pass === 'delete' ? Math.min(left, limit) : 0;
      left -= deleted;
      return { examined: deleted, deleted, emptied: 0, flagged: 0 };
    });
    expect(await aTask().round()).toMatchObject({ deleted: 1_001_000 });
  });
});
