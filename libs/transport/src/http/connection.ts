/**
 * One connection to a participant, which carries one request at a time. undici's `Client` sends the requests, but this class opens the socket
 * itself and hands it to the client when it is ready. Only then does `HttpDelivery` ask the engine whether the call may still be sent, so
 * no time passes between that check and sending. A call that never got a connection has certainly not been sent.
 */
import { connect as connectTcp, isIP, type LookupFunction, type Socket } from 'node:net';
import { connect as connectTls, type SecureContext } from 'node:tls';
import { Client, type Dispatcher } from 'undici';
import { withTlsAdvice } from './tls-advice.js';

/** How long an idle connection stays open. Common servers close theirs after 5 s, and a call must not race with that close. */
const IDLE_MS = 4_000;
const MAX_HEADER_BYTES = 16_384;
/** The maximum age of a connection, so that DNS changes take effect. It is reduced by up to `JITTER` to spread out the reconnects. */
const MAX_LIFE_MS = 300_000;
const JITTER = 0.2;

export class PooledConnection {
  readonly #target: Target;
  readonly #lookup: LookupFunction;
  #client: Client;
  /** The connection, once it is ready. */
  #socket: Socket | null = null;
  /** A new connection that `#client` has not taken yet. */
  #fresh: Socket | null = null;
  /** When the connection reaches its maximum age, in monotonic time. */
  #endsAtMs = 0;
  /** True from when a request is sent until the first bytes of its response arrive. */
  #awaitsAnswer = false;
  /** True once the server has responded on the latest socket. */
  #hasResponded = false;

  constructor(target: Target, lookup: LookupFunction) {
    this.#target = target;
    this.#lookup = lookup;
    this.#client = this.#makeClient();
  }

  /** True if a call can be sent at once. */
  get connected(): boolean {
    return this.#socket !== null && !this.#socket.destroyed;
  }

  /** Closes the connection if it has reached its maximum age. Called before each call. */
  renew(nowMs: number): void {
    if (this.connected && nowMs < this.#endsAtMs) return;
    if (this.connected) this.destroy();
    this.#endsAtMs = nowMs + MAX_LIFE_MS * (1 - JITTER * Math.random());
  }

  /** Opens a connection. It calls `done` exactly once, unless `destroy` is called first. */
  connect(done: (error: Error | null) => void): void {
    const socket = openConnection(this.#target, this.#lookup, (error) => {
      if (this.#fresh !== socket) return;
      if (error === null) this.#socket = socket;
      else this.#fresh = null;
      done(error);
    });
    this.#hasResponded = false;
    this.#skipContinue(socket);
    this.#fresh = socket;
  }

  /** Sends a request; `exchange` reports how it ended. */
  dispatch(request: Dispatcher.DispatchOptions, exchange: Dispatcher.DispatchHandler): void {
    this.#awaitsAnswer = true;
    this.#client.dispatch(request, exchange);
  }

  /** Describes an error of this connection if a mistake with TLS may have caused it. */
  explain(error: Error): string | undefined {
    return this.#hasResponded ? undefined : withTlsAdvice(error, this.#target);
  }

  /** Makes the next call open a new connection, because the participant will close this one. */
  retire(): void {
    this.#socket = null;
  }

  /** Closes a connection that was opened for a call that was never sent. It has no owner yet, so its failure would go unnoticed. */
  discardUnused(): void {
    this.#fresh?.destroy();
    this.#fresh = null;
  }

  /** Closes the connection at once, and fails the call on it. */
  destroy(): void {
    this.#fresh?.destroy();
    this.#socket?.destroy();
    this.#fresh = null;
    this.#socket = null;
    void this.#client.destroy();
    this.#client = this.#makeClient();
  }

  /**
   * Hides `100 Continue` from undici, which treats it as an invalid response. Clients must accept it even if they did not ask for it (RFC
   * 9110, section 15.2). Other informational responses cause no error.
   */
  #skipContinue(socket: Socket): void {
    const read = socket.read.bind(socket) as (size?: number) => Buffer | null;
    socket.read = (size?: number): Buffer | null => {
      for (let chunk = read(size); chunk !== null; chunk = read(size)) {
        if (this.#awaitsAnswer) chunk = withoutContinue(chunk);
        if (chunk.length === 0) continue;
        this.#awaitsAnswer = false;
        this.#hasResponded = true;
        return chunk;
      }
      return null;
    };
  }

  #makeClient(): Client {
    return new Client(this.#target.origin, {
      // With 1, undici waits for an iteration of the event loop before it reuses a connection. There is never more than one call on it.
      pipelining: 2,
      maxHeaderSize: MAX_HEADER_BYTES,
      keepAliveTimeout: IDLE_MS,
      // `HttpDelivery` limits the whole call to the millisecond; undici's own timers have a resolution of half a second.
      headersTimeout: 0,
      bodyTimeout: 0,
      connect: (_options, callback) => {
        const socket = this.#fresh;
        this.#fresh = null;
        // undici's connector must return before its callback is called.
        queueMicrotask(() => {
          // The participant had closed the idle connection, so nothing was written.
          if (socket === null || socket.destroyed) callback(new Error('the connection was closed while it was idle'), null);
          else callback(null, socket);
        });
      },
    });
  }
}

