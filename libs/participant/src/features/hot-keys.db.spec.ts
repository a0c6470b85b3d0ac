/** The work for the messages of one key grows no faster than their number, also when they are most of their table. */
import { DataSource } from 'typeorm';
import { allServers, describeOn } from '../../../../test/support/databases.js';
import { type PostgresServer, startPostgres } from '../../../../test/support/postgres.js';
import { openDataSource, openOn } from '../../test/support/data-sources.js';
import { eventMigrations } from '../../test/support/event-instances.js';
import { SENT } from '../../test/support/outbox-messages.js';
import { rowsReadBy } from '../../test/support/rows-read.js';
import { LocalTransactions } from '../index.js';
import { HeldRows } from './consumers/held-rows.js';
import { EventLinks } from './outbox/event-links.js';
import { EventRows } from './outbox/event-rows.js';
import { LockedRows } from './outbox/locked-rows.js';
import { type MessageState, messageState } from './outbox/message.js';
import { TransactionRows } from './outbox/transaction-relay.js';

const BATCH = 256;
const FEW = 2 * BATCH;
/** The waiting messages behind the kept ones of a key that has no backlog. */
const NEW = 20;

describeOn(allServers, 'ten times the messages of one key', (dbms) => {
  let dataSource: DataSource;
  let transactions: LocalTransactions;
  let close: () => Promise<void>;
  /** On the shared server, an open transaction of another suite would keep the index entries of published events alive. */
  let ownServer: PostgresServer | undefined;

  beforeAll(async () => {
    if (dbms.type === 'postgres') ownServer = await startPostgres();
    const options = { migrations: eventMigrations, poolSize: 1, ...(ownServer && { url: ownServer.url }) };
    ({ dataSource, close } = await openDataSource(openOn(dbms), options));
    transactions = LocalTransactions.of(dataSource);
  });
  afterAll(() => close());
  afterAll(() => ownServer?.stop());

  async function insert(into: string, count: number, valuesOf: (at: number) => string): Promise<void> {
    await dataSource.query(`INSERT INTO ${into} VALUES ${Array.from({ length: count }, (_, at) => `(${valuesOf(at)})`).join(', ')}`);
  }

  /** Adds messages that share their key and the prefix of their ids. */
  function add(count: number, kind: 'event' | 'transaction', state: MessageState, from = 0): Promise<void> {
    const into = 'outbox_message (kind, topic, id, order_key, payload, state, attempts, created_at)';
    return insert(into, count, (at) => `'${kind}', '${kind}', 'hot-${state}-${from + at}', 'hot', '{}', ${messageState[state]}, 0, 1`);
  }

  /** Sends the statements of the relay until no event is waiting, and returns the number of published events. */
  async function publishAll(): Promise<number> {
    const [rows, links] = [new EventRows(transactions, Date.now), new EventLinks(transactions, Date.now)];
    await rows.takeLease('relay', 600_000);
    let count = 0;
    for (let batch = await rows.read(BATCH); batch.length > 0; batch = await rows.read(BATCH)) {
      await links.link('relay', batch);
      await rows.storeOutcomes(batch.map((event) => ({ event, delivery: { kind: event.isBehind ? 'behind' : 'sent' } })));
      count += batch.filter(({ isBehind }) => !isBehind).length;
    }
    return count;
  }

  // PostgreSQL has no statistics at first, whereas InnoDB looks into the indexes.
  describe.each(dbms.type === 'postgres' ? ['no statistics', 'statistics'] : ['statistics'])('with %s', (statistics) => {
    /** Returns by which factor the rows that `work` reads grow if `fill` gets ten times the count. */
    async function growthOf(fill: (count: number) => Promise<void>, work: (count: number) => Promise<void>, few = FEW): Promise<number> {
      const read: number[] = [];
      for (const count of [few, 10 * few]) {
        for (const table of ['outbox_message', 'dead_letter']) await dataSource.query(`TRUNCATE TABLE ${table}`);
        await fill(count);
        if (statistics === 'statistics')
          await dataSource.query(`ANALYZE ${dbms.type === 'postgres' ? '' : 'TABLE'} outbox_message, dead_letter`);
        read.push(await rowsReadBy(dataSource, () => work(count)));
      }
      return read[1]! / read[0]!;
    }

    const keptAndNew = (kind: 'event' | 'transaction') => (count: number) => add(count, kind, 'sent').then(() => add(NEW, kind, 'waiting'));

    it('read at most twelve times the rows if they are a backlog of events', async () => {
      const fill = (count: number) => add(count, 'event', 'sent').then(() => add(count, 'event', 'waiting'));
      const growth = await growthOf(fill, async (count) => expect(await publishAll()).toBe(count));
      expect(growth).toBeLessThanOrEqual(12);
    });

    it('read at most twelve times the rows if they are a burst into an empty table', async () => {
      const fill = (count: number) => add(count, 'event', 'waiting');
      const growth = await growthOf(fill, async (count) => expect(await publishAll()).toBe(count), 100);
      expect(growth).toBeLessThanOrEqual(12);
    });

    it('read at most twelve times the rows if they are published as they arrive', async () => {
      const trickle = async (count: number) => {
        for (let from = 0; from < count; from += NEW) {
          await add(NEW, 'event', 'waiting', from);
          expect(await publishAll()).toBe(NEW);
        }
      };
      expect(await growthOf((count) => add(count, 'event', 'sent'), trickle, 100)).toBeLessThanOrEqual(12);
    });

    it('make the next events no dearer if they have been sent', async () => {
      const growth = await growthOf(keptAndNew('event'), async () => {
        expect(await new EventRows(transactions, Date.now).readAhead(0, BATCH)).toHaveLength(1);
        expect(await publishAll()).toBe(NEW);
      });
      expect(growth).toBeLessThanOrEqual(1.2);
    });

    it('make the next events no dearer if they wait behind a failed one', async () => {
      const fill = async (count: number) => {
        await add(1, 'event', 'failed');
        await add(count, 'event', 'behind');
        await add(NEW, 'event', 'waiting');
      };
      const growth = await growthOf(fill, async () => expect(await publishAll()).toBe(0));
      expect(growth).toBeLessThanOrEqual(1.2);
    });

    it('make the next signals and locked starts no dearer if they have been sent', async () => {
      const growth = await growthOf(keptAndNew('transaction'), async () => {
        const rows = new TransactionRows(transactions, Date.now);
        expect(await new LockedRows(transactions).oldestOf(['hot'], 17)).toHaveLength(17);
        const signals = await rows.oldestSignals([{ prefix: 'hot-', lastSeq: Number.MAX_SAFE_INTEGER }], 64);
        expect(signals).toHaveLength(NEW);
        await rows.storeOutcomes(signals.map((message) => ({ message, delivery: SENT })));
      });
      expect(growth).toBeLessThanOrEqual(1.2);
    });

    it('make a round of signals and locked starts no dearer if they are a backlog', async () => {
      const fill = (count: number) => add(count, 'transaction', 'sent').then(() => add(count, 'transaction', 'waiting'));
      const growth = await growthOf(fill, async () => {
        const range = { prefix: 'hot-', lastSeq: Number.MAX_SAFE_INTEGER };
        expect(await new TransactionRows(transactions, Date.now).oldestSignals([range], 64)).toHaveLength(64);
        expect(await new LockedRows(transactions).oldestOf(['hot'], 17)).toHaveLength(17);
      });
      expect(growth).toBeLessThanOrEqual(1.2);
    });

    // Until its purge has run, InnoDB counts the sent messages as waiting when it plans a query. An older snapshot holds the purge up.
    if (dbms.type !== 'postgres')
      it.each([
        ['event', () => new EventRows(transactions, Date.now).read(BATCH)],
        ['transaction', () => new TransactionRows(transactions, Date.now).waiting(0, 0, BATCH)],
        ['transaction', () => new LockedRows(transactions).oldestOf(['hot'], BATCH)],
        ['transaction', () => new TransactionRows(transactions, Date.now).oldestSignals([{ prefix: 'hot-', lastSeq: 1e9 }], BATCH)],
      ] as const)('make the read of the next %s no dearer if they have only just been sent (%#)', async (kind, readNext) => {
        const reader = await new DataSource({ ...dataSource.options, migrationsRun: false }).initialize();
        const fill = async (count: number) => {
          await reader.query('START TRANSACTION WITH CONSISTENT SNAPSHOT');
          await add(count, kind, 'waiting');
          await dataSource.query(`UPDATE outbox_message SET state = ${messageState.sent} ORDER BY seq LIMIT ${count / 2}`);
        };
        const growth = await growthOf(fill, async () => expect(await readNext()).toHaveLength(BATCH)).finally(() => reader.destroy());
        expect(growth).toBeLessThanOrEqual(1.2);
      });

    it('read at most twelve times the rows in a sweep if a consumer holds them', async () => {
      const into = 'dead_letter (consumer, id, subject, body, attempts, cause, state, note, failed_at, awaits_consumer, awaits_id)';
      const fill = (count: number) => insert(into, count, (at) => `'c', 'e${at + 1}', 't', '{}', 0, '', 'waiting', '', 1, 'c', 'e${at}'`);
      const growth = await growthOf(fill, async () => {
        expect(await new HeldRows(transactions).firstHeld({ consumer: '', id: '' }, 200)).toMatchObject([{ id: 'e1' }]);
      });
      expect(growth).toBeLessThanOrEqual(12);
    });
  });

  it('do not hide the signals to another address behind their backlog', async () => {
    await dataSource.query('TRUNCATE TABLE outbox_message');
    await add(FEW, 'transaction', 'waiting');
    const into = 'outbox_message (kind, topic, id, payload, state, attempts, created_at)';
    await insert(into, 2, (at) => `'transaction', 'transaction', 'quiet-${at}', '{}', ${messageState.waiting}, 0, 1`);
    const ranges = ['hot-', 'quiet-'].map((prefix) => ({ prefix, lastSeq: Number.MAX_SAFE_INTEGER }));
    const signals = await new TransactionRows(transactions, Date.now).oldestSignals(ranges, 2);
    expect(signals.map(({ id }) => id).sort()).toEqual(['hot-waiting-0', 'hot-waiting-1', 'quiet-0', 'quiet-1']);
  });
});
