/** The libraries that a command loads, which account for most of its time and memory. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const LIBRARIES = ['@nats-io/jetstream', '@nestjs/core', 'fastify', 'mysql2/promise', 'pg', 'prom-client', 'typeorm', 'undici', 'zod'];

const folder = mkdtempSync(join(tmpdir(), 'assent-loading-'));
const environment = { ASSENT_DATABASE_URL: `sqlite:${join(folder, 'coordinator.sqlite')}`, ASSENT_AUTH: 'off' };
afterAll(() => rmSync(folder, { recursive: true }));

async function run(command: string): Promise<{ readonly code: number; readonly loaded: readonly string[] }> {
  const loaded = new Set<string>();
  jest.resetModules();
  for (const name of LIBRARIES)
    jest.doMock(name, () => {
      loaded.add(name);
      return jest.requireActual(name);
    });
  const { runCommand } = await import('../../../../test/support/coordinator/run-command.js');
  const { code } = await runCommand(environment, ...command.split(' '));
  return { code, loaded: [...loaded].sort() };
}

it.each([
  ['--help', 0],
  ['keys make', 0],
  ['schema postgres', 0],
  ['schema postgres --from 999', 2],
  ['keys revoke without-a-reason', 2],
])('"assent %s" loads no large library', async (command, code) => {
  expect(await run(command)).toEqual({ code, loaded: [] });
});

it.each(['keys create root admin', 'doctor'])(
  '"assent %s" on SQLite loads neither a web server nor a client for any server',
  async (command) => {
    expect(await run(command)).toEqual({ code: 0, loaded: ['typeorm', 'zod'] });
  },
);

describe('A command for a running coordinator, with the variables of that coordinator', () => {
  const server = createServer(({ method }, response) =>
    method === 'GET'
      ? response.end(JSON.stringify({ items: [], next: null, asOf: new Date().toISOString() }))
      : response.writeHead(409).end(JSON.stringify({ code: 'not_parked', title: 'Not parked', detail: 'It has ended.' })),
  );
  const url = () => `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'));
  afterAll(() => void server.close());

  it.each([
    ['list', 0],
    ['jobs stop 0199c2a0-7c1e-7a0b-9c55-0242ac120009 --reason mistake', 1],
  ])('loads no large library, nor the HTTP client of fetch: assent %s', async (command, code) => {
    const fetches = jest.spyOn(globalThis, 'fetch');
    expect(await run(`${command} --url ${url()}`)).toEqual({ code, loaded: [] });
    expect(fetches).not.toHaveBeenCalled();
  });
});
