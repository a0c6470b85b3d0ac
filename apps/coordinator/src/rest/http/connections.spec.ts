/** A connection cannot take the time and the memory of the others. */
import { once } from 'node:events';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { type BeginRequest, type Engine, EngineError } from '@assent/engine';
import fastify from 'fastify';
import { type ApiHarness, startApi } from '../../../../../test/support/coordinator/api-harness.js';
import { scriptedEngine, viewOf } from '../../../../../test/support/coordinator/scripted-engine.js';
import { closeUnreadConnections, LargeBodies, paceBegins } from './connections.js';

const ask = (path: string) => `GET ${path} HTTP/1.1\r\nhost: localhost\r\n\r\n`;

async function answersOn(socket: Socket, count: number): Promise<string> {
  let text = '';
  for await (const chunk of socket.setEncoding('utf8')) {
    text += chunk;
    if (text.split('HTTP/1.1 ').length > count) break;
  }
  return text;
}

describe('A connection with pipelined requests', () => {
  let api: ApiHarness;
  let atOnce = 0;
  let max = 0;
  const requested: string[] = [];
  const open = async () => {
    const socket = connect((api.app.getHttpServer().address() as AddressInfo).port, '127.0.0.1');
    await once(socket, 'connect');
    return socket;
  };

  beforeAll(async () => {
    api = await startApi();
    const get = async (gid: string) => {
      requested.push(gid);
      atOnce += 1;
      max = Math.max(max, atOnce);
      await new Promise((resolve) => setImmediate(resolve));
      atOnce -= 1;
      throw new EngineError('not_found', `There is no ${gid}.`, { gid });
    };
    api.use(scriptedEngine({ get }));
    await api.app.listen(0, '127.0.0.1');
  });
  afterAll(() => api.app.close());

  it('processes one of them at a time, and responds in order', async () => {
    const gids = Array.from({ length: 50 }, (_, index) => `g${index}`);
    const socket = await open();
    socket.write(gids.map((gid) => ask(`/v1/transactions/${gid}`)).join(''));
    const text = await answersOn(socket, gids.length);
    expect([max, requested, text.match(/HTTP\/1\.1 404/g)?.length]).toEqual([1, gids, 50]);
  });

  it('is closed after hundreds of them, of which few are processed', async () => {
    requested.length = 0;
    const socket = await open();
    socket.on('error', () => undefined);
    socket.write(ask('/v1/transactions/a').repeat(600));
    socket.resume();
    await once(socket, 'close');
    expect(requested.length).toBeLessThan(100);
  });
});

it('Large bodies are parsed in order, and other requests in between', async () => {
  const bodies = new LargeBodies();
  const seen: string[] = [];
  for (const body of ['a', 'b', 'c']) {
    bodies.take(1_000, () => {
      seen.push(body);
      setImmediate(() => seen.push('others'));
    });
  }
  while (seen.length < 6) await new Promise((resolve) => setImmediate(resolve));
  expect(seen).toEqual(['a', 'others', 'b', 'others', 'c', 'others']);
});

it.each([
  ['one interval on an idle node', 0.5, 200],
  ['at most five intervals on a busy node', 1, 1_000],
])('The next large body waits for %s', (_how, utilization, expectedMs) => {
  const load = jest.spyOn(performance, 'eventLoopUtilization').mockReturnValue({ idle: 0, active: 0, utilization });
  jest.useFakeTimers({ now: 0 });
  const bodies = new LargeBodies();
  const parsedAtMs: number[] = [];
  for (const bytes of [1_000_000, 1_000_000]) bodies.take(bytes, () => parsedAtMs.push(Date.now()));
  jest.runAllTimers();
  jest.useRealTimers();
  load.mockRestore();
  expect(parsedAtMs).toEqual([0, expect.closeTo(expectedMs, -1)]);
});

it('A wait ends when its connection closes, and no longer counts towards the limit', async () => {
  const api = await startApi({ waiters: 1 });
  await api.app.listen(0, '127.0.0.1');
  const left = new Promise<void>((leave) => {
    const wait: Engine['wait'] = async (gid, { onDisconnect }) => {
      if (gid === 'a') socket.destroy();
      if (gid === 'a') await new Promise<void>((resolve) => onDisconnect?.(resolve));
      leave();
      throw new EngineError('not_found', `There is no ${gid}.`, { gid });
    };
    api.use(scriptedEngine({ wait }));
  });
  const socket = connect((api.app.getHttpServer().address() as AddressInfo).port, '127.0.0.1');
  socket.write(ask('/v1/transactions/a/wait'));
  await left;
  await new Promise((resolve) => setImmediate(resolve));
  expect((await api.app.inject({ method: 'GET', url: '/v1/transactions/b/wait' })).statusCode).toBe(404);
  await api.app.close();
});

it('A wait ends at once if its connection closed before it began', async () => {
  const api = await startApi();
  await api.app.listen(0, '127.0.0.1');
  const accepted = once(api.app.getHttpServer(), 'connection');
  const socket = connect((api.app.getHttpServer().address() as AddressInfo).port, '127.0.0.1');
  const isEnded = new Promise<boolean>((waited) => {
    const submit: Engine['submit'] = async (gid) => {
      const [connection] = (await accepted) as [Socket];
      socket.destroy();
      await once(connection, 'close');
      return { kind: 'done', view: viewOf({ gid, definition: { branches: [] } } as unknown as BeginRequest) };
    };
    const wait: Engine['wait'] = async (gid, { onDisconnect }) => {
      let isGone = false;
      onDisconnect?.(() => {
        isGone = true;
      });
      waited(isGone);
      throw new EngineError('not_found', `There is no ${gid}.`, { gid });
    };
    api.use(scriptedEngine({ submit, wait }));
  });
  const body = '{"branches":[],"wait":"final"}';
  socket.write(
    `POST /v1/transactions/a/submit HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\ncontent-length: ${body.length}\r\n\r\n${body}`,
  );
  expect(await isEnded).toBe(true);
  await api.app.close();
});

it('Hundreds of begins at once leave room for other requests', async () => {
  const server = fastify();
  paceBegins(server, '/begin');
  const handled: string[] = [];
  server.all('/begin', async () => void handled.push('begin'));
  server.get('/metrics', async () => void handled.push('metrics'));
  await server.ready();
  const begins = Array.from({ length: 500 }, () => server.inject({ method: 'POST', url: '/begin' }));
  const others = [server.inject('/metrics'), server.inject('/begin')];
  await Promise.all([...begins, ...others]);
  expect(handled).toHaveLength(502);
  expect(handled.indexOf('metrics')).toBeLessThan(100);
  await server.close();
});

it('A connection that does not read its response is closed', async () => {
  const server = fastify();
  closeUnreadConnections(server, 50);
  server.get('/', (_request, reply) => reply.send('x'.repeat(50_000_000)));
  await server.listen({ port: 0, host: '127.0.0.1' });
  const accepted = once(server.server, 'connection');
  const socket = connect((server.server.address() as AddressInfo).port, '127.0.0.1');
  socket.on('error', () => undefined);
  socket.write(ask('/'));
  const [connection] = (await accepted) as [Socket];
  await once(connection, 'close');
  socket.destroy();
  await server.close();
});
