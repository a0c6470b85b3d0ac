/** What the client learns about aborts from a real coordinator, and who may read the details of a rejection. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { AssentClient, StepRefusedError } from '@assent/client';
import { BusinessRejection, createParticipant } from '@assent/participant/standalone';
import { makeParticipantKey } from '@assent/transport';
import { makeApiKey } from '../../apps/coordinator/src/rest/access/index.js';
import { runCommand } from '../support/coordinator/run-command.js';
import { captureWarnings } from '../support/warnings.js';
import { startCoordinator, type TestCoordinator, testFolder } from './support/coordinators.js';

captureWarnings('has no database that Assent can see');

const keys = { root: makeApiKey(), eve: makeApiKey(), shop: makeApiKey(), other: makeApiKey(), flows: makeParticipantKey() };
const details = { left: 3, owner: 'Ada Lovelace' };
const ignore = () => undefined;
const soldOut = () => Promise.reject(new BusinessRejection('SOLD_OUT', 'too few are left', details));

const flows = createParticipant({ name: 'flows', keys: keys.flows, logger: { info: ignore, warn: ignore, error: ignore } });
const order = flows.saga('order', {}, (_: object, saga) => saga.run('take', soldOut, { undo: 'none' }));
flows.saga('waiting', {}, (_, saga) => saga.sleep(3_600_000));
flows.saga('parent', {}, (_, saga) =>
  saga.child(order, {}, { compensate: 'none' }).catch((error) => error instanceof StepRefusedError && error.details),
);

/** A participant in another language, whose numbers JavaScript cannot hold. */
const FOREIGN = '{"code":"NO_FUNDS","message":"no","details":{"account":12345678901234567890,"left":1}}';
const server = createServer((request, response) => {
  if (!request.url?.includes('bank')) flows.listener(request, response);
  else if (/(action|try)$/.test(request.url)) response.writeHead(409).end(FOREIGN);
  else response.writeHead(204).end();
});
const folder = testFolder();
let assent: TestCoordinator;
let client: AssentClient;

const read = async (path: string, key: string) => (await fetch(`${assent.url}/v1/${path}`, { headers: { 'x-api-key': key } })).text();

beforeAll(async () => {
  await flows.start();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  assent = await startCoordinator(folder, {
    ASSENT_AUTH: 'on',
    ASSENT_MAX_WAITERS: '10',
    ASSENT_API_KEYS: `eve:viewer=${keys.eve},root:admin=${keys.root},shop:service=${keys.shop},other:service=${keys.other}`,
    ASSENT_PARTICIPANTS: `flows=${url},bank=${url}`,
    ASSENT_PARTICIPANT_KEYS: `flows=${keys.flows},bank=${makeParticipantKey()}`,
  });
  client = new AssentClient({ baseUrl: assent.url, key: keys.shop });
});

afterAll(async () => {
  await client.close();
  await assent.stop();
  await flows.stop();
  server.close().closeAllConnections();
  folder.remove();
});

it('passes the details of a rejection to the caller, hides them from viewers, and erases them', async () => {
  const { gid, cause, rejection, decision } = await client.handle('flows.order').run({});
  const expected = { branch: '_initiator', step: 'take', code: 'SOLD_OUT', message: 'too few are left', details };
  expect([rejection, cause]).toEqual([expected, { kind: 'rejection', ...expected }]);
  expect(decision?.reason).not.toHaveProperty('details');
  for (const path of [`transactions/${gid}`, `transactions/${gid}/timeline`, `transactions/${gid}/actions`, 'transactions'])
    expect(await read(path, keys.eve)).not.toContain('Ada');
  await runCommand({ ASSENT_URL: assent.url, ASSENT_KEY: keys.root }, 'erase', gid, '--reason', 'test');
  expect((await client.get(gid))?.cause).toEqual({ ...expected, kind: 'rejection', message: '', details: undefined });
});

it('passes them from a child to its parent', async () => {
  expect((await client.handle('flows.parent').run({})).result).toEqual(details);
});

it('passes those of any participant on unchanged, to a try as well', async () => {
  const { gid, cause } = await client.saga('pay').step('bank.debit', {}).run({ wait: 'final' });
  expect(cause).toMatchObject({ kind: 'rejection', code: 'NO_FUNDS', details: { left: 1 } });
  expect(await read(`transactions/${gid}`, keys.shop)).toContain('12345678901234567890');
  const tried = client.globalTransaction('pay', (tx) => tx.try('bank.freeze', {}));
  await expect(tried).rejects.toMatchObject({ name: 'BranchRejectedError', details: { left: 1 } });
});

it('gives a cause for a deadline and for a request, and none without an abort', async () => {
  const waiting = client.handle('flows.waiting');
  const late = await waiting.run({}, { deadlineMs: 100 });
  expect([late.rejection, late.cause]).toEqual([undefined, { kind: 'deadline', code: 'deadline', message: expect.any(String) }]);
  const { gid, cause } = await waiting.start({});
  expect(cause).toBeUndefined();
  expect((await client.abort(gid, 'changed my mind')).cause).toMatchObject({ kind: 'operator', message: 'changed my mind' });
});

it('lists the transactions of its own service in pages', async () => {
  const run = (key: string) => client.saga('a & b', { key }).step('bank.debit', {}).run({ wait: 'final' });
  const gids = [(await run('1')).gid, (await run('2')).gid, (await run('3')).gid];
  const query = { name: 'a & b', status: ['aborted', 'committed'], order: 'oldest', from: new Date(0), limit: 2 } as const;
  const first = await client.list(query);
  const second = await client.list({ ...query, cursor: first.next });
  expect([[...first.items, ...second.items].map(({ gid }) => gid), second.next]).toEqual([gids, undefined]);
  expect(first.items[0]).toMatchObject({ key: '1', status: 'aborted', finishedAtMs: expect.any(Number) });
  expect((await client.list({ name: 'a & b', status: 'committed' })).items).toEqual([]);
  await expect(client.list({ status: [] })).rejects.toThrow('at least one');
  await expect(client.list({ state: 'aborted' } as object)).rejects.toThrow('state');
  const other = new AssentClient({ baseUrl: assent.url, key: keys.other });
  expect(await other.list().finally(() => other.close())).toEqual({ items: [] });
});
