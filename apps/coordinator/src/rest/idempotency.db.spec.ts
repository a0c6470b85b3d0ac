import { EngineError } from '@assent/engine';
import { readExactly } from '@assent/protocol';
import { storeOn } from '../../../../test/contract/support/opened.js';
import { describeOn, inMatrix, sqlite, storeServers } from '../../../../test/support/databases.js';
import { writeBody } from './api/responses.js';
import { ApiError } from './errors.js';
import { StoreHandle } from './handles.js';
import { IdempotencyKeys, runOnce } from './idempotency.js';
import { contentHash } from './ids.js';

describeOn([sqlite, inMatrix(storeServers)], 'A request with an Idempotency-Key', (dbms) => {
  const opened = storeOn(dbms);
  const content = { action: 'resolve' };

  it('runs again if its node died after a temporary refusal, before it released the key', async () => {
    const store = new StoreHandle().open(opened());
    const dead = { principal: 'ada', name: 'k', hash: contentHash(content), actionId: 'd-dead', createdAtMs: Date.now() - 31_000 };
    await store.table(IdempotencyKeys).claim(dead);
    const done: string[] = [];
    const requested = {
      ...{ principal: 'ada', key: 'k', content },
      work: async (id: string) => ({ status: 200, body: { nth: done.push(id) } }),
      recordedResult: async (id: string) => {
        if (id === dead.actionId) throw new ApiError('not_sealed', 'The participant could not be reached.');
        return null;
      },
    };
    expect(await runOnce(store, requested)).toEqual({ status: 200, body: { nth: 1 } });
    expect(await runOnce(store, requested)).toEqual({ status: 200, body: { nth: 1 } });
    expect(done).not.toContain(dead.actionId);
  });

  it('gets a long response again unchanged, as an object with its members', async () => {
    const store = new StoreHandle().open(opened());
    const body = { outcome: 'done', transaction: { note: 'x'.repeat(2_000), id: readExactly('9007199254740993') } };
    const requested = {
      principal: 'ada',
      key: 'long',
      content,
      work: async () => ({ status: 200, body }),
      recordedResult: async () => null,
    };
    await runOnce(store, requested);
    const repeated = await runOnce(store, requested);
    expect(writeBody({ ...repeated.body })).toBe(writeBody(body));
  });

  it('is answered from the audit log if its first response was too large to be stored', async () => {
    const store = new StoreHandle().open(opened());
    let done = 0;
    const requested = {
      ...{ principal: 'ada', key: 'large', content },
      work: async () => {
        done += 1;
        return { status: 200, body: { text: 'x'.repeat(20_000_000) } };
      },
      recordedResult: async () => ({ status: 200, body: { told: 'by the audit' } }),
    };
    await runOnce(store, requested);
    expect([await runOnce(store, requested), done]).toEqual([{ status: 200, body: { told: 'by the audit' } }, 1]);
  });

  it.each([
    ['the database lost the acknowledgement of its commit', new Error('read ECONNRESET')],
    ['the engine could not read its outcome', new EngineError('outcome_unknown', 'The outcome is not known.')],
  ])('does not run again if %s', async (_case, problem) => {
    const store = new StoreHandle().open(opened());
    const done: string[] = [];
    const requested = {
      ...{ principal: 'ada', key: 'lost', content },
      work: async (id: string) => {
        done.push(id);
        throw problem;
      },
      recordedResult: async (id: string) => (done.includes(id) ? { status: 200, body: { told: 'by the audit' } } : null),
    };
    await expect(runOnce(store, requested)).rejects.toBe(problem);
    expect([await runOnce(store, requested), done.length]).toEqual([{ status: 200, body: { told: 'by the audit' } }, 1]);
  });
});
