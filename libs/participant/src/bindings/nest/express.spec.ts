/** A participant in an application as `nest new` makes it: on Express, with its body parser, a global prefix and global pipes. */
import { type ArgumentMetadata, Body, Controller, type INestApplication, type PipeTransform, Post } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { migrations, type OpenedDatabase, openSqlite } from '../../../test/support/data-sources.js';
import { bodyOf, type CallWords, KEY, messageIdOf, newGid, signedHeaders } from '../../../test/support/running-service.js';
import { HoldSeat, Stage } from '../../../test/support/test-service.js';
import { Outbox, OutboxModule, outboxMigrations, ParticipantModule } from '../../index.js';
import { OutcomesModule } from '../nest-typeorm/modules.js';
import { outcomeMigrations } from '../nest-typeorm/outcomes.js';

@Controller('echo')
class Echo {
  @Post()
  echo(@Body() body: object): object {
    return body;
  }
}

/** Stands for a validation pipe: records what passes it. */
class Recorder implements PipeTransform {
  readonly passed: unknown[] = [];

  transform(value: unknown, { type }: ArgumentMetadata): unknown {
    if (type === 'body') this.passed.push(value);
    return value;
  }
}

describe.each([{}, { rawBody: true }, { bodyParser: false }])('a participant on Express with the options %j', (options) => {
  let database: OpenedDatabase;
  let app: INestApplication;
  let pipe: Recorder;

  beforeAll(async () => {
    database = await openSqlite()({ migrations: [...migrations, ...outcomeMigrations, ...outboxMigrations] });
    const module = await Test.createTestingModule({
      imports: [
        TypeOrmModule.forRoot({ ...database.options, retryAttempts: 0 }),
        ParticipantModule.forRoot({ name: 'theatre', isolationLevel: 'READ COMMITTED', keys: KEY }),
        OutboxModule.forRoot({ mode: 'development' }),
        OutcomesModule.forRoot({ name: 'theatre', nats: null, mode: 'development' }),
      ],
      controllers: [Echo],
      providers: [Stage, HoldSeat],
    }).compile();
    app = module.createNestApplication({ logger: false, ...options });
    pipe = new Recorder();
    app.setGlobalPrefix('api').useGlobalPipes(pipe);
    await app.listen(0, '127.0.0.1');
  });
  afterAll(async () => {
    await app.close();
    await database.drop();
  });

  const send = async (path: string, init: RequestInit = {}) => {
    const answer = await fetch((await app.getUrl()) + path, init);
    const text = await answer.text();
    return { status: answer.status, body: text === '' ? null : (JSON.parse(text) as unknown) };
  };
  const call = (words: CallWords) => {
    const body = bodyOf(words);
    const { contract, op } = messageIdOf(words);
    return send(`/assent/${contract}/${op}`, { method: 'POST', headers: signedHeaders(words, body), body: body.toString() });
  };
  const json = { 'content-type': 'application/json' };

  it('answers calls of the coordinator, whose signature covers the original bytes', async () => {
    const gid = newGid();
    const body = ' { "on" : { "try": "result" } }\n';
    expect(await call({ gid, op: 'try', body })).toEqual({ status: 200, body: { ticket: `ticket of ${gid}`, attempt: 1 } });
    expect(await call({ gid, op: 'confirm' })).toEqual({ status: 204, body: null });
    expect(await call({ gid, op: 'cancel', key: KEY.replace('v', 'w') })).toMatchObject({ status: 401 });
    expect(pipe.passed).toEqual([]);
  });

  it('answers reconciliation calls', async () => {
    const gid = newGid();
    await call({ gid, op: 'try' });
    const payload = { branches: [{ gid, branch: 'b' }] };
    const answer = await call({ gid: 'reconciliation', contract: 'theatre.reconcile', op: 'check', payload });
    expect(answer).toMatchObject({ status: 200, body: { states: ['held'] } });
  });

  it('serves operators below the global prefix', async () => {
    expect(app.get(Outbox)).toBeInstanceOf(Outbox);
    expect(await send('/api/assent/outbox')).toEqual({ status: 200, body: { messages: [], next: null } });
    expect(await send('/api/assent/outbox/republish', { method: 'POST' })).toEqual({ status: 200, body: { republished: 0 } });
    expect(await send('/api/assent/outbox/a.b/c/republish', { method: 'POST' })).toMatchObject({
      status: 404,
      body: { code: 'message_unknown' },
    });
    expect(await send('/api/assent/dead-letters')).toEqual({ status: 200, body: { letters: [], next: null } });
    expect(await send('/api/assent/dead-letters/replay', { method: 'POST' })).toMatchObject({ status: 200 });
  });

  it('leaves the requests of the application to it', async () => {
    const answer = await send('/api/echo', { method: 'POST', headers: json, body: '{"a":1}' });
    expect(answer.body).toEqual(options.bodyParser === false ? null : { a: 1 });
    expect((await fetch(`${await app.getUrl()}/assent/nothing`, { method: 'POST' })).status).toBe(404);
  });
});