const CONTINUE = 'HTTP/1.1 100';
const END_OF_HEAD = '\r\n\r\n';

function withoutContinue(chunk: Buffer): Buffer {
  const end = chunk.indexOf(END_OF_HEAD);
  if (end < 0 || chunk.toString('latin1', 0, CONTINUE.length) !== CONTINUE) return chunk;
  return withoutContinue(chunk.subarray(end + END_OF_HEAD.length));
}

/** The origin to connect to. */
export interface Target {
  readonly origin: string;
  readonly secure: boolean;
  /** Without the brackets of an IPv6 literal. */
  readonly host: string;
  readonly port: number;
  /** Returns the client certificate for a new connection, if there is one. */
  readonly clientCertificate?: (() => SecureContext | undefined) | undefined;
}

/** TCP keep-alive probes start after a connection has been idle for this long, to detect dead peers. */
const KEEP_ALIVE_PROBE_MS = 60_000;

/** How long to try each address of a host before the next one. Node's default of 250 ms is too short for slow networks. */
const ATTEMPT_MS = 1_000;

/** Converts a URL that the egress policy has allowed to the address to connect to. */
export function targetOf(url: URL): Target {
  const secure = url.protocol === 'https:';
  const host = url.hostname.startsWith('[') ? url.hostname.slice(1, -1) : url.hostname;
  return { origin: url.origin, secure, host, port: url.port === '' ? (secure ? 443 : 80) : Number(url.port) };
}

/**
 * Opens a TCP or TLS connection. `lookup` must be the egress policy's resolver, which filters out forbidden addresses. `done` is called
 * exactly once, with `null` when the connection is ready or with the error. Destroying the socket cancels the attempt.
 */
export function openConnection(target: Target, lookup: LookupFunction, done: (error: Error | null) => void): Socket {
  const options = {
    host: target.host,
    port: target.port,
    lookup,
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: KEEP_ALIVE_PROBE_MS,
    autoSelectFamilyAttemptTimeout: ATTEMPT_MS,
  };
  const socket = target.secure
    ? connectTls({
        ...options,
        secureContext: target.clientCertificate?.(),
        ALPNProtocols: ['http/1.1'],
        ...(isIP(target.host) === 0 ? { servername: target.host } : {}),
      })
    : connectTcp(options);
  let isReported = false;
  const report = (error: Error | null) => {
    if (isReported) return;
    isReported = true;
    done(error);
  };
  socket.once(target.secure ? 'secureConnect' : 'connect', () => report(null));
  // Never removed: without a listener a late error would end the process.
  socket.on('error', report);
  socket.once('close', () => report(new Error('the connection was closed before it was ready')));
  return socket;
}
