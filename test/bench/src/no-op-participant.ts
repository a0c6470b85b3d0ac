/**
 * A participant that does nothing, in a process of its own, so that only the cost of the coordinator is left. It rejects the actions of
 * `refuser`, runs the saga function `noop.inTurn`, and responds at `/dtm/` as other coordinators expect. Its arguments are its port, and
 * `batches` if it offers them. Its parent may ask how many calls there were.
 */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { answerNext, type SagaContext } from '@assent/client';
import type { BatchedCall } from '@assent/protocol';
import type { Step } from './load/index.js';

const OFFER = process.argv[3] === 'batches' ? { 'assent-batches': '1', 'assent-took-ms': '0' } : undefined;
let calls = 0;

/** A saga as code, with one step after the other. */
async function inTurn({ steps }: { readonly steps: readonly Step[] }, saga: SagaContext): Promise<void> {
  for (const { id, contract, payload } of steps) await saga.step(contract, payload, { id });
}

function withBody(request: IncomingMessage, use: (body: string) => void): void {
  let body = '';
  request.setEncoding('utf8').on('data', (part: string) => {
    body += part;
  });
  request.on('end', () => use(body));
}

function answerFunction(called: string, response: ServerResponse): void {
  void answerNext(inTurn, called, { gid: 'bench', begunAtMs: Date.now(), remainingMs: 3_000 }).then(({ status, body }) =>
    response.writeHead(status, { 'content-type': 'application/json' }).end(body),
  );
}

function answerBatch(body: string, response: ServerResponse): void {
  const batch = JSON.parse(body) as readonly BatchedCall[];
  calls += batch.length - 1;
  response.end(batch.map((_, call) => `${JSON.stringify({ call, status: 204, tookMs: 0 })}\n`).join(''));
}

function answerCall(url: string, response: ServerResponse): void {
  if (url.startsWith('/assent/refuser.') && url.endsWith('/action')) {
    response.writeHead(409, { 'content-type': 'application/problem+json' });
    response.end('{"status":409,"code":"NO_FUNDS","message":"refused by the benchmark"}');
  } else if (url.startsWith('/dtm/')) response.writeHead(200, { 'content-type': 'application/json' }).end('{"dtm_result":"SUCCESS"}');
  else response.writeHead(204, OFFER).end();
}

const server = createServer((request, response) => {
  calls += 1;
  const url = request.url as string;
  if (url === '/assent/noop.inTurn/next') withBody(request, (body) => answerFunction(body, response));
  else if (url === '/assent/noop._batch/calls') withBody(request, (body) => answerBatch(body, response));
  else request.resume().on('end', () => answerCall(url, response));
});
server.keepAliveTimeout = 60_000;
server.listen(Number(process.argv[2]), '127.0.0.1', () => process.send?.('listening'));
process.on('message', () => process.send?.({ calls }));
process.on('disconnect', () => process.exit(0));
