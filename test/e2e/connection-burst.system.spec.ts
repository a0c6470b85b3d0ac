/** A node that is too busy to accept a burst of connections keeps them waiting, because Linux resets some of those that do not fit. */
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { freePort } from '../support/ports.js';
import { CoordinatorProcess } from './support/coordinator-process.js';
import { type TestFolder, testFolder } from './support/coordinators.js';

/** More than Node's default backlog. */
const CONNECTIONS = 700;
const SYSTEM_LIMIT = '/proc/sys/net/core/somaxconn';
const itWithRoom = existsSync(SYSTEM_LIMIT) && Number(readFileSync(SYSTEM_LIMIT, 'utf8')) >= CONNECTIONS ? it : it.skip;

let folder: TestFolder;
let port: number;
let node: CoordinatorProcess;

beforeAll(async () => {
  [folder, port] = [testFolder(), await freePort()];
  node = CoordinatorProcess.spawn(folder, port, { ASSENT_LEASE_MS: '60000' });
  await node.ready();
});
afterAll(async () => {
  node.signal('SIGKILL');
  await node.ended;
  folder.remove();
});

itWithRoom('answers all connections that have arrived while it accepted none', async () => {
  node.signal('SIGSTOP');
  const sockets = Array.from({ length: CONNECTIONS }, () => connect(port, '127.0.0.1'));
  await Promise.all(sockets.map((socket) => once(socket, 'connect')));
  for (const socket of sockets) socket.write('GET /health/live HTTP/1.0\r\n\r\n');
  node.signal('SIGCONT');
  const responses = await Promise.all(sockets.map((socket) => text(socket)));
  expect(new Set(responses.map((response) => response.split('\r\n')[0]))).toEqual(new Set(['HTTP/1.1 200 OK']));
});
