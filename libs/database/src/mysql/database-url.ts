/**
 * Converts a URL such as `mysql://user:password@host:port/database?ssl-mode=VERIFY_CA` to driver options. Coordinators, participants and
 * tools all use this parser, so that the same URL works everywhere.
 */
import { readFileSync } from 'node:fs';
import {
  BlockList,
  connect,
  getDefaultAutoSelectFamilyAttemptTimeout,
  isIP,
  isIPv4,
  type Socket,
  setDefaultAutoSelectFamilyAttemptTimeout,
} from 'node:net';
import type { SslOptions } from 'mysql2';

/** The mysql2 options that specify the server and how to log in to it. */
export interface ServerAddress extends KeyRetrieval {
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
  /** The TLS options. If they are absent, the connection is not encrypted. */
  readonly ssl?: SslOptions;
}

export interface DatabaseUrl {
  readonly server: ServerAddress;
  /** The name of the database, or an empty string if the URL has none. */
  readonly database: string;
  /** The host, port and database without the credentials, for use in messages. */
  readonly shown: string;
}

const DEFAULT_PORT = 3_306;
/** The shortest connect timeout that any user of this module sets. See `allowSlowNetworks`. */
const CONNECT_MS = 5_000;
const EXAMPLE = 'mysql://user:password@host:3306/assent';

/** The URL parameter that allows fetching the server's public key. Other MySQL drivers use the same name. */
const KEY_RETRIEVAL = 'allowPublicKeyRetrieval';
/** The supported URL parameters. The `ssl-*` ones have the same names and values as MySQL's command-line options. */
const PARAMETERS = ['ssl-mode', 'ssl-ca', 'ssl-cert', 'ssl-key', KEY_RETRIEVAL];
const MODES: Readonly<Record<string, SslOptions | null>> = {
  DISABLED: null,
  REQUIRED: { rejectUnauthorized: false },
  VERIFY_CA: { rejectUnauthorized: true },
  VERIFY_IDENTITY: { rejectUnauthorized: true, verifyIdentity: true },
};

/** Parses a database URL. Throws an error with a one-line message if the URL is invalid or names no database. */
export function readDatabaseUrl(url: string): DatabaseUrl {
  const read = readServerUrl(url);
  if (/^[A-Za-z0-9_$-]{1,64}$/.test(read.database)) return read;
  const { host } = new URL(url);
  throw new Error(`The database URL for ${host} must name a database (letters, digits, _ $ -), such as mysql://user@${host}/assent`);
}

/** Like `readDatabaseUrl`, but the URL need not name a database. Throws an error with a one-line message if the URL is invalid. */
export function readServerUrl(url: string): DatabaseUrl {
  allowSlowNetworks();
  const parsed = URL.canParse(url) ? new URL(url) : null;
  // After an unencoded slash in the password, a part of the password counts as the host, which other messages would show.
  const hasHost = parsed !== null && parsed.hostname !== '' && !parsed.pathname.includes('@');
  if (!hasHost || !/^(mysql|mariadb):$/.test(parsed.protocol)) {
    throw new Error(`Invalid database URL. Expected ${EXAMPLE}, with %40 for @, %2F for /, %3F for ? and %23 for # in the password`);
  }
  const database = decoded(parsed.pathname.slice(1));
  const ssl = sslOf(parsed.searchParams);
  const keyRetrieval = keyRetrievalOf(parsed.searchParams);
  // Remove the brackets that surround an IPv6 address in a URL.
  const host = decoded(parsed.hostname.replace(/^\[(.*)\]$/, '$1'));
  // Given an IP address, the driver would verify the certificate against the name "localhost".
  if (ssl?.verifyIdentity === true && isIP(host) !== 0)
    throw new Error(`ssl-mode=VERIFY_IDENTITY needs a host name instead of the address ${host} in the database URL, or use VERIFY_CA`);
  const server = {
    host,
    port: parsed.port === '' ? DEFAULT_PORT : Number(parsed.port),
    user: decoded(parsed.username),
    password: decoded(parsed.password),
    ...(ssl === null ? keyRetrieval : { ssl }),
  };
  return { server, database, shown: `${parsed.host}/${database}` };
}

/** The connection options of a TypeORM data source. */
interface DataSourceAddress extends Omit<ServerAddress, 'user' | keyof KeyRetrieval> {
  readonly username: string;
  readonly database: string;
  /** Options that TypeORM passes on to the driver. */
  readonly extra: KeyRetrieval;
}

/** Converts a database URL to the options of a TypeORM data source. Throws the same errors as `readDatabaseUrl`. */
export function dataSourceAddress(url: string): DataSourceAddress {
  const { server, database } = readDatabaseUrl(url);
  const { user, stream, allowPublicKeyRetrieval, ...rest } = server;
  const extra = { ...(stream && { stream }), ...(allowPublicKeyRetrieval !== undefined && { allowPublicKeyRetrieval }) };
  return { ...rest, username: user, database, extra };
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch (cause) {
    throw new Error('The database URL contains an invalid percent-encoded character. Write %25 for "%"', { cause });
  }
}

