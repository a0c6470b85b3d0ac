/** The errors for a wrong scheme and a missing client certificate name their likely cause. */
import { once } from 'node:events';
import { createServer as createHttpServer, type Server } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { type ConnectionOptions, createSecureContext, type SecureContext } from 'node:tls';
import { AssentClient } from '@assent/client';
import { networkProblem } from '@assent/protocol';
import { EgressPolicy, HttpBranchInvoker, makeParticipantKey } from '@assent/transport';
import { systemClock } from '../../apps/coordinator/src/rest/handles.js';
import { certificate, keyOfNobody, renewedCertificate, renewedKey } from '../support/certificate.js';

// A process trusts a private authority through NODE_EXTRA_CA_CERTS, which a running test cannot set.
jest.mock('node:tls', () => {
  const tls = jest.requireActual<typeof import('node:tls')>('node:tls');
  return { ...tls, connect: (options: ConnectionOptions) => tls.connect({ ...options, ca: pem.cert }) };
});

const pem = { cert: certificate, key: keyOfNobody };
const call = { gid: 'g', branch: 'b', op: 'try', attempt: 1, payload: '{}', timeoutMs: 60_000, begunAtMs: 1 } as const;
const cleanUps: (() => Promise<unknown>)[] = [];
afterEach(() => Promise.all(cleanUps.splice(0).map((cleanUp) => cleanUp())));

async function urlOf(scheme: string, server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  cleanUps.push(() => once(server.close(), 'close'));
  return `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Returns a function that calls the service as a coordinator does, and returns the message of its failure. */
function callerOf(baseUrl: string, clientCertificate?: SecureContext): () => Promise<string | null> {
  const invoker = new HttpBranchInvoker({
    participants: [{ name: 'stock', baseUrl, key: makeParticipantKey() }],
    origins: [],
    egress: new EgressPolicy({ allowLoopback: true, allowedOrigins: [] }),
    clock: systemClock,
    wallClockMs: Date.now,
    clientCertificate: () => clientCertificate,
  });
  cleanUps.push(() => invoker.close(0));
  return async () => {
    const end = await invoker.invoke({ ...call, endpoint: { contract: 'stock.reserve' } }, () => true);
    return end.kind === 'ended' && end.outcome.kind === 'unknown' ? end.outcome.message : null;
  };
}

describe.each(['TLSv1.2', 'TLSv1.3'] as const)('a service that demands a client certificate over %s', (maxVersion) => {
  const start = () => urlOf('https', createServer({ ...pem, ca: certificate, requestCert: true, maxVersion }));

  it('makes the coordinator name the variables to set', async () => {
    const send = callerOf(await start());
    expect(await send()).toContain('requires a client certificate, set ASSENT_CALL_TLS_CERT_FILE');
  });

  it('makes it name the certificate that is refused', async () => {
    const send = callerOf(await start(), createSecureContext({ cert: renewedCertificate, key: renewedKey, ca: certificate }));
    expect(await send()).toContain('accepts the one in ASSENT_CALL_TLS_CERT_FILE');
  });
});

it('advises https:// for a service with TLS', async () => {
  const send = callerOf(await urlOf('http', createServer(pem)));
  expect(await send()).toContain('must begin with https://');
});

it('advises http:// for a service without TLS', async () => {
  const send = callerOf(await urlOf('https', createHttpServer()));
  expect(await send()).toContain('try an http:// URL');
});

it('does not blame TLS if a service that has responded before hangs up', async () => {
  const server = createHttpServer().once('request', (_request, response) => response.writeHead(204).end());
  const send = callerOf(await urlOf('http', server));
  await send();
  server.on('request', ({ socket }) => socket.end());
  expect(await send()).toBe('other side closed');
});

it('advises https:// to a client and to a service that have kept their http:// URL', async () => {
  const baseUrl = await urlOf('http', createServer(pem));
  const client = new AssentClient({ baseUrl, retry: { attempts: 1 } });
  cleanUps.push(() => client.close());
  await expect(client.get('order-1')).rejects.toThrow('begins with https://');
  const problem = await fetch(baseUrl).catch(networkProblem);
  expect(problem).toContain('begins with https://');
});
