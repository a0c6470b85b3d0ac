/** `assent dead-letters` with wrong arguments, and with servers that are not a current service. test/e2e runs it against a real one. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { runCommand } from '../../../../../test/support/coordinator/run-command.js';
import { freePort } from '../../../../../test/support/ports.js';

let requests: IncomingMessage[];
let respond: (response: ServerResponse) => unknown;
const server = createServer((request, response) => {
  requests.push(request);
  respond(response);
});
const answer = (status: number, body: unknown) => {
  respond = (response) => response.writeHead(status).end(JSON.stringify(body));
};
const address = () => `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
const run = (...args: string[]) =>
  runCommand(
    { ASSENT_KEY: 'assent_coordinator', ASSENT_OPERATOR_KEY: '"secret"' },
    'dead-letters',
    ...args,
    '--service',
    `${address()}/api/`,
  );

beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'));
beforeEach(() => {
  requests = [];
});
afterAll(() => {
  server.closeAllConnections();
  server.close();
});

const letter = { consumer: 'packing', id: 'a/1', state: 'waiting', cause: 'closed', attempts: 2, failedAt: 'noon', event: 'not JSON' };

it('lists letters without the control characters of their texts', async () => {
  answer(200, { letters: [{ ...letter, cause: `\u001b[2J${'x'.repeat(200)}` }], next: 'packing/a/1' });
  const { code, lines, complaint } = await run('list', '--consumer', 'packing', '--limit', '1');
  expect([code, complaint]).toEqual([0, '\n1 shown. For more, add: --after packing/a/1']);
  expect(lines[0]).toMatch(/\npacking +a\/1 +- +failed +noon +.*x…$/);
  expect(lines[0]).not.toContain('\u001b');
  expect(requests[0]).toMatchObject({
    url: '/api/assent/dead-letters?consumer=packing&state=waiting&limit=1',
    headers: { authorization: 'Bearer secret' },
  });
});

it("never sends the coordinator's key to a service", async () => {
  answer(200, { letters: [], next: null });
  const { lines } = await runCommand({ ASSENT_KEY: 'assent_coordinator' }, 'dead-letters', 'list', '--service', address());
  expect([lines, requests[0]?.headers.authorization]).toEqual([['There are no waiting dead letters.'], undefined]);
});

it('shows an event that the service still retries, and keeps its id in one segment of the path', async () => {
  answer(200, { ...letter, dueAt: 'soon' });
  expect((await run('show', 'packing', 'a/1')).lines).toEqual(
    expect.arrayContaining(['packing a/1: retrying', 'Continues by itself at: soon']),
  );
  expect(requests[0]?.url).toBe('/api/assent/dead-letters/packing/a%2F1');
});

it('fails if a replay has left dead letters, even with --json', async () => {
  const report = { replayed: 999, failed: 1, more: true };
  answer(200, report);
  const complaint = expect.stringMatching(/Repeat the command.*still waiting/s);
  expect(await run('replay', '--all', '--json')).toEqual({ code: 1, lines: [JSON.stringify(report)], complaint });
});

it.each(
  [
    ['replay'],
    ['replay', 'packing'],
    ['replay', 'packing', 'a', '--all'],
    ['replay', 'packing', '..'],
    ['skip', 'packing'],
    ['skip', 'packing', 'a'],
    ['skip', 'packing', 'a', '--reason', 'lost', '--before', '2026-01-31T02:00:00Z'],
    ['discard', 'packing', 'a'],
    ['discard', '--all', '--reason', 'lost'],
    ['discard', 'packing', '--reason', 'lost'],
    ['discard', 'packing', 'a', '--all', '--late', '--reason', 'lost'],
    ['replay', 'packing', 'a', '--late'],
    ['republish'],
    ['republish', '--publisher', 'order'],
  ].map((args) => [args]),
)('sends nothing for %j', async (args) => {
  expect([(await run(...args)).code, requests]).toEqual([2, []]);
});

it.each([
  [{}, 'http://user:SECRET@warehouse'],
  [{ ASSENT_OPERATOR_KEY: 'SECRET\nx' }, 'http://warehouse'],
])('refuses an invalid address or key without printing it (%#)', async (environment, service) => {
  const { code, complaint } = await runCommand(environment, 'dead-letters', 'list', '--service', service);
  expect([code, complaint]).toEqual([2, expect.not.stringContaining('SECRET')]);
});

it.each([
  [404, ['list'], 'include the prefix of its routes'],
  [200, ['list'], 'not as a service that consumes events does'],
  [200, ['discard', 'packing', 'a', '--reason', 'lost'], 'not as a service that consumes events does'],
  [302, ['list'], 'answered 302'],
  [500, ['list'], 'The log of the service says why'],
])('explains an unexpected %d for %j', async (status, args, text) => {
  answer(status, { message: 'something else' });
  expect(await run(...args)).toMatchObject({ code: 1, complaint: expect.stringContaining(text) });
});

it('says that a change may have been made if the connection breaks, but not if the service is down', async () => {
  respond = (response) => response.destroy();
  expect((await run('replay', '--all')).complaint).toContain('The change may have been made');
  const down = await runCommand({}, 'dead-letters', 'replay', '--all', '--service', `http://127.0.0.1:${await freePort()}`);
  expect(down).toMatchObject({ code: 1, complaint: expect.stringContaining('does not respond (ECONNREFUSED). Check --service') });
  expect(requests).toHaveLength(1);
});
