/** Runs the test service as a real Nest application, on Fastify or Express, and calls it over HTTP as the coordinator does. */
import { randomBytes } from 'node:crypto';
import { beginId, formatMessageId, header } from '@assent/protocol';
import type { INestApplication, Provider } from '@nestjs/common';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { Test, type TestingModule } from '@nestjs/testing';
import { getDataSourceToken, TypeOrmModule } from '@nestjs/typeorm';
import { Webhook } from 'standardwebhooks';
import type { DataSource } from 'typeorm';
import { Client } from 'undici';
import { until } from '../../../../test/support/until.js';
import { Barrier, LocalTransactions, ParticipantModule } from '../../src/index.js';
import { type OpenedDatabase, usualLevelOf } from './data-sources.js';
import { Latch } from './latch.js';
import { Applaud, HoldSeat, PrintTicket, RaiseCurtain, Stage } from './test-service.js';

type ServiceOptions = Partial<Parameters<typeof ParticipantModule.forRoot>[0]>;

export const KEY = `whsec_${Buffer.from('the key of the theatre, 32 bytes').toString('base64')}`;

/** The parts of a call that a test sets; the others are as the coordinator sends them. */
export interface CallWords {
  readonly gid: string;
  readonly branch?: string;
  readonly contract?: string;
  readonly op: string;
  readonly attempt?: number;
  readonly payload?: unknown;
  /** The body as sent, instead of `payload`. */
  readonly body?: string | Buffer;
  readonly begunAtMs?: number;
  /** The time in `assent-ended-before`. */
  readonly endedBeforeMs?: number;
  readonly key?: string;
  /** Changes the signed headers; `undefined` removes one. */
  readonly headers?: Readonly<Record<string, string | undefined>>;
  /** Replaces the path, or the subject, of the contract and op. */
  readonly path?: string;
  /** Over NATS: the packet as sent, instead of the one for the message id, subject and body. */
  readonly packet?: string;
}

export interface Answered {
  readonly status: number;
  readonly body: Readonly<Record<string, unknown>>;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
}

/** `effects`: the ops of a transaction whose handlers took effect. `rows`: its barrier rows as "phase op outcome". */
export interface RunningService<App extends INestApplication = NestFastifyApplication> {
  readonly app: App;
  readonly stage: Stage;
  readonly dataSource: DataSource;
  readonly barrier: Barrier;
  readonly transactions: LocalTransactions;
  call(words: CallWords): Promise<Answered>;
  effects(gid: string): Promise<string[]>;
  rows(gid: string): Promise<string[]>;
  close(): Promise<void>;
}

/** Returns the application before its start, for tests of the start and for calls over NATS. */
export async function buildService(
  database: OpenedDatabase,
  options: ServiceOptions = {},
  providers?: Provider[],
): Promise<NestFastifyApplication> {
  const module = await compileService(database, options, providers);
  return module.createNestApplication<NestFastifyApplication>(new FastifyAdapter(), { logger: false });
}

function compileService(
  database: OpenedDatabase,
  options: ServiceOptions,
  providers: Provider[] = [HoldSeat, PrintTicket, RaiseCurtain, Applaud],
): Promise<TestingModule> {
  return Test.createTestingModule({
    imports: [
      TypeOrmModule.forRoot({ ...database.options, retryAttempts: 0 }),
      ParticipantModule.forRoot({ name: 'theatre', keys: KEY, isolationLevel: usualLevelOf(database.options), ...options }),
    ],
    providers: [Stage, ...providers],
  }).compile();
}

export async function runService(database: OpenedDatabase, options: ServiceOptions = {}, providers?: Provider[]): Promise<RunningService> {
  return listen(await buildService(database, options, providers), database);
}

/** The same on Express, Nest's default. */
export async function runServiceOnExpress(
  database: OpenedDatabase,
  options: ServiceOptions = {},
): Promise<RunningService<INestApplication>> {
  const module = await compileService(database, options);
  return listen(module.createNestApplication({ logger: false }), database);
}

async function listen<App extends INestApplication>(app: App, database: OpenedDatabase): Promise<RunningService<App>> {
  try {
    await app.listen(0, '127.0.0.1');
  } catch (refused) {
    await app.close();
    await database.drop();
    throw refused;
  }
  return serviceIn(app, database, callerAt(await app.getUrl()));
}

/** Calls the test service over HTTP. */
export function callerAt(origin: string): Pick<RunningService, 'call' | 'close'> {
  const clients = new Set<Client>();
  return {
    call: (words) => post(origin, clients, words),
    close: async () => void (await Promise.all([...clients].map((client) => client.close()))),
  };
}

