/** Sends transactions and other JSON. */
import { type BeginExtra, type TransactionView } from '@assent/protocol';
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
