/** How a job waits for suspended calls, keeps its rate, and reads the results of other nodes. */
import { type Attention } from '@assent/protocol';
import { type OpenedStore } from '@assent/store';
import { storeOn } from '../../../../../test/contract/support/opened.js';
import { anAudit } from '../../../../../test/contract/support/rows.js';
import { describeOn, inMatrix, sqlite, storeServers } from '../../../../../test/support/databases.js';
import { until } from '../../../../../test/support/until.js';
import type { AccessControl } from '../../rest/access/index.js';
import { ApiError } from '../../rest/errors.js';
import { StoreHandle } from '../../rest/handles.js';
import type { ActionService } from '../actions/action.service.js';
import { JobRunner, MAX_ITEMS } from './job-runner.js';
import { type Job, JobTable } from './job-table.js';

const held: Attention = { branch: 'a', kind: 'waiting', code: 'breaker_open', participant: 'payment', sinceMs: 1 };
const job: Job = {
  ...{ id: 'j', action: 'retry', request: '{"query":{},"parameters":{}}', reason: 'it is back', principal: 'ada', role: 'operator' },
  ...{ state: 'collecting', cause: '', perSecond: 1_000, total: 0, position: null, canaryEnd: null, createdAtMs: 1, finishedAtMs: null },
};

/** Every credential is valid. */
const owners = { isInForce: async () => true } as unknown as AccessControl;
const log = { info: () => undefined, warn: () => undefined, error: (fields: object) => console.error(fields) };

/** A runner whose transactions are suspended while `attention` says so, and whose retries all succeed. */
function aRunner({ dataSource, store }: OpenedStore, attention: ReadonlyMap<string, readonly Attention[]>, patienceMs: number) {
  const requested: string[] = [];
  const seen = { looks: 0 };
  const service = {
    perform: async (_id: string, { gid }: { readonly gid: string }) => {
      requested.push(gid);
      return { status: 200, body: { outcome: 'done' } };
    },
  } as unknown as ActionService;
  const search = {
    attentionOf: async () => {
      seen.looks += 1;
      return attention;
    },
    // All have ended.
    page: async () => ({ items: [] }),
  };
  const handle = new StoreHandle().open({ dataSource, store, search } as unknown as OpenedStore);
  const runner = Object.assign(new JobRunner(handle, service, owners, log), { patienceMs });
  return { runner, requested, seen };
}

describeOn([sqlite, inMatrix(storeServers)], 'A job that retries suspended transactions', (dbms) => {
  const opened = storeOn(dbms);
  let jobs: JobTable;
  beforeEach(async () => {
    jobs = new JobTable(opened().dataSource);
    await jobs.create(job, anAudit(''));
    const items = Array.from({ length: 7 }, (_, index) => ({ gid: `g-${index}`, actionId: `d-${index}` }));
    await jobs.collect(job, items, {});
    await jobs.update('j', ['collecting'], { state: 'canary' });
  });

  const stateOf = async () => (await jobs.find('j'))?.state;

  it('waits until calls to the participant resume', async () => {
    const attention = new Map([['g-0', [held]]]);
    const { runner, requested, seen } = aRunner(opened(), attention, 60_000);
    runner.onApplicationBootstrap();
    await until('it has looked', () => seen.looks > 2);
    expect([await jobs.counts('j'), requested]).toEqual([{ pending: 7 }, []]);
    attention.clear();
    await until('it has finished', async () => (await stateOf()) === 'finished');
    await runner.onModuleDestroy();
    expect(requested).toHaveLength(7);
    expect(await jobs.counts('j')).toEqual({ done: 7 });
  });

  it('delays no other job meanwhile', async () => {
    const attention = new Map([['g-0', [held]]]);
    await jobs.create({ ...job, id: 'k' }, anAudit(''));
    await jobs.collect({ ...job, id: 'k' }, [{ gid: 'other', actionId: 'd-other' }], {});
    await jobs.update('k', ['collecting'], { state: 'canary' });
    const { runner, requested } = aRunner(opened(), attention, 60_000);
    runner.onApplicationBootstrap();
    await until('the other has finished', async () => (await jobs.find('k'))?.state === 'finished');
    await runner.onModuleDestroy();
    expect([requested, await stateOf()]).toEqual([['other'], 'canary']);
  });

  it('retries none of them, and stops with the reason when it has waited long enough', async () => {
    const attention = new Map([['g-0', [held]]]);
    const { runner, requested } = aRunner(opened(), attention, 300);
    runner.onApplicationBootstrap();
    await until('it has stopped', async () => (await stateOf()) === 'stopped');
    await runner.onModuleDestroy();
    expect((await jobs.find('j'))?.cause).toBe('canary_failed: g-0: breaker_open');
    expect(await jobs.items('j', 'failed', 0, 9)).toMatchObject([{ gid: 'g-0', code: 'breaker_open' }]);
    expect(requested).toEqual([]);
  });
});

