import { once } from 'node:events';
import type { Server } from 'node:http';
import { connect } from 'node:net';
import { EngineError } from '@assent/engine';
import { fastify } from 'fastify';
import { Pool } from 'undici';
import { startApi } from '../../../../../test/support/coordinator/api-harness.js';
import { scriptedEngine } from '../../../../../test/support/coordinator/scripted-engine.js';
import { limitClosing } from './connections.js';

const SOON_MS = 30_000;

async function untilClosed(server: Server): Promise<void> {
  const deadlineMs = performance.now() + SOON_MS;
  while (server.listening) {
    if (performance.now() > deadlineMs) throw new Error('The server still listens');
    await new Promise((resolve) => setImmediate(resolve));
  }
}

it('A closing server completes requests in flight, and does not wait for idle connections', async () => {
  const api = await startApi();
  let release: () => void = () => undefined;
  const isAsked = new Promise<void>((requested) => {
    const get = async () => {
      requested();
      await new Promise<void>((resolve) => {
        release = resolve;
      });
      throw new EngineError('not_found', 'There is none.');
    };
    api.use(scriptedEngine({ get }));
  });
  await api.app.listen(0, '127.0.0.1');
  const caller = new Pool(await api.app.getUrl(), { keepAliveTimeout: 60_000 });
  const answer = caller.request({ path: '/v1/transactions/a', method: 'GET' });
  await isAsked;
  const closing = api.app.close();
  await untilClosed(api.app.getHttpServer());
  release();
  expect((await answer).statusCode).toBe(404);
  await (await answer).body.dump();
  const answeredMs = performance.now();
  await closing;
  expect(performance.now() - answeredMs).toBeLessThan(SOON_MS);
  await caller.close();
});

it('A closing server gives up on a request that never arrives in full', async () => {
  const app = fastify().post('/', () => 'unreachable');
  limitClosing(app, 10);
  const { port } = new URL(await app.listen({ host: '127.0.0.1', port: 0 }));
  const socket = connect(Number(port), '127.0.0.1').resume();
  socket.write('POST / HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\ncontent-length: 9\r\n\r\n{');
  await once(app.server, 'request');
  await Promise.all([app.close(), once(socket, 'close')]);
  expect(socket.bytesRead).toBe(0);
});
