/** Sends transactions and other JSON. */
import { BATCH_FORMAT, type BeginExtra, header, type TransactionView } from '@assent/protocol';
import { transactionBody, writeBody } from '@assent/transport/api';
import type { FastifyReply } from 'fastify';

export { apiErrorOf, isoTime, transactionBody, writeBody } from '@assent/transport/api';

const JSON_TYPE = 'application/json; charset=utf-8';

/** Sends a transaction, with its version as the ETag. `extra` has the fields that only the response to a start request includes. */
export function sendTransaction(reply: FastifyReply, status: number, view: TransactionView, extra: BeginExtra = {}): void {
  sendJson(reply.header('etag', `"${view.version}"`), status, transactionBody(view, extra));
}

/** Sends a JSON response for a hot route. The body is passed to Fastify as a string, which saves the time of selecting a serializer. */
export function sendJson(reply: FastifyReply, status: number, body: object): void {
  reply.code(status).header('content-type', JSON_TYPE).send(writeBody(body));
}

/** The response to a command, whether that has come in a request of its own or in a shared one. */
export interface CommandAnswer {
  readonly status: number;
  /** The version of the transaction. */
  readonly version: number;
  readonly body: object;
}

export function transactionAnswer(status: number, view: TransactionView, extra?: BeginExtra): CommandAnswer {
  return { status, version: view.version, body: transactionBody(view, extra) };
}

/** Sends the response to a single command, with the offer of shared requests. */
export function sendAnswer(reply: FastifyReply, { status, version, body }: CommandAnswer): void {
  sendJson(reply.header('etag', `"${version}"`).header(header.batches, BATCH_FORMAT), status, body);
}
