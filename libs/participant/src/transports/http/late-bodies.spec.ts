import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import fastify from 'fastify';
import { addFastifyRoute, addServerRoute } from '../../bindings/nest/http-server.js';
import type { BranchEndpoint } from '../../service/endpoint/branch-endpoint.js';
import { type Respond, responderOf } from './route.js';

describe.each([
  ['Fastify', onFastify],
  ['a Node server', onNode],
])('a participant on %s without limits of its own', (_name, listen) => {
  it('closes the connection of a call whose body does not arrive in time', async () => {
    const unexpected: unknown[] = [];
    const answer = () => Promise.reject(new Error('The test scripted no call'));
    const endpoint = { answer, disclosed: () => undefined } as unknown as BranchEndpoint;
    const onUnexpected = (error: unknown) => unexpected.push(error);
    const server = await listen(responderOf(endpoint, { maxBodyBytes: 10_000, onUnexpected, bodyTimeoutMs: 50 }));
    const socket = connect(server.port, '127.0.0.1');
    socket.write(
      'POST /assent/theatre.seat/try HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\ncontent-length: 1000\r\n\r\n{"half":',
    );
    socket.resume();
    await once(socket, 'close');
    expect(unexpected).toEqual([]);
    await server.close();
  });
});

interface Listening {
  readonly port: number;
  close(): Promise<unknown>;
}

async function onFastify(respond: Respond): Promise<Listening> {
  const server = fastify();
  await addFastifyRoute(server, respond);
  await server.listen({ port: 0, host: '127.0.0.1' });
  return { port: (server.server.address() as AddressInfo).port, close: () => server.close() };
}

async function onNode(respond: Respond): Promise<Listening> {
  const framework = () => undefined;
  const server = createServer(framework);
  addServerRoute(server, framework, respond);
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return { port: (server.address() as AddressInfo).port, close: () => new Promise((closed) => server.close(closed)) };
}
