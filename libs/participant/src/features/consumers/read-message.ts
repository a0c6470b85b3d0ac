/** Reads the body of a message that the service passes to `inbox.receive`, in any form that the brokers' clients produce. */
import { isUtf8 } from 'node:buffer';
import { isAnyArrayBuffer, isPromise } from 'node:util/types';
import { type ServiceEvent, topicRule } from '../outbox/index.js';
import { digestOf, isServiceEvent, readEvent } from './read-event.js';

/** Twice the outbox's limit. A longer message might not fit into a dead letter, and would then block its partition. */
const MAX_LENGTH = 2 * 1_048_576;
/** Nest's RabbitMQ transport wraps every message like this. */
const NEST_PACKET = /^\{"pattern":"[^"]*","data":(\{.*\})\}$/s;

const BYTES_PREFIX = 'data:application/octet-stream;base64,';

/** A message that is not an event, in the form in which it becomes a dead letter. */
interface ForeignMessage {
  readonly id: string;
  readonly body: string;
  readonly problem: string;
}

export type ReceivedMessage = { readonly body: string; readonly event: ServiceEvent } | ForeignMessage;

export function readMessage(message: unknown): ReceivedMessage {
  const content = contentOf(message);
  const text = content.toString();
  const invalid = (problem: string) => foreignMessageOf(content, problem);
  if (text.length > MAX_LENGTH) return invalid(`the message has ${text.length} characters, of which only ${MAX_LENGTH} are stored`);
  const body = NEST_PACKET.exec(text)?.[1] ?? text;
  const read = readEvent(body);
  if ('problem' in read) return invalid(read.problem);
  const { event } = read;
  if (!isServiceEvent(event) || !topicRule.accepts(event.topic)) return invalid('the message has no valid topic');
  const hasNames = [event.service, event.source].every((name: unknown) => name === undefined || typeof name === 'string');
  return hasNames ? { body, event } : invalid('the message has no valid service');
}

/** Keeps text as it is, and encodes what a text column would change. `problem` says why the message, read as text, is not an event. */
export function foreignMessageOf(content: string | Buffer, problem: string): ForeignMessage {
  const text = content.toString();
  const isText = (typeof content === 'string' || isUtf8(content)) && !text.includes('\0');
  if (isText && !text.startsWith(BYTES_PREFIX)) return { id: digestOf(text), body: text.slice(0, MAX_LENGTH), problem };
  const bytes = Buffer.from(content);
  const stored = bytes.length > MAX_LENGTH ? `the first ${MAX_LENGTH} of its ${bytes.length} bytes` : 'its bytes';
  return {
    id: digestOf(BYTES_PREFIX, bytes.toString('base64')),
    body: BYTES_PREFIX + bytes.toString('base64', 0, MAX_LENGTH),
    problem: `the message is binary data and not JSON, so ${stored} are stored in base64`,
  };
}

function contentOf(message: unknown): string | Buffer {
  if (typeof message === 'string') return message;
  if (ArrayBuffer.isView(message)) return Buffer.from(message.buffer, message.byteOffset, message.byteLength);
  if (isAnyArrayBuffer(message)) return Buffer.from(message);
  // As JSON these are `{}`, so the caller would acknowledge an event of which the dead letter has nothing.
  if (isPromise(message) || message instanceof Blob || Symbol.asyncIterator in Object(message))
    throw new TypeError('inbox.receive takes text, bytes or parsed JSON, so read a promise, a Blob or a stream first');
  return JSON.stringify(message) ?? '';
}
