/** The order in which the outbox sends the signals to one saga. */
import { noFailpoints } from '@assent/protocol';
import { until } from '../../../../test/support/until.js';
import { CommitListener } from '../../src/databases/typeorm/commit-listener.js';
import { type Delivery, Outbox, SqlAppender, TransactionRelay, TransactionRows } from '../../src/features/outbox/index.js';
import { type Send, type SignalAddress, signalIn } from '../../src/features/outbox/signal-messages.js';
import { defaultTransactionRelayOptions } from '../../src/features/outbox/transaction-relay.js';
import { LocalTransactions } from '../../src/index.js';
import { clock } from '../../src/service/outbox-service.js';
import type { OpenDatabase } from '../support/data-sources.js';
import { EventStage } from '../support/event-stage.js';

const FAST = { ...defaultTransactionRelayOptions, lookEveryMs: 20, heldAgainAfterMs: 20, firstBackoffMs: 5, largestBackoffMs: 20 };
const items = (count: number) => Array.from({ length: count }, (_, at) => `item-${at}`);

export function describeSignals(open: OpenDatabase): void {
  describe('signals', () => {
    const stage = new EventStage(open);
    const relays: TransactionRelay[] = [];
    /** The ids of all requests, of the accepted ones without repetitions, and of those that were logged as failed. */
    let asked: string[];
    let accepted: Set<string>;
    let failed: Set<string>;
    let answer: (id: string) => Delivery | false;

    beforeEach(() => {
      [asked, accepted, failed, answer] = [[], new Set(), new Set(), () => false];
    });

    const begin: Send = async (message) => {
      const id = signalIn(message)?.id ?? message.id;
      const delivery = answer(id) || ({ kind: 'sent' } as const);
      asked.push(id);
      if (delivery.kind === 'sent') accepted.add(id);
      return delivery;
    };

    /** The name of a signal is the first word of its id. */
    function instance(parts: Partial<ConstructorParameters<typeof TransactionRelay>[0]> = {}) {
      const transactions = LocalTransactions.of(stage.dataSource);
      const now = () => stage.nowMs;
      const log = { sent: jest.fn(), held: jest.fn(), waiting: jest.fn(), recovered: jest.fn() };
      const rows = new TransactionRows(transactions, now);
      const relay = new TransactionRelay(
        { rows, begin, clock, log: { ...log, failed: (row) => failed.add(signalIn(row)!.id!) }, ...parts },
        FAST,
      );
      const commits = new CommitListener(({ gids }) => relay.send(gids));
      stage.dataSource.subscribers.push(commits);
      relays.push(relay);
      const outbox = new Outbox({
        appender: new SqlAppender(transactions.dialect, { now }),
        commits,
        now,
        hasCoordinator: true,
        hasEvents: false,
        failpoints: noFailpoints,
      });
      return {
        start: () => relay.start(),
        begin: (gid: string) => transactions.run((tx) => outbox.begin(tx, { request: () => ({ gid }) })),
        signal: (target: SignalAddress, ids: readonly string[]) =>
          transactions.run(async (tx) => {
            for (const id of ids) await outbox.signal(tx, target, id.split('-')[0]!, {}, { id });
          }),
      };
    }

    /** Also makes the waiting signals overdue, so that the polls see them. */
    function untilAccepted(id: string): Promise<void> {
      stage.nowMs += FAST.lateAfterMs;
      return until(`${id} is accepted`, () => accepted.has(id));
    }

    describe('to one saga', () => {
      afterEach(() => Promise.all(relays.splice(0).map((relay) => relay.stop(0))));

      it.each(['g1', { saga: 'shop.batch', key: 'Zoë+1' }])('at %j keep their order across an outage and two instances', async (target) => {
        const [one, other] = [instance(), instance()];
        answer = () => ({ kind: 'away', problem: 'down' });
        for (const { start } of [one, other]) start();
        await one.signal(target, items(150));
        await other.signal(target, ['close']);
        await until('they have tried', () => asked.length > 3);
        answer = () => false;
        await untilAccepted('close');
        expect([...accepted]).toEqual([...items(150), 'close']);
      });

      it('do not overtake those of an instance that has died, nor wait until these are overdue', async () => {
        const [dead, living] = [instance(), instance()];
        living.start();
        await living.signal('g1', ['open']);
        await untilAccepted('open');
        await dead.signal('g1', items(80));
        await living.signal('g1', ['close']);
        await until('all are accepted', () => accepted.has('close'));
        expect([...accepted]).toEqual(['open', ...items(80), 'close']);
      });

      it.each([
        [{ kind: 'failed', problem: '409 signal_refused' }, 1],
        [{ kind: 'held', problem: '500 internal' }, 3],
      ] as const)('pass one with the answer %j only when it has failed, after %d attempts', async (delivery, attempts) => {
        const { start, signal } = instance();
        answer = (id) => id === 'item-0' && delivery;
        await signal('g1', ['item-0', 'item-1', 'close']);
        start();
        await untilAccepted('close');
        await until('the failure is logged', () => failed.size > 0);
        expect([asked.indexOf('item-1'), [...accepted], [...failed]]).toEqual([attempts, ['item-1', 'close'], ['item-0']]);
      });

      it('fail together if the service may not send their name', async () => {
        const { start, signal } = instance();
        answer = (id) => id !== 'close' && { kind: 'held', problem: '403 forbidden' };
        await signal('g1', [...items(10), 'close']);
        start();
        await untilAccepted('close');
        await until('all items have failed', () => failed.size === 10);
        expect(asked.slice(0, 4)).toEqual(['item-0', 'item-0', 'item-0', 'close']);
      });

      it('are not repeated by a slow instance after another has sent them', async () => {
        let lostMs = 0;
        const slowly: Send = async (message) => {
          lostMs += 1_000;
          await stage.dataSource.query("UPDATE outbox_message SET state = 1 WHERE payload LIKE '%item%'");
          return begin(message);
        };
        const { start, signal } = instance({ begin: slowly, clock: { ...clock, monotonicMs: () => clock.monotonicMs() + lostMs } });
        await signal('g1', [...items(3), 'close']);
        start();
        await untilAccepted('close');
        expect(asked).toEqual(['item-0', 'close']);
      });

      it('that is missing block no others', async () => {
        answer = (id) => id !== 'close' && { kind: 'early', problem: '404 not_found' };
        await instance().signal('missing', items(100));
        await instance().signal('g1', ['close']);
        instance().start();
        await untilAccepted('close');
        expect(new Set(asked)).toEqual(new Set(['item-0', 'close']));
      });

      it('do not take a later signal with the same key along before the start of its saga', async () => {
        const [dead, target] = [instance(), { saga: 'shop.batch', key: 'k' }];
        await dead.signal(target, items(40));
        await dead.begin('second');
        await dead.signal(target, ['close']);
        instance().start();
        await untilAccepted('close');
        expect(asked.slice(0, asked.indexOf('close'))).toContain('second');
      });

      it('are sent if an earlier release has stored them', async () => {
        await instance().signal('g1', ['old']);
        await stage.dataSource.query("UPDATE outbox_message SET id = 'signal-0192'");
        await instance().signal('g1', ['new']);
        instance().start();
        await untilAccepted('new');
        expect([...accepted]).toEqual(['old', 'new']);
      });
    });
  });
}
