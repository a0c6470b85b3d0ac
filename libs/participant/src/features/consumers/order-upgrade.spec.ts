/** A service that has the tables of the last release without ordered events, before and after its migrations. */
import { Injectable } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { getDataSourceToken } from '@nestjs/typeorm';
import { AbstractLogger } from 'typeorm';
import { openDataSource, openSqlite } from '../../../test/support/data-sources.js';
import { eventMigrations } from '../../../test/support/event-instances.js';
import { EventStage, keyOf, PLACED, REPORTING } from '../../../test/support/event-stage.js';
import { OnMessage } from '../../bindings/nest-typeorm/outcomes.js';
import { Inbox, OutboxModule, OutcomesModule, ParticipantModule } from '../../index.js';
import type { ParticipantSetup } from '../../service/options.js';

const released = eventMigrations.filter((Migration) => !/^Add(EventLinks|HeldEvents)/.test(new Migration().name ?? ''));

/** Records each statement as its first word and the library's first table in it. */
class Statements extends AbstractLogger {
  seen: string[] = [];

  override logQuery(sql: string): void {
    this.seen.push([/^\w+/.exec(sql)?.[0], /\b(outbox|outcome|dead)_\w+/.exec(sql)?.[0]].join(' ').trim());
  }

  protected writeLog(): void {
    // Only statements are of interest.
  }

  async during(work: () => Promise<unknown>): Promise<string[]> {
    this.seen = [];
    await work();
    return [...this.seen];
  }
}

const AS_RELEASED = ['SELECT dead_letter', 'BEGIN', 'INSERT outcome_inbox', 'COMMIT'];

describe('on the released tables', () => {
  const logger = new Statements();
  const stage = new EventStage(openSqlite(), { migrations: released, logger }, async (dataSource) => {
    for (const table of ['outcome_inbox', 'dead_letter']) await dataSource.query(`DELETE FROM ${table}`);
  });

  it('a reporting consumer needs no further statement for an event, and one if the publisher links it', async () => {
    const { receive } = await stage.consumer({}, REPORTING);
    // With its first event, a process claims the consumer's name.
    await receive(stage.event({ id: 'first', key: 'other' }));
    const [e1, e2, e3] = stage.events();
    expect(await logger.during(() => receive(e1, { ...e2, after: undefined }))).toEqual([...AS_RELEASED, ...AS_RELEASED]);
    expect(await logger.during(() => receive(e3))).toEqual(AS_RELEASED.toSpliced(1, 0, 'SELECT outcome_inbox'));
    expect([stage.handled, stage.lines]).toEqual([['first', e1.id, e2.id, e3.id], []]);
  });

  it('an unordered publisher sends the same envelope, with no further statement for a batch', async () => {
    const { service, publish, flushed } = await stage.publisher({ ordered: false });
    const statements = await logger.during(() => publish(...Array.from({ length: 100 }, () => ({}))));
    const writes = statements.filter((statement) => /^(INSERT|UPDATE|DELETE) (?!outbox_relay)/.test(statement));
    expect(writes.filter((statement) => statement !== 'UPDATE outbox_message')).toEqual(['INSERT outbox_message']);
    expect(statements.filter((statement) => statement === 'BEGIN').length).toBeLessThan(50);
    await service.messages.republishEvents(0).then(flushed);
    expect([stage.sent.length, Object.keys(stage.sent[0] ?? {})]).toEqual([
      200,
      ['topic', 'id', 'service', 'key', 'seq', 'atMs', 'payload'],
    ]);
  });

  it('an operator can count, replay and discard dead letters, and has nothing to skip', async () => {
    const { receive, deadLetters } = await stage.consumer({}, REPORTING);
    const [e1, , e3] = stage.events();
    stage.failOn('e1', 'e3');
    await receive(e1, e3);
    stage.failOn();
    expect(await deadLetters.counts()).toEqual([{ consumer: 'placed', failed: 2, held: 0, oldestAtMs: stage.nowMs }]);
    expect(await deadLetters.skip(keyOf(e3), 'lost')).toMatchObject({ code: 'not_held' });
    expect(await deadLetters.discard(keyOf(e3), 'invalid')).toEqual({ kind: 'discarded' });
    expect(await deadLetters.replayAll(undefined)).toMatchObject({ replayed: 1, failed: 0 });
  });

  it('the default order stops the start, which names the migration', async () => {
    for (const options of [{}, { ordered: true }])
      await expect(stage.publisher(options)).rejects.toThrow(/AddEventLinks1767000000400.*outboxMigrations/);
    const holding = () => stage.consumer({}, { [PLACED]: { order: 'hold' } });
    for (const start of [() => stage.consumer(), holding])
      await expect(start()).rejects.toThrow(/AddHeldEvents1767000000500.*outcomeMigrations/);
  });

  it('a consumer that never holds needs no migration, and a handler cannot both hold and take only the newest', async () => {
    await stage.consumer({}, { [PLACED]: { takes: 'newest' } });
    await expect(stage.consumer({}, { [PLACED]: { takes: 'newest', order: 'hold' } })).rejects.toThrow('that take every event');
  });
});