function sslOf(parameters: URLSearchParams): SslOptions | null {
  // A misspelt option must not leave a connection unencrypted.
  const unknown = [...parameters.keys()].find((name) => !PARAMETERS.includes(name));
  if (unknown !== undefined) throw new Error(`Unknown parameter "${unknown}" in the database URL. Supported are ${PARAMETERS.join(', ')}`);
  const [ca, cert, key] = ['ssl-ca', 'ssl-cert', 'ssl-key'].map((name) => fileIn(parameters, name));
  const hasFile = [ca, cert, key].some((file) => file !== undefined);
  const mode = parameters.get('ssl-mode')?.toUpperCase() ?? (hasFile ? 'VERIFY_CA' : 'DISABLED');
  const ssl = Object.hasOwn(MODES, mode) ? MODES[mode] : undefined;
  if (ssl === undefined) throw new Error(`Unknown ssl-mode "${mode}" in the database URL. Supported are ${Object.keys(MODES).join(', ')}`);
  if (ssl === null) return null;
  return { ...ssl, ...(ca && { ca }), ...(cert && { cert }), ...(key && { key }) };
}

function keyRetrievalOf(parameters: URLSearchParams): KeyRetrieval {
  const value = parameters.get(KEY_RETRIEVAL);
  if (value === null) return retrieveKeyNearby;
  if (value !== 'true' && value !== 'false') throw new Error(`${KEY_RETRIEVAL} in the database URL must be true or false`);
  return { allowPublicKeyRetrieval: value === 'true' };
}

function fileIn(parameters: URLSearchParams, name: string): string | undefined {
  const path = parameters.get(name);
  if (path === null) return undefined;
  try {
    return readFileSync(path, 'utf8');
  } catch (cause) {
    throw new Error(`Cannot read the file "${path}" of the parameter ${name} in the database URL`, { cause });
  }
}

/**
 * If a host name has several addresses, Node abandons the attempt to connect to one after 250 ms and tries the next, which is too early for
 * slow networks. The driver has no option for this time, so this function raises Node's default for the whole process to half the
 * connection timeout, which leaves the other half for the next address.
 */
export function allowSlowNetworks(): void {
  setDefaultAutoSelectFamilyAttemptTimeout(Math.max(getDefaultAutoSelectFamilyAttemptTimeout(), CONNECT_MS / 2));
}

/**
 * The mysql2 options that decide whether the driver may fetch the server's public key. On connections without TLS, MySQL 8 and later
 * require the password to be encrypted with that key. A man in the middle could substitute another key and read the password, so the driver
 * does not fetch the key by default.
 */
interface KeyRetrieval {
  readonly allowPublicKeyRetrieval?: boolean;
  /** Opens the socket in place of the driver. */
  readonly stream?: (connection: { readonly config: ConnectionConfig }) => Socket;
}

/** The options of one connection or pool, which the driver reads when the server asks for the password. */
interface ConnectionConfig {
  readonly host: string;
  readonly port: number;
  readonly keepAliveInitialDelay?: number;
  allowPublicKeyRetrieval: boolean;
}

/** Loopback, link-local and private networks, and the addresses that providers and overlay networks share (RFC 6598). */
const nearby = new BlockList();
for (const [network, bits] of [
  ['127.0.0.0', 8],
  ['10.0.0.0', 8],
  ['172.16.0.0', 12],
  ['192.168.0.0', 16],
  ['169.254.0.0', 16],
  ['100.64.0.0', 10],
] as const)
  nearby.addSubnet(network, bits, 'ipv4');
nearby.addAddress('::1', 'ipv6');
nearby.addSubnet('fc00::', 7, 'ipv6');
nearby.addSubnet('fe80::', 10, 'ipv6');

/** True if the IP address belongs to this machine or to a private network. */
export function isNearby(address: string): boolean {
  return nearby.check(address, isIPv4(address) ? 'ipv4' : 'ipv6');
}

/**
 * Allows key retrieval only from a server on this machine or in a private network, such as a container network. The decision is made once
 * the socket has connected, because only then is the server's IP address known.
 */
const retrieveKeyNearby: KeyRetrieval = {
  stream({ config }) {
    const socket = connect(config.port, config.host);
    socket.setNoDelay(true);
    socket.once('connect', () => {
      socket.setKeepAlive(true, config.keepAliveInitialDelay);
      config.allowPublicKeyRetrieval = isNearby(socket.remoteAddress ?? '');
    });
    return socket;
  },
};

/** True if the driver refused to fetch the server's public key. It matches the message, because the code varies with the login step. */
export function isKeyRetrievalRefused(error: unknown): boolean {
  return error instanceof Error && error.message.includes('allowPublicKeyRetrieval');
}
