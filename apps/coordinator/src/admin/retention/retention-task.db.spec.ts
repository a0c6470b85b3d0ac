/** What is old is judged by the clock of the database, not by that of the node that deletes. */
import { RetentionMetrics } from '@assent/observability';
import { Registry } from 'prom-client';
import { describeEveryDatabaseInCi } from '../../../../../test/contract/support/opened.js';
import type { Configuration } from '../../configuration/index.js';
import { auditEntry, searchAudit } from '../../rest/audit-log.js';
import { StoreHandle } from '../../rest/handles.js';
import { IdempotencyKeys } from '../../rest/idempotency.js';
import { type Job, JobTable } from '../jobs/job-table.js';
import { RetentionTask } from './retention-task.js';

const DAY_MS = 86_400_000;

describeEveryDatabaseInCi('A node whose clock is 40 days ahead', (opened) => {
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
