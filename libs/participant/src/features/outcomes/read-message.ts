/** Reads the body of a message that the service passes to `inbox.receive`, in any form that the brokers' clients produce. */
import { isAnyArrayBuffer, isPromise } from 'node:util/types';
import { type ServiceEvent, topicRule } from '../outbox/index.js';
import { digestOf, isServiceEvent, readEvent } from './read-event.js';

/** Twice the outbox's limit. A longer message might not fit into a dead letter, and would then block its partition. */
const MAX_LENGTH = 2 * 1_048_576;
/** Nest's RabbitMQ transport wraps every message like this. */
const NEST_PACKET = /^\{"pattern":"[^"]*","data":(\{.*\})\}$/s;

export type ReceivedMessage = { readonly body: string } & (
  | { readonly event: ServiceEvent }
  | { readonly id: string; readonly problem: string }
);

export function readMessage(message: unknown): ReceivedMessage {
  const text = textOf(message);
  const invalid = (problem: string) => ({ body: text.slice(0, MAX_LENGTH), id: digestOf(text), problem });
  if (text.length > MAX_LENGTH) return invalid(`the message has ${text.length} characters, of which only ${MAX_LENGTH} are stored`);
  const body = NEST_PACKET.exec(text)?.[1] ?? text;
  const read = readEvent(body);
  if ('problem' in read) return invalid(read.problem);
  const { event } = read;
  if (!isServiceEvent(event) || !topicRule.accepts(event.topic)) return invalid('the message has no valid topic');
  const hasNames = [event.service, event.source].every((name: unknown) => name === undefined || typeof name === 'string');
  return hasNames ? { body, event } : invalid('the message has no valid service');
}

function textOf(message: unknown): string {
  if (typeof message === 'string') return message;
  if (ArrayBuffer.isView(message)) return Buffer.from(message.buffer, message.byteOffset, message.byteLength).toString();
  if (isAnyArrayBuffer(message)) return Buffer.from(message).toString();
  // As JSON these are `{}`, so the caller would acknowledge an event of which the dead letter has nothing.
  if (isPromise(message) || message instanceof Blob || Symbol.asyncIterator in Object(message))
    throw new TypeError('inbox.receive takes text, bytes or parsed JSON, so read a promise, a Blob or a stream first');
  return JSON.stringify(message) ?? '';
}
