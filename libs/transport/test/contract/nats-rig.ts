/** Runs the common suite of the transports over NATS (see `rig.ts`). The participant answers with packets of Nest's microservices. */
import { AnswerSignatures, requestSignature } from '@assent/nats';
import { parseMessageId, readBranchPacket } from '@assent/protocol';
import { connect, type Msg } from '@nats-io/transport-node';
import { NatsBranchInvoker, NatsLink } from '../../src/index.js';
import { key, realClock } from '../callers.js';
import { ENDED_BEFORE_MS, type InvokerSettings, type RecordedCall, type Rig, type Script, type ScriptedAnswer, succeed } from './rig.js';

const signatures = new AnswerSignatures([key]);

export async function startNatsRig(url: string): Promise<Rig> {
  const connection = await connect({ servers: url, noAsyncTraces: true, maxReconnectAttempts: -1, reconnectTimeWait: 20 });
  connection.subscribe('assent.inventory.reserve.*', {
    queue: 'inventory',
    callback: (_error, message) => {
      const recorded = recordedCall(message);
      rig.calls.push(recorded);
      rig.script((scripted) => answer(message, scripted), recorded);
    },
  });
  connection.subscribe('assent.payment.>', { callback: (_error, message) => answer(message, { kind: 'succeeded' }) });
  await connection.flush();
  const links: NatsLink[] = [];
  const rig: Rig & { script: Script } = {
    script: succeed,
    calls: [],
    invoker: ({ concurrency, limits, withPayment, clock = realClock }: InvokerSettings = {}) => {
      const link = NatsLink.open({ address: { servers: [url] }, name: 'test' });
      links.push(link);
      return new NatsBranchInvoker({
        participants: [
          { name: 'inventory', key, ...(concurrency !== undefined && { concurrency }) },
          ...(withPayment === undefined ? [] : [{ name: 'payment', key }]),
        ],
        link,
        clock,
        wallClockMs: Date.now,
        endedBeforeMs: () => ENDED_BEFORE_MS,
        ...(limits !== undefined && { limits }),
      });
    },
    stop: async () => {
      for (const link of links) await link.close();
      await connection.close();
    },
  };
  return rig;
}

/** Extracts the payload like a participant. An invalid packet is returned whole, so that a test fails with it. */
function recordedCall(message: Msg): RecordedCall {
  const headers = Object.fromEntries([...(message.headers ?? [])].map(([name, values]) => [name.toLowerCase(), values[0] ?? '']));
  const id = headers['webhook-id'] ?? '';
  const parsed = parseMessageId(id);
  const body = readBranchPacket(message.string(), id, message.subject) ?? message.string();
  return { contract: parsed?.contract ?? '', op: message.subject.split('.').at(-1) ?? '', headers, body };
}

/** In the format of Nest's `ServerNats`, with the signature of the participant. */
function answer(message: Msg, scripted: ScriptedAnswer): void {
  const { id } = message.json<{ id: string }>();
  const packet = JSON.stringify({ ...packetOf(scripted), isDisposed: true, id });
  message.respond(packet, { headers: signatures.sign('participant', requestSignature(message.headers), packet) });
}

function packetOf(scripted: ScriptedAnswer): object {
  switch (scripted.kind) {
    case 'succeeded':
      return { response: scripted.result };
    case 'rejected':
      return { err: { assent: 'rejected', code: scripted.code, message: scripted.message } };
    case 'pending':
      return { response: { assent: 'pending', retryAfterMs: scripted.retryAfterMs, steps: scripted.steps } };
    case 'busy':
      return { response: { assent: 'pending' }, busy: true };
    case 'overloaded':
      return { err: { assent: 'unknown', code: 'overloaded', message: 'later', retryAfterMs: scripted.retryAfterMs } };
    case 'unsigned':
      return { err: { assent: 'unknown', status: 401, code: scripted.code, message: 'who are you' } };
    case 'failed':
      return { err: { status: 'error', message: 'Internal server error' } };
  }
}
