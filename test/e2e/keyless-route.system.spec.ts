/** The route on which services connect exists only in `assent dev` on loopback, and leads only to ports of 127.0.0.1. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { CONNECT_PATH } from '@assent/protocol';
import { makeParticipantKey } from '@assent/transport';
import { request } from 'undici';
import { freePort } from '../support/ports.js';
import { until } from '../support/until.js';
import { send, startCoordinator } from './support/coordinators.js';
import { Workstation } from './support/keyless-service.js';

let station: Workstation;
const servers: Server[] = [];
afterAll(() => {
  for (const server of servers) server.close().closeAllConnections();
});

/** Starts a server that redirects every request to `location`, and returns the paths that it has been asked for. */
async function listen(location = '/'): Promise<{ readonly port: number; readonly paths: readonly string[] }> {
  const paths: string[] = [];
  const server = createServer(({ url = '' }, response) => {
    paths.push(url);
    response.writeHead(307, { location }).end();
  });
  servers.push(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { port: (server.address() as AddressInfo).port, paths };
}

async function connect(fields: object, headers: Readonly<Record<string, string>> = {}) {
  const body = JSON.stringify({ name: 'shop', project: '/shop', pid: process.pid, key: makeParticipantKey(), ...fields });
  const options = { method: 'POST', headers: { 'content-type': 'application/json', ...headers }, body, reset: true } as const;
  const response = await request(station.url + CONNECT_PATH, options);
  return (await response.body.json()) as { readonly code?: string; readonly serves?: boolean };
}

const begin = (contract: string) => send(station.url, 'POST', '/v1/transactions', { pattern: 'saga', branches: [{ contract }] });

describe('assent dev on loopback', () => {
  beforeAll(async () => {
    station = new Workstation(await freePort());
    await station.startCoordinator();
  });
  afterAll(() => station.remove());

  it('refuses every field that could name a host', async () => {
    const { port, paths } = await listen();
    const address = `localhost:${port}`;
    const attempts = [{ host: 'localhost' }, { url: `http://${address}` }, { port: `${port}@${address}` }, { name: `x@${address}` }];
    for (const fields of [...attempts, { name: 'a.b' }, { key: 'short' }, { port: 0 }, { port: 65_536 }])
      expect(await connect({ port, ...fields })).toMatchObject({ code: 'invalid_request' });
    expect(await begin('shop.note')).toMatchObject({ body: { code: 'unknown_participant' } });
    expect(paths).toEqual([]);
  });

  it('follows no redirect of a service', async () => {
    const elsewhere = await listen();
    const service = await listen(`http://localhost:${elsewhere.port}/`);
    await connect({ name: 'moved', port: service.port });
    await begin('moved.note');
    await until('the call is repeated', () => service.paths.filter((path) => path.includes('moved.note')).length > 1);
    expect(elsewhere.paths).toEqual([]);
  });

  it.each([
    ['origin', 'https://shop.example', 'other_site'],
    ['sec-fetch-site', 'cross-site', 'other_site'],
    ['host', 'shop.example', 'host_not_allowed'],
    ['x-forwarded-for', '127.0.0.1', 'host_not_allowed'],
  ])('refuses a request with %s: %s', async (header, value, code) => {
    expect(await connect({}, { [header]: value })).toMatchObject({ code });
  });
});

describe('a service without keys fails to start, and learns the remedy,', () => {
  beforeEach(async () => {
    station = new Workstation(await freePort());
  });
  afterEach(() => station.remove());

  it.each(['development', 'production'])('with a coordinator that the environment configures for %s', async (mode) => {
    const coordinator = await startCoordinator(station.folder, { ASSENT_MODE: mode, ASSENT_HTTP_PORT: String(station.port) });
    try {
      await expect(station.startService('shop')).rejects.toThrow(/answers 404.* Run "npx assent dev"/);
      expect(await begin('shop.note')).toMatchObject({ body: { code: 'unknown_participant' } });
    } finally {
      await coordinator.stop();
    }
  });

  it('with an assent dev that other machines can reach', async () => {
    await station.startCoordinator('--host', '0.0.0.0');
    await expect(station.startService('shop')).rejects.toThrow(/answers 404.*"assent dev shop=URL"/);
  });
});
