/** What reconciliation stores, on every database. */
import type { AuditRow } from '@assent/engine';
import { type Finding, Findings, type SeenDifference } from '../../apps/coordinator/src/admin/reconciliation/findings.js';
import {
  ReconciledParticipants,
  Repairs,
  type Run,
  Runs,
  SqlTransactionHistory,
} from '../../apps/coordinator/src/admin/reconciliation/runs.js';
import { describeOn, sqlite, storeServers } from '../support/databases.js';
import { storeOn } from './support/opened.js';
import { aBegin, anAttention, anAudit, BEGUN_AT_MS, Node } from './support/rows.js';

const aRun = (id: string, changes: Partial<Run> = {}): Run => ({
  ...{ id, participant: null, fromMs: 0, toMs: 100, position: 0, isWhole: true, state: 'running', cause: '', progress: '{}' },
  ...{ principal: 'ada', createdAtMs: 1, finishedAtMs: null },
  ...changes,
});

const lost = (gid: string, changes: Partial<SeenDifference> = {}): SeenDifference => ({
  ...{ participant: 'inventory', gid, branch: 'stock', kind: 'missing', detail: '', endedAtMs: 5, orderMs: 5, place: 0 },
  ...changes,
});

describeOn([sqlite, storeServers], 'the history of transactions', (dbms) => {
  const opened = storeOn(dbms);
  const history = () => new SqlTransactionHistory(opened().dataSource, opened().store);

  it('is read in the order of their begin, page by page', async () => {
    const node = await Node.enter(opened().store);
    const at = (gid: string, createdAtMs: number) => aBegin(gid, null, { status: 'committed', createdAtMs });
    await node.commit({ begins: [at('d', 30), at('b', 20), at('a', 20), at('c', 20), at('e', 40), at('0', 10)] });
    const first = await history().readKeys({ fromMs: 20, toMs: 40 }, null, 2);
    expect(first).toEqual([
      { gid: 'a', createdAtMs: 20 },
      { gid: 'b', createdAtMs: 20 },
    ]);
    const second = await history().readKeys({ fromMs: 20, toMs: 40 }, first[1]!, 5);
    expect(second.map(({ gid }) => gid)).toEqual(['c', 'd']);
  });

  it('knows which transactions are unfinished, without messages that are due later', async () => {
    const node = await Node.enter(opened().store);
    const delayed = (notBeforeMs: number) => ({
      ...({ pattern: 'message', status: 'committing', dueAtMs: notBeforeMs } as const),
      progress: JSON.stringify({ decision: { atMs: BEGUN_AT_MS, notBeforeMs } }),
    });
    await node.commit({
      begins: [
        aBegin('driven', node.incarnation),
        aBegin('resting', null, { dueAtMs: 1 }),
        aBegin('parked', null),
        aBegin('over', null, { status: 'committed' }),
        aBegin('earlier', node.incarnation, { createdAtMs: BEGUN_AT_MS - 1 }),
        aBegin('tomorrow', null, delayed(Date.now() + 86_400_000)),
        aBegin('soon', null, delayed(Date.now() + 1_000)),
      ],
      attention: [{ gid: 'parked', rows: [anAttention()] }],
    });
    const range = { fromMs: BEGUN_AT_MS, toMs: BEGUN_AT_MS + 1 };
    expect([...(await history().readUnfinished(range, 10))].sort()).toEqual(['driven', 'parked', 'resting', 'soon']);
    expect(await history().readUnfinished(range, 2)).toHaveLength(2);
  });
});