describe('on the new tables', () => {
  const logger = new Statements();
  const stage = new EventStage(openSqlite(), { logger });

  it('a holding consumer needs two statements more than the release for an event that arrives in order', async () => {
    const { receive } = await stage.consumer();
    const [e1, e2] = stage.events();
    await receive(e1);
    expect(await logger.during(() => receive(e2))).toEqual([
      'SELECT outcome_inbox',
      ...AS_RELEASED.slice(1).toSpliced(2, 0, 'INSERT outcome_newest'),
      'SELECT dead_letter',
    ]);
  });
});

@Injectable()
class Warehouse {
  @OnMessage(PLACED, { consumer: 'placed' })
  pack(): void {
    // The test looks at the inbox.
  }
}

describe('a Nest application on the released tables', () => {
  const operatorKey = 'the-key-of-the-operators';
  const event = { topic: PLACED, id: 'e2', service: 'order', key: 'k', seq: 2, atMs: Date.now(), payload: {} };

  async function start(participant: Partial<ParticipantSetup>, use: (inbox: Inbox, url: string) => Promise<void>) {
    const { dataSource, close } = await openDataSource(openSqlite(), { migrations: released });
    const source = { provide: getDataSourceToken(), useValue: dataSource };
    const imports = [
      { module: class Database {}, global: true, providers: [source], exports: [source] },
      ParticipantModule.forRoot({ name: 'shop', keys: [], isolationLevel: 'READ COMMITTED', ...participant }),
      OutboxModule.forRoot({ publish: async () => undefined }),
      OutcomesModule.forRoot({ name: 'shop', nats: null, operatorKey }),
    ];
    const app = (await Test.createTestingModule({ imports, providers: [Warehouse] }).compile()).createNestApplication({ logger: false });
    try {
      await app.listen(0, '127.0.0.1');
      await use(app.get(Inbox), await app.getUrl());
    } finally {
      await app.close().catch(() => undefined);
      await close();
    }
  }

  it('does not start without the migrations', async () => {
    await expect(start({}, async () => undefined)).rejects.toThrow('needs the migration');
  });

  it('gets the new tables through createTables, and serves the routes for held events', async () => {
    await start({ createTables: true }, async (inbox, url) => {
      const ask = async (path: string, body?: object) => {
        const headers = { authorization: `Bearer ${operatorKey}`, 'content-type': 'application/json' };
        const response = await fetch(`${url}/assent/dead-letters${path}`, {
          method: body ? 'POST' : 'GET',
          headers,
          body: JSON.stringify(body),
        });
        return [response.status, await response.json()];
      };
      await inbox.receive({ ...event, after: [{ topic: PLACED, id: 'e1', seq: 1, atMs: 1 }] });
      const [letter, awaits] = ['/placed/order:order.placed:e2', { consumer: 'placed', id: 'order:order.placed:e1' }];
      expect(await ask('')).toMatchObject([200, { letters: [{ awaits, dueAt: expect.stringMatching(/^\d{4}-.*Z$/) as string }] }]);
      expect(await ask(`${letter}/replay`, {})).toMatchObject([409, { code: 'held' }]);
      const before = '2020-01-01T00:00:00.000Z';
      expect(await ask('/skip', { consumer: 'placed', before })).toEqual([200, { consumer: 'placed', before }]);
      expect(await ask('/skip', { consumer: 'nobody', before })).toMatchObject([409, { code: 'no_handler' }]);
      for (const [path, body] of [
        ['/skip', { before }],
        ['/skip', { consumer: 'placed', before: 'today' }],
        [`${letter}/skip`, {}],
      ] as const)
        expect(await ask(path, body)).toMatchObject([422, { code: 'request_invalid' }]);
      expect(await ask(`${letter}/skip`, { reason: 'lost' })).toEqual([200, { outcome: 'skipped', skipped: [awaits], letter: null }]);
      expect(await ask(`${letter}/skip`, { reason: 'lost' })).toMatchObject([404, { code: 'letter_unknown' }]);
    });
  });
});
