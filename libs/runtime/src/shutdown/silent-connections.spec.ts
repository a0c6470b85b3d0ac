import { EventEmitter, once } from 'node:events';
import type { Server } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { NestFactory } from '@nestjs/core';
import { fastify } from 'fastify';
import { Agent, request } from 'undici';
import { certificate, keyOfNobody } from '../../../../test/support/certificate.js';
import { closeIdleConnectionsOnShutdown, GracefulShutdownModule } from './index.js';

const host = '127.0.0.1';

async function openSilently(server: Server, layer: 'TCP' | 'TLS') {
  const { port } = server.address() as AddressInfo;
  const socket = layer === 'TCP' ? connect({ host, port }) : connectTls({ host, port, ca: certificate });
  await once(server, layer === 'TCP' ? 'connection' : 'secureConnection');
  return socket.resume();
}

it.each([
  ['http', 'TCP'],
  ['https', 'TCP'],
  ['https', 'TLS'],
] as const)('a closing %s server ends a silent %s connection, and still answers a waiting request', async (scheme, layer) => {
  const app = fastify({ https: scheme === 'https' ? { cert: certificate, key: keyOfNobody } : null });
  const handler = new EventEmitter();
  app.get('/', () => {
    handler.emit('asked');
    return once(handler, 'answer');
  });
  closeIdleConnectionsOnShutdown(app);
  const dispatcher = new Agent({ connect: { ca: certificate } });
  const waiting = request(await app.listen({ host, port: 0 }), { dispatcher });
  await once(handler, 'asked');
  const silent = await openSilently(app.server, layer);

  const closing = app.close();
  await once(silent, 'close');
  handler.emit('answer', 'done');

  const { body } = await waiting;
  expect(await body.json()).toEqual(['done']);
  await Promise.all([closing, dispatcher.close()]);
});

it('a service with GracefulShutdownModule closes although a silent connection is open', async () => {
  const app = await NestFactory.create(GracefulShutdownModule.forRoot(), { logger: false });
  await app.listen(0, host);
  const silent = await openSilently(app.getHttpServer() as Server, 'TCP');
  await Promise.all([app.close(), once(silent, 'close')]);
  expect(silent.destroyed).toBe(true);
});
