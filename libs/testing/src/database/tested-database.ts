/** A participant that uses the adapter under test. Its one step runs the handler that a check supplies, and a table records writes. */
import { randomBytes, randomUUID } from 'node:crypto';
import { openPool } from '@assent/participant/pool';
import { schemaStatements } from '@assent/participant/schema';
import { createParticipant, type Database } from '@assent/participant/standalone';
import { BranchCaller } from '../branch-caller.js';

export interface Response {
  readonly status: number;
  readonly code?: string;
  readonly message?: string;
}

type Handler = (tx: unknown) => Promise<unknown>;

/** The participant's limits. One second is the shortest lock wait timeout that MySQL supports. */
const LIMITS = { lockWaitMs: 1_000, workMs: 60_000, answerMs: 5_000, maxWaiting: 10_000 };

const silent = { info() {}, warn() {}, error() {} };

export class TestedDatabase {
  readonly name: string;
  /** The table for the writes of handlers. It has the columns `name`, which is the primary key, and `amount`. */
  readonly table = `assent_conformance_${randomBytes(4).toString('hex')}`;
  readonly database: Database<unknown>;
  readonly client: unknown;
  private readonly dialect;
  private readonly key = `whsec_${randomBytes(32).toString('base64')}`;
  private readonly handlers = new Map<string, Handler>();
  private readonly undo: (() => Promise<unknown>)[] = [];
  private fetch: (request: Request) => Promise<globalThis.Response>;

  constructor(
    { database, client }: DatabaseUnderTest<unknown, unknown>,
    private readonly executeWith: Execute<unknown>,
  ) {
    this.database = database;
    this.client = client;
    this.dialect = openPool(database, LIMITS);
    this.name = this.dialect.name;
  }

  async start(): Promise<void> {
    const { tables, name } = this.dialect;
    const hasTables = await this.query(tables.qualify('SELECT 1 FROM branch_barrier LIMIT 1')).catch(() => null);
    if (hasTables === null)
      for (const sql of await schemaStatements({ database: name as 'mysql' | 'postgres' })) await this.query(tables.qualify(sql));
    await this.create(`TABLE ${this.table}`, '(name VARCHAR(200) NOT NULL PRIMARY KEY, amount INT NOT NULL DEFAULT 0)');
    await this.restart({});
  }

  /** Replaces the participant with a new one that has these options. */
  async restart(options: { readonly workMs?: number; readonly lockWaitMs?: number; readonly database?: Database<unknown> }): Promise<void> {
    const { lockWaitMs } = LIMITS;
    const participant = createParticipant({
      name: 'check',
      keys: this.key,
      database: this.database,
      lockWaitMs,
      logger: silent,
      ...options,
    });
    participant.step('step', { action: (_, { gid, tx }) => this.handlers.get(gid)?.(tx), compensate: 'none' });
    participant.saga('saga', {}, async (_, { gid }) => void (await this.handlers.get(gid)?.(undefined)));
    this.undo.push(() => participant.stop());
    await participant.start();
    this.fetch = participant.fetch;
  }

  async stop(): Promise<void> {
    for (const undo of this.undo.reverse()) await undo();
  }

  /** Creates a database object, such as `TABLE t`, which is dropped when the test ends. */
  async create(object: string, definition: string): Promise<void> {
    await this.query(`CREATE ${object} ${definition}`);
    this.undo.push(() => this.query(`DROP ${object}`));
  }

  /** Runs a statement without the client under test. */
  query<Row>(sql: string): Promise<Row[]> {
    return this.dialect.outside.query(sql);
  }

  /** Runs a statement through the client under test. It starts immediately, even if the client's queries are lazy. */
  async execute(through: unknown, sql: string): Promise<void> {
    await this.executeWith(through, sql);
  }

  write(through: unknown, name: string): Promise<void> {
    return this.execute(through, `INSERT INTO ${this.table} (name) VALUES ('${name}')`);
  }

  /** Returns the names that handlers have written and committed, in order. */
  async written(): Promise<string[]> {
    return (await this.query<{ name: string }>(`SELECT name FROM ${this.table} ORDER BY name`)).map(({ name }) => name);
  }

  /** Calls the step's action with `handler` as its body. The branch is new unless `gid` was used before. */
  call(handler: Handler, gid: string = randomUUID()): Promise<Response> {
    this.handlers.set(gid, handler);
    return this.send({ gid, branch: 'step', contract: 'check.step', op: 'action' });
  }

  callSagaFunction(body: () => Promise<unknown>): Promise<Response> {
    const gid = randomUUID();
    this.handlers.set(gid, body);
    return this.send({ gid, branch: '_initiator', contract: 'check.saga', op: 'next', payload: { payload: {}, steps: {} } });
  }

  private async send(call: Parameters<BranchCaller['sign']>[0]): Promise<Response> {
    const { url, headers, body } = new BranchCaller('http://localhost', this.key).sign(call);
    const response = await this.fetch(new Request(url, { method: 'POST', headers, body }));
    const text = await response.text();
    return { ...(text === '' ? {} : (JSON.parse(text) as object)), status: response.status };
  }
}

/**
 * A database adapter and its client, connected to a database in which the tests of `databaseConformance` may create tables and stored
 * routines.
 */
export interface DatabaseUnderTest<Tx, Client> {
  readonly database: Database<Tx>;
  /** The application's global database client, as opposed to a transaction handle. Handlers must not write through it. */
  readonly client: Client;
  /** Closes the client and its pool. */
  close(): unknown;
}

export type Execute<Through> = (through: Through, sql: string) => PromiseLike<unknown>;
