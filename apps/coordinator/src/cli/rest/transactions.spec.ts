import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { runCommand } from '../../../../../test/support/coordinator/run-command.js';
import { list } from './list.js';
import { act } from './transactions.js';

it('A page of the list never claims to have more transactions than there are', async () => {
  const at = '2026-11-22T08:00:00Z';
  const item = { gid: 'order-77', name: 'checkout', pattern: 'saga', status: 'aborted', key: null, createdAt: at, attention: [] };
  // The coordinator has counted only the newest transactions, and the page has older ones.
  const page = { asOf: at, items: [item, item], next: 'more', counts: { matching: 0, scope: 'newest' } };
  const server = createServer((_request, response) => response.end(JSON.stringify(page))).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const complaints: string[] = [];
  const terminal = { environment: {}, print: () => undefined, complain: (text: string) => complaints.push(text), isInteractive: false };
  await list(terminal, { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, counts: true, limit: 2 });
  server.closeAllConnections();
  server.close();
  expect(complaints.join()).toContain('2 of at least 2 shown.');
});

it.each([
  ['signal', {}, undefined],
  ['signal', { ifVersion: '3' }, '"3"'],
  ['abort', {}, '"7"'],
] as const)('The action %s with the options %j requires the version %s', async (action, options, version) => {
  const required: unknown[] = [];
  const server = createServer((request, response) => {
    if (request.method === 'POST') required.push(request.headers['if-match']);
    response.setHeader('etag', '"7"').end('{}');
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const terminal = { environment: {}, print: () => undefined, complain: () => undefined, isInteractive: false };
  await act(terminal, action, 'order-77', { url, reason: 'by phone', json: true, ...options });
  server.close().closeAllConnections();
  expect(required).toEqual([version]);
});

it.each([
  ['more', 'No match so far'],
  [null, 'No transactions match.'],
])('An empty page whose cursor is %j says "%s"', async (next, sentence) => {
  const page = { asOf: '2026-11-22T08:00:00Z', items: [], next };
  const server = createServer((_request, response) => response.end(JSON.stringify(page))).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { lines } = await runCommand({ ASSENT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}` }, 'list');
  server.close().closeAllConnections();
  expect(lines).toEqual([expect.stringContaining(sentence)]);
});
