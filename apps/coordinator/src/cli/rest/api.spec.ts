import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { CoordinatorApi } from './api.js';

const ignore = () => undefined;
const terminal = { environment: { ASSENT_KEY: 'assent_key' }, print: ignore, complain: ignore, isInteractive: false };

describe('The address of the coordinator', () => {
  const addressIn = async (environment: Record<string, string>) => (await CoordinatorApi.of({ ...terminal, environment }, {})).url;

  it('loses the quotes of an env file', async () => {
    expect(await addressIn({ ASSENT_URL: '"http://assent.internal"' })).toBe('http://assent.internal');
  });

  it('may be in upper case', async () => {
    expect(await addressIn({ ASSENT_URL: 'HTTP://LOCALHOST:4100/' })).toBe('HTTP://LOCALHOST:4100');
  });

  it('is refused if another server answers there', async () => {
    const server = createServer((_request, response) => response.end('<!doctype html>')).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const api = await CoordinatorApi.of(terminal, { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/console/` });
    await expect(api.get('/v1/transactions')).rejects.toThrow('answered 200, but not as a coordinator does. Check --url and ASSENT_URL.');
    server.close();
  });

  it('is not the default if its variable is misspelled', async () => {
    await expect(addressIn({ ASSENT_ULR: 'http://assent.internal' })).rejects.toThrow(
      'ASSENT_ULR is unknown. The nearest name is ASSENT_URL',
    );
  });

  it.each(['assent_SECRET', 'http://user:SECRET@assent.internal', 'http://assent.internal/?key=SECRET'])(
    'is not shown if it may be a secret: %s',
    async (url) => {
      const failed = await addressIn({ ASSENT_URL: url }).catch(String);
      expect(failed).toContain('is not the URL of a coordinator');
      expect(failed).not.toContain('SECRET');
    },
  );
});

describe('A connection that breaks in the middle of the response', () => {
  let server: Server;
  let api: CoordinatorApi;
  let requests = 0;

  beforeEach(async () => {
    requests = 0;
    server = createServer((_request, response) => {
      requests += 1;
      response.writeHead(200, { 'content-length': 2 });
      if (requests === 1) response.write('{', () => response.destroy());
      else response.end('{}');
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    api = await CoordinatorApi.of(terminal, { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` });
  });
  afterEach(() => {
    server.closeAllConnections();
    server.close();
  });

  it('makes a command read again', async () => {
    expect((await api.get('/v1/transactions')).body).toEqual({});
    expect(requests).toBe(2);
  });

  it('is reported for a change, which is not repeated', async () => {
    await expect(api.post('/v1/policies', {})).rejects.toThrow('closed the connection. Try again.');
    expect(requests).toBe(1);
  });
});

it('does not report a plain refusal after a change has lost its response', async () => {
  let requests = 0;
  const server = createServer((_request, response) => (++requests === 1 ? response.destroy() : response.writeHead(401).end()));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const api = await CoordinatorApi.of(terminal, { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` });
  const afterLoss = await api.postOnce('/v1/jobs', {}).catch(String);
  const atOnce = await api.postOnce('/v1/jobs', {}).catch(String);
  server.close();
  expect(afterLoss).toContain('may have taken effect');
  expect(atOnce).not.toContain('may have taken effect');
});