export function readersOf(dataSource: DataSource): Pick<RunningService, 'effects' | 'rows'> {
  return {
    effects: (gid) => rowsAsText(dataSource, 'SELECT op AS value FROM effect WHERE gid = ?', gid),
    rows: (gid) => rowsAsText(dataSource, BARRIER_ROWS, gid),
  };
}

/** The test service in `app`, which is called over `wire`. */
export function serviceIn<App extends INestApplication>(
  app: App,
  database: OpenedDatabase,
  wire: { call(words: CallWords): Promise<Answered>; close(): Promise<void> },
): RunningService<App> {
  const dataSource = app.get<DataSource>(getDataSourceToken());
  return {
    app,
    dataSource,
    stage: app.get(Stage),
    barrier: app.get(Barrier),
    transactions: app.get(LocalTransactions),
    call: wire.call,
    ...readersOf(dataSource),
    close: async () => {
      await wire.close();
      await app.close();
      await database.drop();
    },
  };
}

const BARRIER_ROWS = 'SELECT phase, op, outcome FROM branch_barrier WHERE gid = ? ORDER BY branch, phase';

async function rowsAsText(dataSource: DataSource, sql: string, gid: string): Promise<string[]> {
  const rows = await dataSource.query<Record<string, unknown>[]>(sql, [gid]);
  return rows.map((row) => Object.values(row).join(' '));
}

/** One connection for each call in flight, so that calls race on the server and do not queue in the client. */
async function post(origin: string, clients: Set<Client>, words: CallWords): Promise<Answered> {
  const client = new Client(origin);
  clients.add(client);
  try {
    const { contract, op } = messageIdOf(words);
    const body = bodyOf(words);
    const answer = await client.request({
      method: 'POST',
      path: words.path ?? `/assent/${contract}/${op}`,
      headers: signedHeaders(words, body),
      body,
    });
    const text = await answer.body.text();
    return { status: answer.statusCode, headers: answer.headers, body: text === '' ? {} : (JSON.parse(text) as Answered['body']) };
  } finally {
    clients.delete(client);
    await client.close();
  }
}

/** The parts of the message id, with defaults. */
export function messageIdOf(words: CallWords): Required<Pick<CallWords, 'gid' | 'branch' | 'contract' | 'op' | 'attempt'>> {
  const { gid, branch = 'b', contract = 'theatre.seat', op, attempt = 1 } = words;
  return { gid, branch, contract, op, attempt };
}

export function bodyOf(words: CallWords): string | Buffer {
  return words.body ?? JSON.stringify(words.payload ?? {});
}

export function signedHeaders(words: CallWords, body: string | Buffer): Record<string, string> {
  const id = formatMessageId(messageIdOf(words));
  const at = new Date();
  const webhook = new Webhook(words.key ?? KEY);
  const begun = String(words.begunAtMs ?? at.getTime());
  const headers: Record<string, string | undefined> = {
    'content-type': 'application/json',
    [header.id]: id,
    [header.timestamp]: String(Math.floor(at.getTime() / 1000)),
    [header.signature]: webhook.sign(id, at, body),
    [header.begun]: begun,
    [header.begunSignature]: webhook.sign(beginId(id), at, begun),
    [header.timeoutMs]: '3000',
    ...(words.endedBeforeMs !== undefined && { [header.endedBefore]: endedBefore(words.endedBeforeMs, at) }),
    ...words.headers,
  };
  return Object.fromEntries(Object.entries(headers).filter((entry): entry is [string, string] => entry[1] !== undefined));
}

export function endedBefore(ms: number, at: Date, key = KEY): string {
  return `${ms} ${Math.floor(at.getTime() / 1000)} ${new Webhook(key).sign(header.endedBefore, at, String(ms))}`;
}

/** An unused gid. */
export function newGid(): string {
  return `t-${randomBytes(8).toString('hex')}`;
}

/** Blocks three calls until `service`, with `maxConcurrentCalls: 3`, refuses another. Returns the refusal and the three answers. */
export async function overload(service: RunningService<INestApplication>): Promise<{ refused: Answered; served: readonly Answered[] }> {
  const latch = new Latch();
  const gids = Array.from({ length: 3 }, newGid);
  for (const gid of gids) service.stage.latches.set(`${gid}/try`, latch);
  const before = service.stage.seen.length;
  const busy = gids.map((gid) => service.call({ gid, op: 'try', payload: { on: { try: 'hold' } } }));
  await until('a call is in its handler', () => service.stage.seen.length > before);
  let refused = await service.call({ gid: newGid(), op: 'cancel' });
  await until('a call is refused', async () => {
    refused = await service.call({ gid: newGid(), op: 'cancel' });
    return refused.status === 503;
  });
  latch.open();
  return { refused, served: await Promise.all(busy) };
}
