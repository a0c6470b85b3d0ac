/** A coordinator that serves HTTPS, and presents a client certificate to its participants. */
import { execFile } from 'node:child_process';
import { randomUUID, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { connect, type PeerCertificate, type TLSSocket } from 'node:tls';
import { promisify } from 'node:util';
import { Agent, request } from 'undici';
import { parse } from 'yaml';
import { LaunchedProcess } from '../../libs/runtime/src/processes/index.js';
import { certificate, keyOfNobody, nameServedAt, renewedCertificate, renewedKey } from '../support/certificate.js';
import { runCommand } from '../support/coordinator/run-command.js';
import { freePort } from '../support/ports.js';
import { until } from '../support/until.js';
import { cli } from './support/built.js';
import { testFolder } from './support/coordinators.js';
import { writeFiles } from './support/files.js';

const folder = testFolder();
const ca = certificate + renewedCertificate;
const dispatcher = new Agent({ connect: { ca } });
const logFile = `${folder.path}/log`;
const writePems = (cert: string, key: string) =>
  writeFiles(folder, {
    ASSENT_TLS_CERT_FILE: cert,
    ASSENT_TLS_KEY_FILE: key,
    ASSENT_CALL_TLS_CERT_FILE: cert,
    ASSENT_CALL_TLS_KEY_FILE: key,
  });
const env = { ...process.env, ...writePems(certificate, keyOfNobody), ...writeFiles(folder, { NODE_EXTRA_CA_CERTS: ca }) };

/** The name in the client certificate of the latest request for each path. */
const callers = new Map<string | undefined, unknown>();
const service = createServer(
  { cert: certificate, key: keyOfNobody, ca, requestCert: true, rejectUnauthorized: false },
  (call, response) => {
    const { subject }: Partial<PeerCertificate> = (call.socket as TLSSocket).getPeerCertificate();
    callers.set(call.url, subject?.CN ?? 'anonymous');
    response.writeHead(204, { connection: 'close' }).end();
  },
);
let coordinator: LaunchedProcess;
let port: number;
let dtmPort: number;
let url: string;
let origin: string;

async function send(path: string, body?: object): Promise<string> {
  const post = body && { method: 'POST', body: JSON.stringify(body), headers: { 'content-type': 'application/json' } };
  return (await request(url + path, { dispatcher, ...post })).body.text();
}

async function call(endpoint: object): Promise<void> {
  const branches = [{ id: 'step', ...endpoint, payload: {} }];
  expect(await send('/v1/transactions', { gid: randomUUID(), pattern: 'saga', branches, wait: 'final' })).toContain('"committed"');
}

beforeAll(async () => {
  await once(service.listen(0, '127.0.0.1'), 'listening');
  origin = `https://127.0.0.1:${(service.address() as AddressInfo).port}`;
  [port, dtmPort] = [await freePort(), await freePort()];
  url = `https://127.0.0.1:${port}`;
  const variables = {
    ASSENT_MODE: 'development',
    ASSENT_HTTP_PORT: String(port),
    ASSENT_DTM_PORT: String(dtmPort),
    ASSENT_PARTICIPANTS: `shop=${origin}`,
    ASSENT_ALLOWED_ORIGINS: origin,
    ASSENT_WEBHOOK_ORIGINS: origin,
    ASSENT_SHUTDOWN_DELAY_MS: '0',
  };
  coordinator = new LaunchedProcess(process.execPath, [cli, 'start'], {
    name: 'coordinator',
    cwd: folder.path,
    logFile,
    env: { ...env, ...variables },
  });
  await coordinator.until(async () => (await send('/health/ready')).includes('"ready"'));
});

afterAll(async () => {
  await coordinator.stop();
  await dispatcher.close();
  await once(service.close(), 'close');
  folder.remove();
});

it('serves the command line and the health check of the compose file', async () => {
  const node = (...args: string[]) => promisify(execFile)(process.execPath, args, { env, cwd: folder.path });
  await until('it has logged its URL', () => readFileSync(logFile, 'utf8').includes(`"url":"${url}"`));
  const { stdout } = await node(cli, 'list', '--json', '--url', url);
  expect(stdout).toContain('"items"');
  const compose = parse(readFileSync('deploy/compose.yml', 'utf8')) as { services: { coordinator: { healthcheck: { test: string[] } } } };
  const script = compose.services.coordinator.healthcheck.test.at(-1)!;
  await expect(node('-e', script.replace('4100', String(port)))).resolves.toMatchObject({ stderr: '' });
});

it('tells a user of the command line how to trust the certificate', async () => {
  const { complaint } = await runCommand({}, 'list', '--url', url);
  expect(complaint).toContain('NODE_EXTRA_CA_CERTS');
});

it('presents its client certificate only to participants', async () => {
  await call({ contract: 'shop.pay' });
  await call({ urls: { action: `${origin}/foreign`, compensate: `${origin}/foreign` } });
  await send('/v1/escalation-rules', { name: 'old', kind: 'parked', severity: 'warning', url: `${origin}/hook` });
  await send('/v1/escalation-rules/old/test', {});
  expect(Object.fromEntries(callers)).toMatchObject({
    '/assent/shop.pay/action': 'localhost',
    '/foreign': 'anonymous',
    '/hook': 'anonymous',
  });
});

it('keeps its certificates during an invalid renewal, and then uses the renewed ones', async () => {
  writePems(renewedCertificate, keyOfNobody);
  await until('it warns', () => readFileSync(logFile, 'utf8').includes('The key in ASSENT_TLS_KEY_FILE does not match'));
  expect(await nameServedAt(port)).toBe('localhost');
  writePems(renewedCertificate, renewedKey);
  await until('the API has the renewed certificate', async () => (await nameServedAt(port)) === 'renewed');
  expect(await nameServedAt(dtmPort)).toBe('renewed');
  await until('calls have it too', async () => {
    await call({ contract: 'shop.pay' });
    return callers.get('/assent/shop.pay/action') === 'renewed';
  });
  expect(readFileSync(logFile, 'utf8')).not.toContain('PRIVATE KEY');
});

it.each(['server', 'client'])('shows when the renewed %s certificate expires', async (use) => {
  const seconds = Date.parse(new X509Certificate(renewedCertificate).validTo) / 1_000;
  expect(await send('/metrics')).toContain(`assent_certificate_expiry_timestamp_seconds{use="${use}"} ${seconds}`);
});

it('ends at SIGTERM although connections are open on which nothing was sent', async () => {
  const sockets = [port, dtmPort].map((one) => connect({ host: '127.0.0.1', port: one, ca }).resume());
  await Promise.all(sockets.map((socket) => once(socket, 'secureConnect')));
  const exitCode = await coordinator.stop();
  expect(exitCode).toBe(0);
});
