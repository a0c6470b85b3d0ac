/**
 * Where each transport of `@nestjs/microservices` keeps the headers of a message. Nest has no public hook for most of them, so this file
 * uses protected members of its clients. If a client stopped calling one of them, its messages would lack the added headers.
 */
import type { HeaderReader } from '@assent/context';
import type { Observable } from 'rxjs';

type Headers = Readonly<Record<string, unknown>>;

export interface Packet {
  readonly data: unknown;
  readonly metadata?: Headers;
}

export interface Reply {
  readonly err?: unknown;
  readonly response?: unknown;
  readonly isDisposed?: boolean;
}

export interface ClientProxy {
  send: (pattern: unknown, data: unknown, ...others: unknown[]) => Observable<unknown>;
  publish: (packet: Packet, callback: (reply: Reply) => void) => unknown;
  readonly serializer: { serialize(data: unknown, options: unknown): unknown };
  mergeHeaders(...given: unknown[]): unknown;
}

interface NatsHeaders extends Iterable<[string, string[]]> {
  get(name: string): string;
  set(name: string, value: string): void;
  append(name: string, value: string): void;
}

/** Returns the headers to add, given those that a message already has. */
export type AddedHeaders = (read: (name: string) => unknown) => Readonly<Record<string, string>>;

/** Returns the `this` and the packet with which `publish` sends one message. The application's own objects stay unchanged. */
export type Transport = (client: ClientProxy, packet: Packet, added: AddedHeaders) => readonly [ClientProxy, Packet];

const inNatsHeaders: Transport = (client, packet, added) => {
  const mergeHeaders = (given?: NatsHeaders | Readonly<Record<string, string>>, ...others: unknown[]) => {
    // Only the client knows its NATS package, and it creates headers if its options have some.
    const copy = viewOf(client, { options: { headers: {} } }).mergeHeaders() as NatsHeaders;
    const entries = given && Symbol.iterator in given ? given : Object.entries(given ?? {});
    for (const [name, values] of entries) for (const value of [values].flat()) copy.append(name, value);
    const merged = client.mergeHeaders(copy, ...others) as NatsHeaders;
    for (const [name, value] of Object.entries(added((known) => merged.get(known)))) merged.set(name, value);
    return merged;
  };
  return [viewOf(client, { mergeHeaders }), packet];
};

const inRabbitMqHeaders: Transport = (client, packet, added) => {
  const mergeHeaders = (...given: unknown[]) => extended(client.mergeHeaders(...given) as Headers | undefined, added);
  return [viewOf(client, { mergeHeaders }), packet];
};

const inKafkaHeaders: Transport = (client, packet, added) => {
  const serialize = async (data: unknown, options: unknown) => {
    // Nest's serializer encodes a record in place, after which a retry would no longer look unchanged.
    const copy = isKafkaRecord(data) ? copyOf(data, {}) : data;
    const record = (await client.serializer.serialize(copy, options)) as { readonly headers?: Headers };
    const own = 'mergeMetadata' in client ? { ...packet.metadata, ...record.headers } : record.headers;
    return { ...record, headers: extended(own, added) };
  };
  return [viewOf(client, { serializer: { serialize } }), packet];
};

const inMetadata: Transport = (client, packet, added) => [client, { ...packet, metadata: extended(packet.metadata, added) }];

/** Returns `undefined` if the client cannot carry a transaction. */
export function transportOf(client: ClientProxy): Transport | undefined {
  if (isA('ClientNats', client)) return inNatsHeaders;
  if (isA('ClientRMQ', client)) return inRabbitMqHeaders;
  if (isA('ClientKafka', client)) return inKafkaHeaders;
  const hasMetadata = 'setOnDispatchHook' in client && (isA('ClientTCP', client) || isA('ClientRedis', client));
  return hasMetadata ? inMetadata : undefined;
}

/** The members of the contexts that Nest's transports pass to a handler. */
export interface RpcContext {
  getMetadata?(): Headers | undefined;
  getHeaders?(): Partial<NatsHeaders> | undefined;
  getMessage?(): { readonly headers?: Headers; readonly properties?: { readonly headers?: Headers } } | undefined;
}

export function readerOfMessage(context: RpcContext | undefined): HeaderReader {
  const message = context?.getMessage?.();
  const headers = message?.properties?.headers ?? message?.headers ?? context?.getMetadata?.();
  return (name) => {
    const value = headers?.[name] ?? context?.getHeaders?.()?.get?.(name);
    return typeof value === 'string' && value !== '' ? value : undefined;
  };
}

/** False for a mock, whose constructor has not run. It asks the prototype first, because a provider's own getters may throw. */
export function isClientProxy(provider: unknown): provider is ClientProxy {
  const prototype = Reflect.getPrototypeOf(Object(provider) as object) ?? {};
  return 'assignPacketId' in prototype && (provider as { readonly routingMap?: unknown }).routingMap instanceof Map;
}

/** The classes of a gRPC client's services, of which each client loads its own. It is empty for other clients, and without the member. */
export function grpcServicesOf(client: object): { readonly prototype: unknown }[] {
  const { grpcClients } = client as { readonly grpcClients?: readonly Readonly<Record<string, unknown>>[] };
  const members = grpcClients?.flatMap((loaded) => Object.values(loaded)) ?? [];
  return members.filter((member) => typeof member === 'function');
}

/** True if any version of Nest takes this for a Kafka record, as opposed to a bare payload. */
export function isKafkaRecord(data: unknown): data is { readonly value?: unknown } {
  return typeof data === 'object' && data !== null && ('key' in data || 'value' in data);
}

const KAFKA_FIELDS = ['key', 'value', 'headers', 'partition', 'timestamp'];

/** True for an object such as `{ value: 5, currency: 'EUR' }`, which is a record for older versions of Nest and a payload for newer ones. */
export function isAmbiguousKafkaRecord(data: unknown): boolean {
  return isKafkaRecord(data) && Object.keys(data).some((name) => !KAFKA_FIELDS.includes(name));
}

export function isRecord(data: unknown): data is { readonly data: unknown } {
  return isA('NatsRecord', data) || isA('RmqRecord', data);
}

/** Like `instanceof` for a class that cannot be imported. Bundlers add an underscore or a number to its name. */
export function isA(name: string, value: unknown): boolean {
  const prototype = Reflect.getPrototypeOf(Object(value) as object);
  if (prototype === null) return false;
  return prototype.constructor?.name?.replace(/^_|\$?\d+$/g, '') === name || isA(name, prototype);
}

export function copyOf(record: object, changes: object): object {
  return Object.setPrototypeOf({ ...record, ...changes }, Reflect.getPrototypeOf(record)) as object;
}

function viewOf(client: ClientProxy, members: object): ClientProxy {
  return Object.setPrototypeOf({ ...members }, client) as ClientProxy;
}

function extended(given: Headers | undefined, added: AddedHeaders): Headers {
  return { ...given, ...added((name) => given?.[name]) };
}