describeOn([sqlite, inMatrix(storeServers)], 'a job', (dbms) => {
  const opened = storeOn(dbms);
  let jobs: JobTable;

  /** Seven transactions of a job in this state. */
  async function begun(state: 'canary' | 'running', changes: Partial<Job> = {}): Promise<void> {
    jobs = new JobTable(opened().dataSource);
    await jobs.create({ ...job, action: 'pause', ...changes }, anAudit(''));
    const items = Array.from({ length: 7 }, (_, index) => ({ gid: `g-${index}`, actionId: `d-${index}` }));
    await jobs.collect({ ...job, ...changes }, items, {});
    await jobs.update('j', ['collecting'], { state });
  }

  /** A runner whose operator actions have this result, and whose audit log has the entries `recorded`. */
  let looks = 0;
  function aRunnerOf(service: object, recorded: (id: string) => boolean, patienceMs: number): JobRunner {
    const findAudit = async (ids: readonly string[]) => {
      looks += 1;
      return ids.filter(recorded).map((id) => anAudit('g', { id }));
    };
    const store = new StoreHandle().open({ dataSource: opened().dataSource, store: { findAudit } } as unknown as OpenedStore);
    return Object.assign(new JobRunner(store, service as unknown as ActionService, owners, log), { patienceMs });
  }

  const finished = () => until('it has finished', async () => (await jobs.find('j'))?.state === 'finished');

  it('does not exceed its rate, however low', async () => {
    await begun('running', { perSecond: 4 });
    const atMs: number[] = [];
    const perform = async () => {
      atMs.push(performance.now());
      return { status: 200, body: { outcome: 'done' } };
    };
    const runner = aRunnerOf({ perform }, () => false, 60_000);
    // The runner spaces the starts of its batches, and a busy machine can delay the first action within its batch.
    const startedAtMs = performance.now();
    runner.onApplicationBootstrap();
    await finished();
    await runner.onModuleDestroy();
    expect(atMs).toHaveLength(7);
    expect(atMs.at(-1)! - startedAtMs).toBeGreaterThan(1_400);
  });

  it('stops before the next transaction once the credential of its owner is no longer valid', async () => {
    await begun('running', { perSecond: 4 });
    let isRevoked = false;
    const perform = async () => {
      isRevoked = true;
      return { status: 200, body: { outcome: 'done' } };
    };
    jest.spyOn(owners, 'isInForce').mockImplementation(async () => !isRevoked);
    const runner = aRunnerOf({ perform }, () => false, 60_000);
    runner.onApplicationBootstrap();
    await until('it has stopped', async () => (await jobs.find('j'))?.state === 'stopped');
    await runner.onModuleDestroy();
    jest.restoreAllMocks();
    expect([await jobs.counts('j'), (await jobs.find('j'))?.cause]).toEqual([
      { done: 1, pending: 6 },
      expect.stringMatching(/^owner_gone: /),
    ]);
  });

  it('stops at a transaction that needs an approval because of a new rule', async () => {
    await begun('running', { perSecond: 4 });
    let requested = 0;
    const perform = async () => {
      requested += 1;
      if (requested > 2) throw new ApiError('job_needs_approval', 'pause needs a second person.');
      return { status: 200, body: { outcome: 'done' } };
    };
    const runner = aRunnerOf({ perform }, () => false, 60_000);
    runner.onApplicationBootstrap();
    await until('it has stopped', async () => (await jobs.find('j'))?.state === 'stopped');
    await runner.onModuleDestroy();
    expect([await jobs.counts('j'), (await jobs.find('j'))?.cause]).toEqual([
      { done: 2, failed: 1, pending: 4 },
      'job_needs_approval: pause needs a second person.',
    ]);
  });

  it('that finds too many transactions stops before it changes one', async () => {
    jobs = new JobTable(opened().dataSource);
    await jobs.create({ ...job, total: MAX_ITEMS }, anAudit(''));
    const runner = aRunnerOf({}, () => false, 60_000);
    runner.onApplicationBootstrap();
    await until('it has stopped', async () => (await jobs.find('j'))?.state === 'stopped');
    await runner.onModuleDestroy();
    expect((await jobs.find('j'))?.cause).toBe('more than 100000 transactions match; narrow the query');
  });

  describe('whose transactions other nodes drive', () => {
    const requested = {
      perform: async () => ({ status: 202, body: { outcome: 'recorded' } }),
      recordedResult: async (_id: string, { gid }: { readonly gid: string }) => {
        if (gid === 'g-6') throw new ApiError('already_final', 'It has ended.');
        return { status: 200, body: { outcome: 'done' } };
      },
    };

    it('reads their results and refusals before it continues, and before it ends', async () => {
      await begun('canary');
      let accepted = false;
      const runner = aRunnerOf(requested, () => accepted, 60_000);
      runner.onApplicationBootstrap();
      await until('the first five are asked for', async () => (await jobs.counts('j')).recorded === 5);
      looks = 0;
      await until('it has looked for them twice', () => looks > 4);
      expect([(await jobs.find('j'))?.state, (await jobs.counts('j')).pending]).toEqual(['canary', 2]);
      accepted = true;
      await finished();
      await runner.onModuleDestroy();
      expect(await jobs.counts('j')).toEqual({ done: 6, failed: 1 });
      expect(await jobs.items('j', 'failed', 0, 9)).toMatchObject([{ gid: 'g-6', code: 'already_final' }]);
    });

    it('waits for the others again after it has waited for the first five in vain', async () => {
      await begun('canary');
      let asked = 0;
      const perform = () => {
        asked += 1;
        return requested.perform();
      };
      const runner = aRunnerOf({ ...requested, perform }, () => asked === 7, 300);
      runner.onApplicationBootstrap();
      await finished();
      await runner.onModuleDestroy();
      expect(await jobs.counts('j')).toEqual({ done: 6, failed: 1 });
    });

    it('does not wait for those of an earlier attempt before it continues with the others', async () => {
      await begun('canary');
      await jobs.update('j', ['canary'], { canaryEnd: 2 });
      for (const item of await jobs.items('j', 'pending', 2, 4)) {
        await jobs.end(item, 'pending', { state: 'recorded', code: '', detail: '', atMs: 1 });
      }
      const done = { perform: async () => ({ status: 200, body: { outcome: 'done' } }) };
      const runner = aRunnerOf(done, () => false, 60_000);
      runner.onApplicationBootstrap();
      await until('the last is done', async () => (await jobs.counts('j')).done === 3);
      await runner.onModuleDestroy();
      expect(await jobs.counts('j')).toEqual({ done: 3, recorded: 4 });
    });

    it('ends without results that do not arrive in time', async () => {
      await begun('canary');
      const runner = aRunnerOf(requested, () => false, 300);
      runner.onApplicationBootstrap();
      await finished();
      await runner.onModuleDestroy();
      expect(await jobs.counts('j')).toEqual({ recorded: 7 });
    });
  });
});
