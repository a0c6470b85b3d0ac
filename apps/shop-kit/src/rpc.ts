/** The transport over which the order service sends messages to inventory and payment, for orders with the mode `rpc`. */
import { readNatsUrl } from '@assent/runtime/configuration';
import type { LoggerService } from '@nestjs/common';
import { type NatsOptions, type TcpClientOptions, type TcpOptions, Transport } from '@nestjs/microservices';
import { z } from 'zod';

/** It is a class so that Nest can use it as an injection token. */
export class RpcOptions {
  /** NATS servers, or `tcp://127.0.0.1:PORT`, where the inventory listens. The payment service then takes the next port. */
  readonly url: string;
  /** The secret by which inventory and payment recognize the order service. */
  readonly key: string;
}

/** The options of a service that handles these messages, and therefore registers branches with the coordinator. */
export interface RpcHandlerOptions extends RpcOptions {
  readonly coordinator: { readonly urls: readonly string[]; readonly key?: string | undefined };
}

type Receiver = 'inventory' | 'payment';
type TransportOptions = NatsOptions | (TcpClientOptions & TcpOptions);

const LAST_PORT = 65_535;
/** Lets a stopping instance answer the messages that it has taken. Nest's own period of ten seconds would last until Docker kills it. */
const DRAINING = { gracefulShutdown: true, gracePeriod: 2_000 };

export const rpcVariables = {
  /** Without it, no service listens for messages. */
  SHOP_RPC_URL: z
    .string()
    .refine((url) => isTcpUrl(url) || 'value' in readNatsUrl(url), 'must be a URL such as nats://nats:4222 or tcp://127.0.0.1:4106')
    .optional(),
  SHOP_RPC_KEY: z.string().min(16, 'must have at least 16 characters').max(512).optional(),
};

/** Only loopback is accepted, because the key travels unencrypted. */
function isTcpUrl(url: string): boolean {
  const port = Number(/^tcp:\/\/(?:127\.0\.0\.1|localhost):(\d+)$/.exec(url)?.[1]);
  return port > 0 && port < LAST_PORT;
}

/** A missing key only turns the mode off, so that the compose file also starts with an `.env` that lacks it. */
export function rpcOptionsOf(env: z.infer<z.ZodObject<typeof rpcVariables>>, logger: Pick<LoggerService, 'warn'>): RpcOptions | undefined {
  const { SHOP_RPC_URL: url, SHOP_RPC_KEY: key } = env;
  if (url === undefined) return undefined;
  if (key !== undefined) return { url, key };
  logger.warn('The mode "rpc" is off, because SHOP_RPC_KEY is not set. For the compose file, run: node deploy/make-env.mjs deploy/.env');
  return undefined;
}

/** The options of the `ClientProxy` that sends to `receiver`. */
export function clientTransport(receiver: Receiver, { url }: RpcOptions): TransportOptions {
  const nats = readNatsUrl(url);
  if ('value' in nats) {
    // By default, the NATS client gives up after ten attempts to reconnect.
    const options = { ...nats.value, servers: [...nats.value.servers], maxReconnectAttempts: -1, reconnectTimeWait: 250 };
    return { transport: Transport.NATS, options };
  }
  const port = Number(new URL(url).port) + (receiver === 'inventory' ? 0 : 1);
  return { transport: Transport.TCP, options: { host: '127.0.0.1', port } };
}

/** The options with which `receiver` listens. Its instances share a queue group, so that only one of them gets each message. */
export function serverTransport(receiver: Receiver, rpc: RpcOptions): TransportOptions {
  const client = clientTransport(receiver, rpc);
  if (client.transport !== Transport.NATS) return client;
  return { ...client, options: { ...client.options, ...DRAINING, queue: receiver, waitOnFirstConnect: true } };
}
