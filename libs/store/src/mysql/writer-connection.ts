/**
 * The connection over which a node writes global transactions. It allows several statements per packet, verifies its session settings, and
 * has a response timeout. `WriterConnections` replaces it after a failure, and every few minutes to pick up DNS changes.
 */
import { ageLimitMs, type RenewablePool, readUpToDate, type ServerAddress, socketOf } from '@assent/database/mysql';
import mysql, { type Connection } from 'mysql2';
import { refuseMysqlEngine } from '../server/engines.js';
import { UnusableServerError } from '../server/errors.js';
import { problemsOfSession, READ_VARIABLES, type ServerVariables, type SessionSettings, sessionSetup } from './session.js';

/** A margin for the bytes that the driver adds to a packet, and a cap on the packet size for servers that allow very large ones. */
const PACKET_MARGIN_BYTES = 1_024;
const MAX_PACKET_BYTES = 64 * 1_048_576;

export class WriterConnections {
  /** Called when the connection in use breaks. */
  onLost: (() => void) | undefined;
  private current: WriterConnection | null = null;
  /** A connection that was opened in the background. The next call of `take` replaces the current connection with it. */
  private next: WriterConnection | null = null;
  private renewAtMs = 0;
  private allowedPacket = MAX_PACKET_BYTES;
  private closed = false;

  constructor(
    private readonly options: WriterOptions,
    /** The pool for reads. */
    private readonly pool: RenewablePool,
    private readonly longestLifeMs?: number,
  ) {}

  /** The maximum size of a packet, based on `max_allowed_packet` of the server that was most recently connected. */
  get packetBytes(): number {
    return Math.min(this.allowedPacket, MAX_PACKET_BYTES) - PACKET_MARGIN_BYTES;
  }

  /** Returns a usable connection, or throws like `WriterConnection.open`. The caller must have no transaction open on the previous one. */
  async take(): Promise<WriterConnection> {
    if (this.closed) throw new Error('the store is closed');
    const { next } = this;
    this.next = null;
    if (next?.usable) {
      this.current?.destroy();
      return this.use(next);
    }
    if (this.current?.usable) {
      if (performance.now() >= this.renewAtMs) this.renew();
      return this.current;
    }
    // The new connection may reach another server after a failover, so the pool must not keep reading from the old one.
    if (this.current !== null) this.pool.renew();
    this.renewAtMs = performance.now() + ageLimitMs(this.longestLifeMs);
    return this.use(await WriterConnection.open(this.options));
  }

  /** Closes the connection, which ends its open transaction. */
  discard(): void {
    this.current?.destroy();
  }

  close(): void {
    this.closed = true;
    this.current?.destroy();
    this.next?.destroy();
  }

  private use(connection: WriterConnection): WriterConnection {
    this.current = connection;
    connection.onLost = () => this.onLost?.();
    this.allowedPacket = Number(connection.variables.get('max_allowed_packet'));
    return connection;
  }

  /** Opens a replacement connection in the background, while writes continue on the current one. */
  private renew(): void {
    this.renewAtMs = performance.now() + ageLimitMs(this.longestLifeMs);
    WriterConnection.open(this.options).then(
      (connection) => {
        if (this.closed) connection.destroy();
        else this.next = connection;
      },
      // Ignore the failure, because the current connection still works and the renewal is retried later.
      () => undefined,
    );
  }
}

export interface WriterOptions extends SessionSettings {
  readonly address: ServerAddress & { readonly database: string };
  readonly connectTimeoutMs: number;
  /** How long to wait for the response to one packet. */
  readonly answerTimeoutMs: number;
}

/** A verified connection for writes. Destroy it after any failure, so that nothing runs in a session whose state is unknown. */
export class WriterConnection {
  /** Called once if the connection breaks, but not after `destroy`. */
  onLost: (() => void) | undefined;
  private broken = false;

  private constructor(
    private readonly connection: Connection,
    private readonly answerTimeoutMs: number,
    readonly variables: ServerVariables,
  ) {
    // If the connection were destroyed here, the driver would never reject the query that is in flight.
    const note = () => {
      if (this.broken) return;
      this.broken = true;
      this.onLost?.();
    };
    connection.on('error', note);
    connection.on('end', note);
  }

  /**
   * Connects, sets up the session and verifies it.
   * @throws UnusableServerError if the session is not as required; otherwise the driver's error.
   */
  static async open(options: WriterOptions): Promise<WriterConnection> {
    const { address, connectTimeoutMs, answerTimeoutMs } = options;
    const raw = mysql.createConnection({
      ...address,
      multipleStatements: true,
      charset: 'utf8mb4',
      connectTimeout: connectTimeoutMs,
      // Packets contain their literals, so the driver must not search them for placeholders.
      queryFormat: (sql: string) => sql,
    });
    try {
      await connected(raw);
      await refuseMysqlEngine((sql) => ask(raw, sql, answerTimeoutMs));
      await ask(raw, sessionSetup(options), answerTimeoutMs).catch(explainSetupFailure);
      await readUpToDate((sql) => ask(raw, sql, answerTimeoutMs));
      const rows = (await ask(raw, READ_VARIABLES, answerTimeoutMs)) as readonly { Variable_name: string; Value: string }[];
      const variables = new Map(rows.map((row) => [row.Variable_name, row.Value]));
      const problems = problemsOfSession(variables, options);
      if (problems.length > 0) {
        throw new UnusableServerError(`Unsupported database settings: ${problems.map(({ detail }) => detail).join('; ')}`, problems);
      }
      return new WriterConnection(raw, answerTimeoutMs, variables);
    } catch (cause) {
      cutOff(raw);
      throw cause;
    }
  }

  /** False once the connection has failed or was destroyed. */
  get usable(): boolean {
    return !this.broken;
  }

  /** Sends one packet and returns the reply, or an array of replies if it has several statements. Throws the driver's errors. */
  async send(sql: string): Promise<unknown> {
    return ask(this.connection, sql, this.answerTimeoutMs);
  }

  /** Closes the socket immediately. The packet in flight fails, queued ones are dropped, and the server rolls back an open transaction. */
  destroy(): void {
    this.broken = true;
    cutOff(this.connection);
  }
}

/** Closes the socket immediately. The driver's own `destroy` would wait for queued packets. */
function cutOff(connection: Connection): void {
  socketOf(connection).destroy();
}

function connected(connection: Connection): Promise<void> {
  return new Promise((resolve, reject) => {
    connection.on('error', reject);
    connection.connect((error) => (error ? reject(error) : resolve()));
  });
}

/** Runs a query with a timeout. The driver's own timer is not used, because it outlives a broken connection and keeps the process alive. */
function ask(connection: Connection, sql: string, timeoutMs: number): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => {
      reject(new Error(`no response within ${timeoutMs} ms`));
      cutOff(connection);
    }, timeoutMs);
    connection.query(sql, (error, replies) => {
      clearTimeout(timer);
      if (error) reject(error);
      else resolve(replies);
    });
  });
}

/** The errors for bad syntax, an unknown variable, a value that a variable cannot take, and an unsupported feature. */
const NOT_UNDERSTOOD = [1_064, 1_193, 1_231, 1_235];

/** A server that does not understand the session's settings is not having an outage, so retrying would not help. */
function explainSetupFailure(cause: Error & { readonly errno?: number }): never {
  if (!NOT_UNDERSTOOD.includes(cause.errno ?? 0)) throw cause;
  const detail = `The database server rejects a session setting that the coordinator needs: ${cause.message}`;
  throw new UnusableServerError(detail, [{ detail, remedy: 'Use MySQL or MariaDB, without a proxy that changes sessions' }]);
}
