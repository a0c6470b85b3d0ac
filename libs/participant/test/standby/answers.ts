/** What a service must not answer, with any database client, while the standby lacks a commit that the primary shows. */
import { BusinessRejection } from '@assent/context';
import { initiatorBranch } from '@assent/protocol';
import { Barrier } from '../../src/core/barrier/index.js';
import { CommitFailedError } from '../../src/core/local/index.js';
import { SqlBarrierStore, type Transactions } from '../../src/core/sql/index.js';
import { aCall, DAY_MS, NOW_MS } from '../support/barriers.js';
import { newGid } from '../support/running-service.js';
import type { Cluster } from './cluster.js';

export interface Client {
  readonly transactions: Transactions;
  execute(tx: unknown, sql: string): PromiseLike<unknown>;
}

/** The requests of one global transaction to a service. */
export function requestsTo(client: Client) {
  const gid = newGid();
  const barrier = new Barrier(new SqlBarrierStore(client.transactions), { retentionMs: DAY_MS, now: () => NOW_MS });
  const write = async (tx: unknown, op: string) => void (await client.execute(tx, `INSERT INTO effect VALUES ('${gid}', 'b', '${op}')`));
  const refuse = () => Promise.reject(new BusinessRejection('SOLD_OUT', 'There is none left'));
  return {
    gid,
    barrier,
    write,
    call: (op: string) => barrier.answer(aCall(op, gid), (tx) => write(tx, op).then(() => ({ kind: 'done', result: null }))),
    refused: () => barrier.answer(aCall('try', gid), refuse),
    pending: () => barrier.answer(aCall('try', gid), async () => ({ kind: 'pending' })),
    checkBack: () => barrier.answer(aCall('check', gid, { branch: initiatorBranch }), refuse),
    vouch: () => client.transactions.run((tx) => barrier.vouch(tx, gid)),
    takeSeat: (clause = '') =>
      client.transactions.run(async (tx) => void (await client.execute(tx, `INSERT INTO seat VALUES ('${gid}') ${clause}`))),
  };
}

export function answersSuite(cluster: Cluster, client: () => Client): void {
  let shop: ReturnType<typeof requestsTo>;
  beforeEach(() => {
    shop = requestsTo(client());
  });

  /** The first request commits only on the primary, where the second one finds its rows. Neither may be answered. */
  const expectUnanswered = (first: () => Promise<unknown>, second = first) =>
    cluster.cancellingWaits(async () => {
      await expect(first()).rejects.toThrow(/unknown whether|standby/);
      await expect(second()).rejects.toThrow(/unknown whether|standby/);
    });

  it.each(['confirm', 'cancel'])('answers a repeated try and %s only once the standby has their effects', async (op) => {
    await expectUnanswered(() => shop.call('try'));
    expect(await cluster.effectsOn('primary', shop.gid)).toEqual(['try']);
    expect(await shop.call('try')).toMatchObject({ kind: 'succeeded' });
    await expectUnanswered(() => shop.call(op));
    expect(await shop.call(op)).toMatchObject({ kind: 'succeeded' });
    expect(await cluster.effectsOn('standby', shop.gid)).toEqual([op, 'try']);
  });

  it('holds back a rejection, whether it is new or stored', async () => {
    await expectUnanswered(shop.refused);
    expect(await shop.refused()).toMatchObject({ code: 'SOLD_OUT' });
    await expectUnanswered(() => shop.call('try'));
    expect(await shop.call('try')).toMatchObject({ code: 'SOLD_OUT' });
  });

  it('holds back the answer to a check-back', async () => {
    await expectUnanswered(shop.vouch, shop.checkBack);
    expect(await shop.checkBack()).toMatchObject({ kind: 'succeeded' });
  });

  it('does not tell a webhook that a pending operation has already ended', async () => {
    const complete = () => shop.barrier.complete(shop.gid, 'b');
    await shop.pending();
    await expectUnanswered(complete);
    expect(await complete()).toBe('already_ended');
  });

  it('fails a repeated local transaction that finds nothing left to write', async () => {
    const takeSeat = () => shop.takeSeat('ON CONFLICT DO NOTHING');
    await expectUnanswered(takeSeat);
    await expect(takeSeat()).resolves.toBeUndefined();
  });

  it('reports a duplicate key only once the standby has the row', async () => {
    await expectUnanswered(shop.takeSeat);
    await expect(shop.takeSeat()).rejects.not.toBeInstanceOf(CommitFailedError);
  });

  it('throws an error that the application has drawn from a read only once the standby has the row', async () => {
    const taken = new Error('This seat is already yours');
    const repeat = () =>
      client().transactions.run(async (tx) => {
        await client().execute(tx, `SELECT 1 FROM seat WHERE name = '${shop.gid}'`);
        throw taken;
      });
    await expectUnanswered(shop.takeSeat, repeat);
    await expect(repeat()).rejects.toBe(taken);
  });

  it('holds back such an error while another statement is still running', async () => {
    const taken = new Error('This seat is already yours');
    const check = async (tx: unknown) => {
      await client().execute(tx, `SELECT 1 FROM seat WHERE name = '${shop.gid}'`);
      throw taken;
    };
    const repeat = () => client().transactions.run((tx) => Promise.all([check(tx), check(tx)]));
    await expectUnanswered(shop.takeSeat, repeat);
    await expect(repeat()).rejects.toBe(taken);
  });

  it('holds back the violation of any other constraint, too', async () => {
    const violate = () => shop.takeSeat('ON CONFLICT (name) DO UPDATE SET name = NULL');
    await expectUnanswered(shop.takeSeat, violate);
    await expect(violate()).rejects.not.toBeInstanceOf(CommitFailedError);
  });

  it('keeps none of the writes of a transaction whose rollback it has confirmed', async () => {
    await client().transactions.unit(async (tx) => ({ end: 'rollback', value: await shop.write(tx, 'undone') }));
    expect(await cluster.effectsOn('primary', shop.gid)).toEqual([]);
  });
}
