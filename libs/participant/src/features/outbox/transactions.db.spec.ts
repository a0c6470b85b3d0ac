/** Transactions that begin if and only if a local transaction commits. */

import { newId } from '@assent/context';
import { noFailpoints } from '@assent/protocol';
import type { DataSource, EntityManager } from 'typeorm';
import { describeOn, mainServers, sqlites } from '../../../../../test/support/databases.js';
import { until } from '../../../../../test/support/until.js';
import { migrations, openDataSource, openOn } from '../../../test/support/data-sources.js';
import type { CoordinatorLink } from '../../core/coordinator/link.js';
import { CommitListener } from '../../databases/typeorm/commit-listener.js';
import { LocalTransactions, outboxMigrations } from '../../index.js';
import { clock } from '../../service/outbox-service.js';
import type { Delivery, OutboxMessage } from './message.js';
import { MessageRows } from './message-rows.js';
import { type BeginOptions, type BuiltTransaction, Outbox } from './outbox.js';
import { SqlAppender } from './sql-store.js';
import { beginTransaction, defaultTransactionRelayOptions, TransactionRelay, TransactionRows } from './transaction-relay.js';

const built = (gid: string) => ({ request: () => ({ gid, pattern: 'saga', branches: [] }) });

describeOn([sqlites, mainServers], 'transactions in an outbox', (dbms) => {
  const open = openOn(dbms);
  let dataSource: DataSource;
  let close: () => Promise<void>;
  let transactions: LocalTransactions;
  let outbox: Outbox;
  let relays: TransactionRelay[];
  let asked: OutboxMessage[];
  let answer: (message: OutboxMessage) => Delivery | Promise<Delivery>;
  let nowMs: number;
  const log = { sent: jest.fn(), held: jest.fn(), waiting: jest.fn(), recovered: jest.fn(), failed: jest.fn() };

  beforeEach(async () => {
    ({ dataSource, close } = await openDataSource(open, { migrations: [...migrations, ...outboxMigrations] }));
    transactions = LocalTransactions.of(dataSource);
    asked = [];
    answer = () => ({ kind: 'sent' });
    nowMs = Date.now();
    relays = [];
    const commits = new CommitListener(({ gids }) => relays[0]?.send(gids));
    dataSource.subscribers.push(commits);
    outbox = outboxWith(commits);
    jest.clearAllMocks();
  });
  afterEach(async () => {
    await Promise.all(relays.map((relay) => relay.stop(0)));
    await close();
  });

  const outboxWith = (commits: CommitListener) => {
    const parts = {
      appender: new SqlAppender(transactions.dialect, { now: () => nowMs }),
      commits,
      now: () => nowMs,
      hasCoordinator: true,
      hasEvents: false,
    };
    return new Outbox({ ...parts, failpoints: noFailpoints });
  };

  function startRelay(more: Partial<typeof defaultTransactionRelayOptions> = {}): void {
    const begin = async (message: OutboxMessage) => {
      const given = await answer(message);
      asked.push(message);
      return given;
    };
    const rows = new TransactionRows(transactions, () => nowMs);
    const options = {
      ...defaultTransactionRelayOptions,
      lookEveryMs: 20,
      heldAgainAfterMs: 200,
      firstBackoffMs: 10,
      largestBackoffMs: 40,
      ...more,
    };
    const relay = new TransactionRelay({ rows, begin, clock, log }, options);
    relays.push(relay);
    relay.start();
  }

  const takeSeat = (manager: EntityManager, name: string) => manager.query('INSERT INTO seat (name) VALUES (?)', [name]);
  const states = async () => {
    const rows = await dataSource.query<{ id: string; state: number }[]>('SELECT id, state FROM outbox_message ORDER BY seq');
    return rows.map(({ id, state }) => `${id} ${state}`);
  };
  /** Each once, because a begin is sent again if its row could not be marked. */
  const gids = () => [...new Set(asked.map(({ id }) => id))];

  it('are sent right after the commit, with the content that the builder had', async () => {
    startRelay();
    await transactions.run(async (manager) => {
      await takeSeat(manager, 'a1');
      expect(await outbox.begin(manager, built('g1'))).toBe(true);
    });
    await until('it is sent', async () => (await states()).includes('g1 1'));
    expect([gids(), JSON.parse(asked[0]?.payload ?? '')]).toEqual([['g1'], { gid: 'g1', pattern: 'saga', branches: [] }]);
  });

  it('are still sent if a failover has given them the number of a message in flight', async () => {
    await transactions.run((manager) => outbox.begin(manager, built('lost')));
    answer = async () => {
      await dataSource.query("UPDATE outbox_message SET id = 'new'");
      return { kind: 'sent' };
    };
    startRelay({ lateAfterMs: 0 });
    await until('it is marked', async () => (await states()).includes('new 1'));
    expect(gids()).toEqual(['lost', 'new']);
  });

  it('do not begin if the local transaction rolls back', async () => {
    startRelay();
    const failing = transactions.run(async (manager) => {
      await outbox.begin(manager, built('g1'));
      throw new Error('no seat');
    });
    await expect(failing).rejects.toThrow('no seat');
    await transactions.run((manager) => outbox.begin(manager, built('g2')));
    await until('the other is sent', async () => (await states()).includes('g2 1'));
    expect([gids(), await states()]).toEqual([['g2'], ['g2 1']]);
  });

  it('are appended once, and only inside a local transaction', async () => {
    const again = await transactions.run(async (manager) => {
      await outbox.begin(manager, built('g1'));
      return outbox.begin(manager, built('g1'));
    });
    expect([again, await states()]).toEqual([false, ['g1 0']]);
    await expect(outbox.begin(dataSource.manager, built('g2'))).rejects.toMatchObject({ code: 'no_local_transaction' });
  });

  it('are appended together, or not at all if one of them exists', async () => {
    startRelay();
    const begin = (...gids: readonly string[]) =>
      transactions.run((manager) =>
        outbox.beginAll(
          manager,
          gids.map((gid) => ({ transaction: built(gid) })),
        ),
      );
    expect([await begin(), await begin('g1', 'g2'), await begin('g3', 'g1')]).toEqual([true, true, false]);
    await until('both are sent', async () => (await states()).join() === 'g1 1,g2 1');
    await expect(begin('g4', 'g4')).rejects.toMatchObject({ code: 'invalid_id' });
  });

  it('cannot have content that the coordinator refuses or that harms its reader', async () => {
    for (const text of ['{"__proto__":{"admin":true}}', '{"constructor":1}', '{"name":"\\ud800"}']) {
      const payload = JSON.parse(text) as object;
      const appended = transactions.run((manager) => outbox.begin(manager, { request: () => ({ gid: 'g1', payload }) }));
      await expect(appended).rejects.toMatchObject({ code: 'message_invalid' });
    }
    expect(await states()).toEqual([]);
  });

  it('are sent by any instance if the one that appended them has died, unless their caller has begun them', async () => {
    startRelay();
    await transactions.run((manager) => outbox.begin(manager, built('first')));
    await until('the relay has looked', () => gids().includes('first'));
    asked = [];
    const ofTheDead = outboxWith(new CommitListener(() => undefined));
    await transactions.run(async (manager) => {
      await ofTheDead.begin(manager, built('of-the-dead'));
      await outbox.begin(manager, built('begun'), { sentBy: 'caller' });
      await outbox.begin(manager, built('of-a-dead-caller'), { sentBy: 'caller' });
      await outbox.begin(manager, built('begun-too'), { sentBy: 'caller' });
      await outbox.markBegun(manager, ['begun', 'begun-too']);
    });
    nowMs += 4_999;
    await transactions.run((manager) => outbox.begin(manager, built('young')));
    await until('the young one is sent', () => gids().includes('young'));
    expect(gids()).toEqual(['young']);
    nowMs += 1;
    await until('the others, too', async () => (await states()).every((state) => state.endsWith(' 1')));
    expect(new Set(gids())).toEqual(new Set(['young', 'of-the-dead', 'of-a-dead-caller']));
  });

  it('are sent at once after the clock was put right that was ahead when they were appended', async () => {
    startRelay();
    await transactions.run((manager) => outbox.begin(manager, built('first')));
    await until('the relay has looked', () => gids().includes('first'));
    const ofTheDead = outboxWith(new CommitListener(() => undefined));
    nowMs += 3_600_000;
    await transactions.run((manager) => ofTheDead.begin(manager, built('an-hour-ahead')));
    nowMs -= 3_600_000;
    await until('it is sent', async () => (await states()).includes('an-hour-ahead 1'));
  });

  it('are sent at the next start if their service appended them while it stopped', async () => {
    startRelay();
    await Promise.all(relays.map((relay) => relay.stop(0)));
    await transactions.run((manager) => outbox.begin(manager, built('late')));
    startRelay();
    await until('it is sent', async () => (await states()).includes('late 1'));
  });

  it('wait while the coordinator is away, and use no attempt', async () => {
    answer = () => ({ kind: 'away', problem: 'connection refused' });
    startRelay();
    await transactions.run((manager) => outbox.begin(manager, built('g1')));
    await until('it was tried', () => asked.length > 0);
    nowMs += 5_000;
    await until('it was tried several times', () => asked.length > 4);
    expect(await dataSource.query('SELECT attempts, problem FROM outbox_message')).toMatchObject([{ attempts: 0, problem: null }]);
    answer = () => ({ kind: 'sent' });
    await until('it is sent and logged', async () => (await states()).includes('g1 1') && log.recovered.mock.calls.length > 0);
    expect([log.waiting.mock.calls, log.recovered.mock.calls.length]).toEqual([[['connection refused']], 1]);
  });

  it('are sent right after a short outage', async () => {
    answer = () => ({ kind: 'away', problem: 'connection refused' });
    startRelay();
    await transactions.run((manager) => outbox.begin(manager, built('g1')));
    await until('it was tried', () => asked.length > 0);
    answer = () => ({ kind: 'sent' });
    // No time has passed, so it is not late.
    await until('it is sent', async () => (await states()).includes('g1 1'));
  });

  it('do not wait because the coordinator refuses those for a busy participant', async () => {
    let isBusy = true;
    answer = (message) => {
      const refused = { status: 429, body: { code: 'overloaded', detail: 'the transaction might miss its deadline' } };
      const accepted = { status: 202, body: { gid: message.id } };
      const send = async (...[, , , read]: Parameters<CoordinatorLink['send']>) =>
        read(isBusy && message.id.startsWith('busy') ? refused : accepted);
      return beginTransaction({ send } as CoordinatorLink, message);
    };
    startRelay({ firstBackoffMs: 3_600_000, largestBackoffMs: 3_600_000 });
    for (const gid of ['busy', 'other', 'busy-too', 'another']) {
      await transactions.run((manager) => outbox.begin(manager, built(gid)));
      await until(`${gid} was tried`, () => gids().includes(gid));
    }
    await until('the others are sent', async () => (await states()).join() === 'busy 0,other 1,busy-too 0,another 1');
    expect(log.waiting.mock.calls).toEqual([['429 overloaded the transaction might miss its deadline']]);
    isBusy = false;
    nowMs += 5_000;
    await until('all are sent', async () => (await states()).every((state) => state.endsWith(' 1')));
    await until('the end is logged', () => log.recovered.mock.calls.length === 1);
    expect(await dataSource.query('SELECT attempts FROM outbox_message WHERE attempts > 0')).toEqual([]);
  });

  it('are sent again to a coordinator that was restored from a backup, unless it had them or refused them', async () => {
    const rows = new MessageRows(transactions, () => nowMs);
    const beginAll = async (...of: string[]) => {
      await transactions.run(async (manager) => {
        for (const gid of of) await outbox.begin(manager, built(gid));
      });
      await until('they have ended', async () => (await states()).every((state) => !state.endsWith(' 0')));
      nowMs += 10_000;
    };
    answer = ({ id }) => (id === 'conflict' ? { kind: 'failed', problem: '409 gid_conflict' } : { kind: 'sent' });
    startRelay();
    await beginAll('before');
    const backupMs = nowMs;
    await beginAll('conflict', 'lost-0');
    // As if the relay had sent these, too: more than one local transaction sends again.
    const lost = Array.from({ length: 1_001 }, (_, at) => `lost-${at}`);
    const sent = lost.slice(1).map((id) => `('transaction', 'transaction', '${id}', '{}', 1, 0, ${nowMs - 10_000}, ${nowMs})`);
    await dataSource.query(
      `INSERT INTO outbox_message (kind, topic, id, payload, state, attempts, created_at, ended_at) VALUES ${sent.join(', ')}`,
    );
    asked = [];
    expect(await rows.resendTransactions(backupMs)).toBe(lost.length);
    await until('all are sent again', () => asked.length >= lost.length);
    expect(new Set(gids())).toEqual(new Set(lost));
  });

  it('are deleted a day after their end, and failed ones are sent again, without a read of their content', async () => {
    const rows = new MessageRows(transactions, () => nowMs);
    answer = ({ id }) => (id === 'failed' ? { kind: 'failed', problem: '409 gid_conflict' } : { kind: 'sent' });
    startRelay();
    await transactions.run(async (manager) => {
      for (const gid of ['sent', 'event', 'discarded', 'failed']) await outbox.begin(manager, built(gid));
    });
    await until('they have ended', async () => (await states()).join() === 'sent 1,event 1,discarded 1,failed 2');
    await Promise.all(relays.map((relay) => relay.stop(0)));
    await dataSource.query("UPDATE outbox_message SET state = 4 WHERE id = 'discarded'");
    await dataSource.query("UPDATE outbox_message SET kind = 'event' WHERE id = 'event'");
    const query = jest.spyOn(dataSource, 'query');
    nowMs += 86_400_000;
    expect(await rows.purge()).toBe(0);
    nowMs += 1;
    expect([await rows.purge(), await rows.republishFailed()]).toEqual([3, 1]);
    const read = (await Promise.all(query.mock.results.map(({ value }) => value as Promise<object[]>))).flat();
    expect(read.filter((row) => 'payload' in row)).toEqual([]);
    query.mockRestore();
    expect((await states()).map((state) => state.split(' ')[0])).toEqual(['failed']);
  });

  it('are begun once for each gid and builder, also after their message was deleted', async () => {
    const rows = new MessageRows(transactions, () => nowMs);
    const builder = built('0199c2f4-0000-7000-8000-000000000000');
    const begin = (transaction: typeof builder) => transactions.run((manager) => outbox.begin(manager, transaction));
    const failing = transactions.run(async (manager) => {
      await outbox.begin(manager, builder);
      throw new Error('no seat');
    });
    await expect(failing).rejects.toThrow('no seat');
    startRelay();
    expect([await begin(builder), await begin(built('invoice-77'))]).toEqual([true, true]);
    await until('they are sent', async () => (await states()).every((state) => state.endsWith(' 1')));
    nowMs += 86_400_001;
    expect([await rows.purge(), await begin(builder), await begin(built('invoice-77'))]).toEqual([2, false, false]);
    expect(await states()).toEqual([]);
    nowMs += 31 * 86_400_000;
    await rows.purge();
    expect(await begin(built('invoice-77'))).toBe(true);
  });

  it('can be begun again after the rollback of a nested transaction, but not after its commit', async () => {
    const saga = () => ({ ...built(newId()), hasGeneratedGid: true });
    const [undone, kept] = [saga(), saga()];
    await transactions.run(async (manager) => {
      await manager.transaction((inner) => outbox.begin(inner, kept));
      const failing = manager.transaction((inner) => outbox.begin(inner, undone).then(() => Promise.reject(new Error('no seat'))));
      await expect(failing).rejects.toThrow('no seat');
    });
    await dataSource.query('DELETE FROM outbox_message');
    const begin = (transaction: BuiltTransaction) => transactions.run((manager) => outbox.begin(manager, transaction));
    expect([await begin(undone), await begin(kept)]).toEqual([true, false]);
  });

  it('remember a gid that the caller has chosen even if it looks generated, and no gid that is generated', async () => {
    const saga = ({ gid }: { gid?: string } = {}) => ({ ...built(gid ?? newId()), hasGeneratedGid: gid === undefined });
    const gid = newId();
    const begin = (transaction: BuiltTransaction, options?: BeginOptions) =>
      transactions.run((manager) => outbox.begin(manager, transaction, options));
    await begin(saga({ gid }));
    await begin(saga());
    await begin(saga({ gid: newId() }), { gidReuse: 'never' });
    await dataSource.query('DELETE FROM outbox_message');
    expect([await begin(saga({ gid })), await states()]).toEqual([false, []]);
    expect(await dataSource.query('SELECT id FROM outbox_used_id')).toMatchObject([{ id: gid }]);
  });

  it('that are refused hold up no others: some fail for good, others are tried again', async () => {
    const held = Array.from({ length: 100 }, (_, at) => `held-${at}`);
    answer = ({ id }) => {
      if (id.startsWith('held')) return { kind: 'held', problem: '422 unknown_participant' };
      return id === 'conflict' ? { kind: 'failed', problem: '409 gid_conflict' } : { kind: 'sent' };
    };
    await transactions.run(async (manager) => {
      for (const gid of [...held, 'conflict', 'good']) await outbox.begin(manager, built(gid));
    });
    nowMs += 5_000;
    startRelay();
    await until('the good one is sent', async () => (await states()).includes('good 1'));
    const failed = () => log.failed.mock.calls.map(([{ id }]) => id as string);
    await until('the round has been logged', () => failed().includes('conflict'));
    expect((await states()).filter((state) => !state.startsWith('held'))).toEqual(['conflict 2', 'good 1']);
    expect(log.held).toHaveBeenCalledTimes(held.length);
    await until('the others have failed, too', async () => (await states()).filter((state) => state.endsWith(' 2')).length === 101);
    await until('each is logged', () => new Set(failed()).size === 101);
    await transactions.run((manager) => outbox.begin(manager, built('new')));
    await until('a new one is sent', async () => (await states()).includes('new 1'));
    answer = () => ({ kind: 'sent' });
    await until('all are sent', async () => (await states()).filter((state) => state.endsWith(' 1')).length === held.length + 2);
  });
});