describeOn([sqlite, storeServers], 'a reconciliation', (dbms) => {
  const opened = storeOn(dbms);
  let runs: Runs;
  let findings: Findings;
  let ids: number;
  const note = async (run: Run, seen: readonly SeenDifference[], nowMs = 10) => {
    const newId = () => {
      ids += 1;
      return `f-${ids}`;
    };
    return runs.update(run, { position: run.position }, (manager) => findings.note(manager, run.id, seen, nowMs, newId));
  };
  const states = async () => (await findings.list({}, '', 10)).map(({ gid, state, sinceMs }) => `${gid} ${state} ${sinceMs}`);

  beforeEach(async () => {
    ids = 0;
    runs = new Runs(opened().dataSource);
    findings = new Findings(opened().dataSource);
    expect(await runs.create(aRun('r-1'), anAudit(''))).toBeNull();
  });

  it('is the only one that runs, and continues from its position on one node', async () => {
    expect(await runs.create(aRun('r-2'), anAudit(''))).toMatchObject({ id: 'r-1' });
    expect(await runs.update(aRun('r-1'), { position: 50 })).toBe(true);
    expect(await runs.update(aRun('r-1'), { position: 40 })).toBe(false);
    expect(await runs.running()).toMatchObject({ position: 50 });
    expect(await runs.update(aRun('r-1', { position: 50 }), { state: 'finished', finishedAtMs: 9 })).toBe(true);
    expect(await runs.create(aRun('r-2', { createdAtMs: 7 }), anAudit(''))).toBeNull();
    expect([await runs.newestBy('ada'), await runs.newestBy('ben')]).toEqual([7, null]);
    await runs.forget(5);
    expect((await runs.list(null, 9)).map(({ id }) => id)).toEqual(['r-2']);
  });

  it('keeps an accepted finding accepted until its class changes, and opens a closed one again', async () => {
    await note(aRun('r-1'), [lost('accepted'), lost('changed'), lost('closed')]);
    const audited: AuditRow[] = [];
    const accept = (gid: string) =>
      findings.accept({ participant: 'inventory', kind: 'missing', gid }, () => {
        audited.push(anAudit(gid));
        return audited.at(-1)!;
      });
    expect([await accept('accepted'), await accept('changed'), await accept('nothing')]).toEqual([1, 1, 0]);
    await findings.close(['f-3'], 11);
    await note(aRun('r-1'), [lost('accepted'), lost('changed', { kind: 'contradiction' }), lost('closed')], 20);
    expect(await states()).toEqual(['accepted accepted 10', 'changed open 10', 'closed open 20']);
    expect(await findings.openCounts('r-1')).toEqual(
      expect.arrayContaining([
        { participant: 'inventory', kind: 'contradiction', run: 'r-1', count: 1 },
        { participant: 'inventory', kind: 'missing', run: 'r-1', count: 1 },
      ]),
    );
  });

  it('is repaired in the order of the transactions and their branches', async () => {
    const seen = [lost('late', { orderMs: 9 }), lost('b', { place: 1 }), lost('b', { branch: 'pay' }), lost('a', { orderMs: 7 })];
    await note(aRun('r-1'), seen);
    const order = async (repair: string | null) =>
      (await findings.toRepair('r-1', 'missing', repair, 9)).map(({ gid, branch }) => `${gid} ${branch}`);
    expect(await order(null)).toEqual(['b pay', 'b stock', 'a stock', 'late stock']);
    await findings.repaired(lost('b', { branch: 'pay' }), { state: 'open', detail: 'SOLD_OUT', repair: 'x' }, anAudit('b'));
    await findings.repaired(lost('b'), { state: 'closed', detail: '', repair: 'x' }, anAudit('b'));
    expect([await order('x'), await order('y')]).toEqual([
      ['a stock', 'late stock'],
      ['a stock', 'late stock', 'b pay'],
    ]);
  });

  it('is repaired from the first branch of a transaction on, even if a repair has already tried that one', async () => {
    const stock = lost('b');
    const payment = lost('b', { participant: 'payment', branch: 'pay', place: 1 });
    await note(aRun('r-1'), [stock]);
    await findings.repaired(stock, { state: 'open', detail: 'SOLD_OUT', repair: 'x' }, anAudit('b'));
    await runs.update(aRun('r-1'), { state: 'finished' });
    await runs.create(aRun('r-2'), anAudit(''));
    await note(aRun('r-2'), [payment, stock, lost('late', { orderMs: 9 })]);
    const next = await findings.toRepair('r-2', 'missing', 'y', 9);
    expect(next.map(({ gid, branch }) => `${gid} ${branch}`)).toEqual(['late stock', 'b stock', 'b pay']);
  });

  it('leaves findings that a later one has not seen to a recheck', async () => {
    await note(aRun('r-1'), [lost('old'), lost('seen'), lost('elsewhere', { participant: 'payment' })]);
    await runs.update(aRun('r-1'), { state: 'finished' });
    await runs.create(aRun('r-2'), anAudit(''));
    await note(aRun('r-2'), [lost('seen')], 20);
    const unseen: readonly Finding[] = await findings.unseen('r-2', 'inventory', '', 9);
    expect(unseen.map(({ gid }) => gid)).toEqual(['old']);
    await findings.forget(15);
    expect(await findings.list({}, '', 9)).toHaveLength(3);
  });

  it('has repairs that end once', async () => {
    const repairs = new Repairs(opened().dataSource);
    const repair = { id: 'x', run: 'r-1', kind: 'missing', state: 'running', cause: '', reason: 'restored', principal: 'ada' } as const;
    await repairs.create({ ...repair, repaired: 0, failed: 0, createdAtMs: 1, finishedAtMs: null, authority: null }, anAudit(''));
    expect(await repairs.running()).toMatchObject({ id: 'x' });
    await repairs.update(repair, { state: 'finished', repaired: 3 });
    await repairs.update(repair, { repaired: 4 });
    expect([await repairs.running(), await repairs.of(['r-1'])]).toEqual([null, [expect.objectContaining({ repaired: 3 })]]);
  });

  it('counts a participant as reconciled when it is first seen', async () => {
    const participants = new ReconciledParticipants(opened().dataSource);
    await participants.update('payment', {}, 100);
    await participants.update('payment', {}, 200);
    await participants.update('payment', { problem: 'http_404: not found' }, 300);
    expect(await participants.list()).toMatchObject([{ name: 'payment', reconciledAtMs: 100, problem: 'http_404: not found' }]);
  });
});
