/** Stored JSON may contain `\u0000` and half a surrogate pair, for example in a participant's message. PostgreSQL's JSON types reject both. */
import { everyTransaction, MAX_LISTED_IMAGE } from '@assent/engine';
import { readStoreStats } from '@assent/store';
import { AlertCandidates } from '../../apps/coordinator/src/admin/alerts/alert-tables.js';
import { SqlTransactionHistory } from '../../apps/coordinator/src/admin/reconciliation/runs.js';
import { Retention } from '../../apps/coordinator/src/admin/retention/retention.js';
import { describeOn, inMatrix, pgbouncer, postgres, type TestServer } from '../support/databases.js';
import { emptyStore } from '../support/empty-store.js';
import { aBegin, Node } from './support/rows.js';

const message = 'NUL \0, U+0001 \x01u, half a pair \ud83d, a backslash \\u0000 and \u2603';

function suite(server: TestServer): void {
  it('does not keep statistics, alerts and reconciliation from reading delays and sleeps', async () => {
    const { store, dataSource } = await emptyStore(server);
    const node = await Node.enter(store);
    const delayed = {
      pattern: 'message',
      createdAtMs: 1,
      dueAtMs: 9,
      progress: JSON.stringify({ decision: { notBeforeMs: 700, message } }),
    };
    const asleep = { createdAtMs: 1, dueAtMs: 9, progress: JSON.stringify({ ageFromMs: 900, message }) };
    await node.commit({ begins: [aBegin('delayed', null, delayed), aBegin('asleep', null, asleep)] });
    expect(await readStoreStats(dataSource)).toMatchObject({ atRest: 2, oldestGid: 'delayed', oldestSinceMs: 700 });
    expect(await new AlertCandidates(dataSource).unfinishedSince(800, 10)).toMatchObject([{ gid: 'delayed' }]);
    expect(await new SqlTransactionHistory(dataSource, store).readUnfinished({ fromMs: 0, toMs: 5 }, 10)).toHaveLength(2);
  });

  it('does not keep a search from counting the branches of a large transaction', async () => {
    const { store, search } = await emptyStore(server);
    const definition = JSON.stringify({ branches: [{ payload: message }, { payload: 'x'.repeat(MAX_LISTED_IMAGE) }] });
    await (await Node.enter(store)).commit({ begins: [aBegin('large', null, { definition })] });
    const page = await search.page({ filter: everyTransaction, after: null, order: 'newest', limit: 10 });
    expect(page).toMatchObject({ items: [{ branchesLeftOut: 2 }] });
  });

  it('survives retention in the parts that are kept', async () => {
    const { store, dataSource } = await emptyStore(server);
    const definition = JSON.stringify({ name: message, branches: [{ payload: message }] });
    const progress = JSON.stringify({ decision: { reason: { message } }, branches: { a: message } });
    await (await Node.enter(store)).commit({ begins: [aBegin('old', null, { status: 'aborted', createdAtMs: 1, definition, progress })] });
    await dataSource.query('UPDATE global_transaction SET finished_at = 1');
    expect(await new Retention(dataSource, { keepFinishedMs: 1, retentionMs: 1 }).purge('empty', 10)).toMatchObject({ emptied: 1 });
    const emptied = await store.read('old');
    expect(JSON.parse(emptied?.definition ?? '')).toEqual({ name: message, branches: [] });
    expect(JSON.parse(emptied?.progress ?? '')).toEqual({ decision: { reason: { message } } });
  });
}

describeOn([postgres, inMatrix(pgbouncer)], 'JSON with escaped NUL and lone surrogates', suite);
