/** Runs the common suite of the transports over HTTP (see `rig.ts`). */
import type { ServerResponse } from 'node:http';
import { anInvoker, key } from '../callers.js';
import { ScriptedServer } from '../scripted-server.js';
import { ENDED_BEFORE_MS, type InvokerSettings, type RecordedCall, type Rig, type Script, type ScriptedAnswer, succeed } from './rig.js';

export async function startHttpRig(): Promise<Rig> {
  const payment = await ScriptedServer.start();
  const server = await ScriptedServer.start((response, call) => {
    const [, , contract = '', op = ''] = call.path.split('/');
    const recorded: RecordedCall = { contract, op, headers: call.headers as Record<string, string>, body: call.body };
    rig.calls.push(recorded);
    rig.script((scripted) => answer(response, scripted), recorded);
  });
  const rig: Rig & { script: Script } = {
    script: succeed,
    calls: [],
    invoker: ({ concurrency, limits, withPayment, clock }: InvokerSettings = {}) =>
      anInvoker(server.origin, {
        participants: [
          { name: 'inventory', baseUrl: server.origin, key, ...(concurrency !== undefined && { concurrency }) },
          ...(withPayment === undefined ? [] : [{ name: 'payment', baseUrl: payment.origin, key }]),
        ],
        endedBeforeMs: () => ENDED_BEFORE_MS,
        ...(limits !== undefined && { limits }),
        ...(clock !== undefined && { clock }),
      }),
    stop: async () => {
      await server.stop();
      await payment.stop();
    },
  };
  return rig;
}

function answer(response: ServerResponse, scripted: ScriptedAnswer): void {
  const wait = (ms: number | undefined) => (ms === undefined ? {} : { 'retry-after': String(Math.ceil(ms / 1_000)) });
  switch (scripted.kind) {
    case 'succeeded':
      response
        .writeHead(200, { 'content-type': 'application/json' })
        .end(scripted.result === undefined ? '' : JSON.stringify(scripted.result));
      break;
    case 'rejected':
      response.writeHead(409).end(JSON.stringify({ code: scripted.code, message: scripted.message }));
      break;
    case 'pending':
      response.writeHead(202, wait(scripted.retryAfterMs)).end(scripted.steps && JSON.stringify({ steps: scripted.steps }));
      break;
    case 'busy':
      response.writeHead(202).end('{"busy":true}');
      break;
    case 'overloaded':
      response.writeHead(503, wait(scripted.retryAfterMs)).end();
      break;
    case 'unsigned':
      response.writeHead(401).end(JSON.stringify({ code: scripted.code, detail: 'who are you' }));
      break;
    case 'failed':
      response.writeHead(500).end();
  }
}
