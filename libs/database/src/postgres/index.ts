/**
 * The private and undocumented members of `pg` that Assent uses. Each accessor says what happens if a new version drops its member, and
 * `internals.db.spec.ts` notices that. The types are structural, because a service may have neither `pg` nor its types.
 */
import type { EventEmitter } from 'node:events';
import { Socket } from 'node:net';

export type ClientClass = new (options: { readonly connectionTimeoutMillis?: number | undefined }) => object;

interface PoolInternals {
  Client: ClientClass;
  readonly _clients: readonly EventEmitter[];
  readonly _pulseQueue?: unknown;
}

interface Connection extends EventEmitter {
  readonly stream: Socket;
  connect(...target: unknown[]): void;
  attachListeners(stream: unknown): void;
}

export interface DataRow {
  readonly fields: readonly (string | null)[];
}

/** The members of the class `Query` through which a client sends a statement and delivers the responses. `pg-cursor` relies on them, too. */
export interface DriverQuery<Link = Connection> {
  types: readonly number[];
  submit(connection: Link): unknown;
  handleDataRow(row: DataRow): void;
  handleCommandComplete(message: unknown, connection: Link): void;
}

type Callback = (error: Error | null | undefined, result?: unknown) => void;

interface ClientInternals {
  readonly constructor: { readonly Query: new (text: string, values: unknown, callback: Callback) => DriverQuery };
  readonly connection?: Connection;
  readonly processID?: number;
  readonly readyForQuery?: boolean;
  readonly pipeline?: boolean;
  readonly query: (statement: DriverQuery) => unknown;
}

const insidePool = (pool: object) => pool as PoolInternals;
const insideClient = (client: unknown) => client as ClientInternals;

/** Tells a pool from a single client, which has the same public methods. Without the member, `guardPool` refuses the pool. */
export function isPgPool(candidate: object): boolean {
  return typeof insidePool(candidate)._pulseQueue === 'function';
}

/** False for an object that only hands out the clients of another pool. Its connections get no limits for silence and handshakes. */
export function listsClients(pool: object): boolean {
  return '_clients' in pool;
}

/** Throws without the member, because a client that is left out would miss the application's session settings. */
export function clientsOf(pool: object): EventEmitter[] {
  return [...insidePool(pool)._clients];
}

/** The class of the pool's future clients. Without the member, extending the result throws at the start. */
export function clientClassOf(pool: object): ClientClass {
  return insidePool(pool).Client;
}

export function setClientClass(pool: object, Client: ClientClass): void {
  insidePool(pool).Client = Client;
}

/** Without the member, START is not deferred, and a silent connection is closed even if it is idle or waits for a standby. */
export function activityOf(client: object): 'idle' | 'busy' | 'unknown' {
  const { readyForQuery } = insideClient(client);
  if (readyForQuery === undefined) return 'unknown';
  return readyForQuery ? 'idle' : 'busy';
}

/** Without the member, as with the native client, silence is not noticed. */
export function socketOf(client: object): Socket | undefined {
  return insideClient(client).connection?.stream;
}

/** The process id of the server's session. Without the member, the statement of a closed connection is not cancelled. */
export function backendIdOf(client: object): number | undefined {
  return insideClient(client).processID;
}

/** The `query` methods that were found to be the driver's own. */
const plainQueries = new WeakSet<object>();

/**
 * False for the native client and other implementations, if a hook or a tracer has wrapped `query` to see each statement, and without any
 * of the members. The caller then needs a round trip for its preamble.
 */
export function acceptsPreamble(client: object): boolean {
  const { query, pipeline } = insideClient(client);
  if (!plainQueries.has(query) && !String(query).includes('._pulseQueryQueue(')) return false;
  plainQueries.add(query);
  return socketOf(client) instanceof Socket && activityOf(client) === 'idle' && pipeline !== true && 'Query' in client.constructor;
}

/** Statements that precede another one, as messages of the extended protocol without a Sync. */
export interface Preamble {
  readonly bytes: Buffer;
  /** The number of its statements. `sendWithPreamble` counts it down. */
  unanswered: number;
  onRow(row: DataRow): void;
}

/** Sends both in one round trip, on a client that `acceptsPreamble`. `done` gets only the result of `text`, but the errors of both. */
export function sendWithPreamble(client: object, preamble: Preamble, text: string, values: unknown, done: Callback): void {
  const { Query } = insideClient(client).constructor;
  const driver = Query.prototype as DriverQuery;
  const statement: DriverQuery = Object.assign(new Query(text, values, done), {
    // Without parameters, the driver would use the simple protocol, which has no Sync message. Older versions lack the option `queryMode`.
    requiresPreparation: () => true,
    submit(connection: Connection) {
      connection.stream.cork();
      connection.stream.write(preamble.bytes);
      const error = driver.submit.call(statement, connection);
      connection.stream.uncork();
      return error;
    },
    handleDataRow(row: DataRow) {
      if (preamble.unanswered > 0) preamble.onRow(row);
      else driver.handleDataRow.call(statement, row);
    },
    handleCommandComplete(completion: unknown, connection: Connection) {
      if (preamble.unanswered > 0) preamble.unanswered -= 1;
      else driver.handleCommandComplete.call(statement, completion, connection);
    },
  });
  insideClient(client).query(statement);
}

/** The driver fails if the server declines TLS. This continues on the same socket instead, as libpq does. Throws without the members. */
export function acceptPlainText(client: object): void {
  const connection = insideClient(client).connection!;
  const connect = connection.connect.bind(connection);
  connection.connect = (...target) => {
    connect(...target);
    const { stream } = connection;
    const [negotiate] = stream.listeners('data') as ((response: Buffer) => void)[];
    stream.removeAllListeners('data').once('data', (response: Buffer) => {
      if (response.toString() === 'N') {
        connection.attachListeners(stream);
        connection.emit('sslconnect');
      } else negotiate?.(response);
    });
  };
}
