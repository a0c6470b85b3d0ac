/** Runs the common suite of the transports on an application in the same process (see `rig.ts`). */
import type { LocalResponse } from '@assent/embedded';
import { formatMessageId } from '@assent/protocol';
import { LocalBranchInvoker, type LocalLink } from '../../src/index.js';
import { realClock } from '../callers.js';
import { ENDED_BEFORE_MS, type InvokerSettings, type Rig, type ScriptedAnswer, succeed } from './rig.js';

export async function startLocalRig(): Promise<Rig> {
  const link: LocalLink = (call, answered) => {
    const headers = { 'webhook-id': formatMessageId(call), ...(call.traceparent !== undefined && { traceparent: call.traceparent }) };
    const recorded = { contract: call.contract, op: call.op, headers, body: call.text };
    rig.calls.push(recorded);
    rig.script((scripted) => setImmediate(() => answered(responseOf(scripted))), recorded);
    return () => undefined;
  };
  const rig: Rig = {
    script: succeed,
    calls: [],
    invoker: ({ concurrency, limits, clock = realClock }: InvokerSettings = {}) =>
      new LocalBranchInvoker({ name: 'inventory', link, clock, limits: { ...limits, concurrency }, endedBeforeMs: () => ENDED_BEFORE_MS }),
    stop: async () => undefined,
  };
  return rig;
}

function responseOf(scripted: ScriptedAnswer): LocalResponse {
  const response = (status: number, body?: unknown, waitMs?: number): LocalResponse => ({
    status,
    headers: { 'content-type': 'application/json', 'retry-after': waitMs === undefined ? undefined : String(Math.ceil(waitMs / 1_000)) },
    body: JSON.stringify(body) ?? '',
  });
  switch (scripted.kind) {
    case 'succeeded':
      return response(200, scripted.result);
    case 'rejected':
      return response(409, { code: scripted.code, message: scripted.message });
    case 'pending':
      return response(202, scripted.steps && { steps: scripted.steps }, scripted.retryAfterMs);
    case 'busy':
      return response(425, { code: 'still_running' });
    case 'overloaded':
      return response(503, undefined, scripted.retryAfterMs);
    case 'unsigned':
      return response(401, { code: scripted.code });
    case 'failed':
      return response(500);
  }
}
