/** Runs the test service and calls it over NATS. Converts its answers to those of HTTP, so that both transports have the same tests. */
import { branchSubject, header, writeBranchPacket } from '@assent/protocol';
import { connect, headers, type Msg, type NatsConnection } from '@nats-io/transport-node';
import type { Provider } from '@nestjs/common';
import type { ParticipantOptions } from '../../src/index.js';
import type { OpenedDatabase } from './data-sources.js';
import {
  type Answered,
  bodyOf,
  buildService,
  type CallWords,
  messageIdOf,
  type RunningService,
  serviceIn,
  signedHeaders,
} from './running-service.js';

/** A received reply, with its packet. */
export interface Reply {
  readonly response?: unknown;
  readonly err?: Readonly<Record<string, unknown>>;
  readonly id?: string;
  readonly busy?: boolean;
}

export async function runServiceOnNats(
  database: OpenedDatabase,
  servers: string,
  options: Partial<ParticipantOptions> = {},
  providers?: Provider[],
): Promise<RunningService & { readonly connection: NatsConnection }> {
  const app = await buildService(database, { nats: { servers }, http: 'off', ...options }, providers);
  await app.init();
  const connection = await connect({ servers, noAsyncTraces: true, maxReconnectAttempts: -1, reconnectTimeWait: 20 });
  const service = serviceIn(app, database, {
    call: async (words) => toHttpAnswer(await ask(connection, words)),
    close: () => connection.close(),
  });
  return { ...service, connection };
}

/** Sends the packet of a call, or the one given in `words`, and returns the reply. Throws without an answer. */
export async function ask(connection: NatsConnection, words: CallWords, timeoutMs = 30_000): Promise<Reply> {
  return (await send(connection, words, timeoutMs)).json<Reply>();
}

/** As `ask`, with the headers of the reply. */
export async function send(connection: NatsConnection, words: CallWords, timeoutMs = 30_000): Promise<Msg> {
  const { contract, op } = messageIdOf(words);
  const body = bodyOf(words).toString();
  const signed = signedHeaders(words, body);
  const sent = headers();
  for (const [name, value] of Object.entries(signed)) if (name !== 'content-type') sent.set(name, value);
  const subject = words.path ?? branchSubject(contract, op);
  const packet = words.packet ?? writeBranchPacket(signed[header.id] ?? '', subject, body);
  return connection.request(subject, packet, { headers: sent, timeout: timeoutMs });
}

function toHttpAnswer({ response, err }: Reply): Answered {
  if (err !== undefined) {
    const isRefusal = err.assent === 'rejected';
    return { status: isRefusal ? 409 : Number(err.status), body: err, headers: { 'content-type': 'application/problem+json' } };
  }
  if (response === undefined) return { status: 204, body: {}, headers: {} };
  const body = response as Answered['body'];
  if (body.assent !== 'pending') return { status: 200, body, headers: {} };
  const seconds = body.retryAfterMs === undefined ? undefined : String(Math.ceil(Number(body.retryAfterMs) / 1_000));
  const steps = body.steps === undefined ? {} : { steps: body.steps };
  return { status: 202, body: steps, headers: { 'retry-after': seconds } };
}
