/** Which calls go ahead of the queue when all connections are taken. */

import { commitBranch } from '@assent/protocol';
import { DataSource } from 'typeorm';
import { describeOn, mariadb, postgres, type TestServer } from '../../../../../test/support/databases.js';
import { until } from '../../../../../test/support/until.js';
import { aCall, DAY_MS, NOW_MS } from '../../../test/support/barriers.js';
import { Latch } from '../../../test/support/latch.js';
import { likeHandler } from '../../../test/support/like-handler.js';
import { callAt, keptLog, openPlainPool, type PlainPool, type Sql, writeEffect } from '../../../test/support/plain-pools.js';
import { KEY, newGid } from '../../../test/support/running-service.js';
import { createParticipant } from '../../bindings/standalone/index.js';
import { openPool } from '../../databases/pool/index.js';
import { LocalTransactions } from '../../index.js';
import { answerCommitCall } from '../../service/endpoint/commit-calls.js';
import type { ParticipantSettings } from '../../service/settings.js';
import { defaultLimits, LockWaitError } from '../local/index.js';
import { SqlBarrierStore, Transactions } from '../sql/index.js';
import { Barrier, type BarrierCall, BusinessRejection } from './index.js';

const SUCCEEDED = { kind: 'succeeded', result: null };
const REPEAT = { isRepeat: true };

