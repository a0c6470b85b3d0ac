/**
 * Signals for saga functions in the outbox. They are stored like start requests, under the same topic, so that one relay sends both and
 * `outbox/resend` covers both. The `signal` property of the content tells them apart.
 */
import { chainsOf } from '@assent/runtime/tasks';
import type { OutboxMessage } from './message.js';
import type { DeliveredMessage, StartDelivery, StartMessage } from './start-message.js';

/** Identifies a saga by its gid, or by its contract and business key. `createdBy` is needed if another service started it. */
export type SignalAddress<Saga = string> = string | { readonly saga: Saga; readonly key: string; readonly createdBy?: string };

export interface StoredSignal {
  readonly target: SignalAddress;
  readonly name: string;
  readonly id: string | undefined;
  readonly payload: object;
}

/** How long a signal is retried while its saga does not exist, in milliseconds. The start request may be in another service's outbox. */
const AWAIT_SAGA_MS = 3_600_000;

/** The error codes for which retrying a signal would not help. */
const PERMANENT: ReadonlySet<string> = new Set(['signal_refused', 'content_differs', 'key_ambiguous', 'invalid_gid']);

export function signalIn({ payload }: OutboxMessage): StoredSignal | null {
  return payload.startsWith('{"signal":') ? (JSON.parse(payload) as { readonly signal: StoredSignal }).signal : null;
}

export function signalRequest({ target, ...signal }: StoredSignal): { readonly path: string; readonly text: string } {
  if (typeof target !== 'string') return { path: '/v1/signals', text: JSON.stringify({ target, ...signal }) };
  return { path: `/v1/transactions/${target}/signals`, text: JSON.stringify(signal) };
}

/** Classifies an error code for a signal of this age. Returns `null` if the code is to be treated as it is for a start request. */
export function signalDelivery(code: string, ageMs: number): 'early' | 'failed' | null {
  if (code === 'not_found') return ageMs < AWAIT_SAGA_MS ? 'early' : 'failed';
  return PERMANENT.has(code) ? 'failed' : null;
}

/** Sends one request, and reports failures in its result instead of throwing. */
export type Send = (message: StartMessage) => Promise<StartDelivery>;

/** Sends the signals with the same target one after the other, so that a signal that closes a batch does not overtake its items. */
export async function sendSignals(signals: readonly StartMessage[], send: Send): Promise<readonly DeliveredMessage[]> {
  const inOrder = signals.toSorted((a, b) => a.seq - b.seq);
  const queues = chainsOf(inOrder, (message) => JSON.stringify(signalIn(message)!.target));
  return (await Promise.all(queues.map((queue) => sendQueue(queue, send)))).flat();
}

async function sendQueue(queue: readonly StartMessage[], send: Send): Promise<readonly DeliveredMessage[]> {
  const delivered: DeliveredMessage[] = [];
  // A service may be allowed to send only some signals, so a rejection holds back only those with the same name.
  const rejected = new Map<string, StartDelivery>();
  let obstacle: StartDelivery | undefined;
  for (const message of queue) {
    const { name } = signalIn(message)!;
    const delivery = obstacle ?? rejected.get(name) ?? (await send(message));
    if (delivery.kind === 'held') rejected.set(name, delivery);
    else if (delivery.kind !== 'sent' && delivery.kind !== 'failed') obstacle = delivery;
    delivered.push({ message, delivery });
  }
  return delivered;
}
