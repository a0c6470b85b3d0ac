/**
 * Signals for saga functions in the outbox. They are stored like start requests, under the same topic, so that one relay sends both and
 * `outbox/resend` covers both. The `signal` property of the content tells them apart.
 */
import type { Delivery, OutboxMessage } from './message.js';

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

export interface DeliveredMessage {
  readonly message: OutboxMessage;
  readonly delivery: Delivery;
}

/** Sends the start requests first, and then the signals. Signals with the same target and name are sent one after the other. */
export async function deliverInOrder(
  messages: readonly OutboxMessage[],
  send: (message: OutboxMessage) => Promise<Delivery>,
): Promise<readonly DeliveredMessage[]> {
  const starts: OutboxMessage[] = [];
  const queues = new Map<string, OutboxMessage[]>();
  for (const message of messages.toSorted((a, b) => a.seq - b.seq)) {
    const signal = signalIn(message);
    const key = signal && JSON.stringify([signal.target, signal.name]);
    if (key === null) starts.push(message);
    else queues.set(key, [...(queues.get(key) ?? []), message]);
  }
  const delivered = await Promise.all(starts.map(async (message) => ({ message, delivery: await send(message) })));
  const sendQueue = async (queue: readonly OutboxMessage[]) => {
    let obstacle: Delivery | undefined;
    for (const message of queue) {
      const delivery = obstacle ?? (await send(message));
      if (delivery.kind !== 'sent' && delivery.kind !== 'failed') obstacle = delivery;
      delivered.push({ message, delivery });
    }
  };
  await Promise.all([...queues.values()].map(sendQueue));
  return delivered;
}