function suite(server: TestServer, client: 'TypeORM' | 'a guarded pool'): void {
  let own: PlainPool;
  let dataSource: DataSource | undefined;
  let transactions: Transactions<Sql>;
  let barrier: Barrier<Sql>;
  let gid: string;
  let blockers: { readonly latch: Latch; readonly ended: Promise<void> }[];
  /** The handlers and blockers that have started, in their order. */
  let started: string[];

  const newBarrier = () => new Barrier(new SqlBarrierStore(transactions), { retentionMs: DAY_MS, now: () => NOW_MS });

  beforeAll(async () => {
    own = await openPlainPool(server);
    if (client === 'TypeORM') dataSource = await new DataSource({ type: server.type, url: own.url, poolSize: 9 }).initialize();
    // A pool without a spare connection must queue as much as its driver would, whatever `maxWaiting` says.
    const ofTypeOrm = dataSource && LocalTransactions.of(dataSource, { maxWaiting: 0 });
    transactions = ofTypeOrm ?? new Transactions(openPool(own.database, defaultLimits), defaultLimits);
    barrier = newBarrier();
  });
  afterAll(async () => {
    await dataSource?.destroy();
    await own.close();
  });
  beforeEach(() => {
    gid = newGid();
    blockers = [];
    started = [];
  });
  afterEach(async () => {
    for (const { latch } of blockers) latch.open();
    await Promise.all(blockers.map(({ ended }) => ended));
  });

  function block(name: string, through = transactions): void {
    const latch = new Latch();
    const ended = likeHandler(through, async () => {
      started.push(name);
      await latch.opened;
    });
    blockers.push({ latch, ended });
  }

  /** Takes all connections that are still free, and queues one transaction that would keep the next free one. */
  async function fill(): Promise<void> {
    while (!transactions.dialect.areSlotsTaken!()) block('holder');
    await until('all holders run', () => started.filter((name) => name === 'holder').length === blockers.length);
    started = [];
    block('queued');
  }

  const freeOne = () => blockers[0]!.latch.open();
  const call = (op: string, more: Partial<BarrierCall> = {}, at = barrier) =>
    at.answer(aCall(op, gid, more), async (tx) => {
      started.push(op);
      await writeEffect(tx, { gid, op });
      return { kind: 'done', result: null };
    });

  it.each([
    ['a repeated try', ['try'], 'try', REPEAT],
    ['a repeated confirm', ['try', 'confirm'], 'confirm', REPEAT],
    ['a cancel without a try', [], 'cancel', {}],
  ])('answers %s from the records, ahead of the queue', async (_, earlier, op, more) => {
    for (const one of earlier) await call(one);
    await fill();
    const answer = call(op, more);
    freeOne();
    expect(await answer).toEqual(SUCCEEDED);
    expect(await own.effects(gid)).toHaveLength(earlier.length);
  });

  if (client === 'a guarded pool')
    it('recognizes a repeat by its attempt', async () => {
      const participant = createParticipant({ name: 'shop', keys: KEY, database: own.database, logger: keptLog() });
      participant.step('shop.sell', { action: (_order, branch) => writeEffect(branch.tx, branch), compensate: 'none' });
      await participant.start();
      const send = (attempt: number) =>
        callAt('http://localhost', { gid, contract: 'shop.sell', op: 'action', attempt }, participant.fetch);
      await send(1);
      await fill();
      const lookedAhead = jest.spyOn(SqlBarrierStore.prototype, 'ahead');
      const answer = send(2);
      await until('the repeat has arrived', () => lookedAhead.mock.calls.length > 0);
      lookedAhead.mockRestore();
      freeOne();
      expect((await answer).status).toBe(204);
      await participant.stop();
    });

  it('tells a repeated try that another instance has undone it', async () => {
    await call('try', { remainingMs: () => 0 });
    await call('cancel', {}, newBarrier());
    await fill();
    const answer = call('try', REPEAT);
    freeOne();
    expect(await answer).toMatchObject({ kind: 'rejected', code: 'rolled_back' });
  });

  it.each([
    ['a repeated try without a record', [], 'try', REPEAT],
    ['a cancel of a try', ['try'], 'cancel', {}],
    ['a confirm', ['try'], 'confirm', {}],
    ['a repeated confirm without a record', ['try'], 'confirm', REPEAT],
  ])('runs the handler of %s once, in its turn', async (_, earlier, op, more) => {
    for (const one of earlier) await call(one);
    await fill();
    const answer = call(op, more);
    freeOne();
    await until('the queued transaction runs', () => started.length > 0);
    blockers[1]!.latch.open();
    expect(await answer).toEqual(SUCCEEDED);
    expect(started).toEqual(['queued', op]);
    expect(await own.effects(gid)).toEqual([...earlier, op].sort());
  });

  it('stores a rejection ahead of the queue', async () => {
    const [running, refused] = [new Latch(), new Latch()];
    const answer = barrier.answer(aCall('try', gid), async () => {
      running.open();
      await refused.opened;
      throw new BusinessRejection('SOLD_OUT', 'no seat left');
    });
    await running.opened;
    await fill();
    block('queued');
    refused.open();
    await until('the first queued transaction runs', () => started.length > 0);
    freeOne();
    expect(await answer).toMatchObject({ kind: 'rejected', code: 'SOLD_OUT' });
  });

  it("answers the coordinator's question about a commitWith ahead of the queue", async () => {
    await fill();
    const question = { ...aCall('try', gid, { branch: commitBranch }), requestedOp: 'try', payload: { untilMs: NOW_MS + 1 } };
    const answer = answerCommitCall(barrier, question, { now: () => NOW_MS, formerly: [] as readonly string[] } as ParticipantSettings);
    freeOne();
    expect(await answer).toEqual({ kind: 'busy' });
  });

  it('keeps two connections from work that waits patiently, and lets further work wait until its deadline', async () => {
    for (let index = 0; index < 9; index += 1) block('patient', transactions.inTurn({ place: 'patient' }));
    await until('seven of them run', () => started.length === 7);
    const late = likeHandler(transactions.inTurn({ place: 'patient', untilMs: performance.now() + 10 }), async () => started.push('late'));
    await expect(late).rejects.toThrow(LockWaitError);
    expect(await call('try')).toEqual(SUCCEEDED);
    expect(started).toEqual([...Array(7).fill('patient'), 'try']);
  });
}

for (const client of ['TypeORM', 'a guarded pool'] as const) {
  describeOn(mariadb, `a service on ${client} whose connections are all taken`, () => suite(mariadb, client));
  describeOn(postgres, `a service on ${client} whose connections are all taken`, (server) => suite(server, client));
}
