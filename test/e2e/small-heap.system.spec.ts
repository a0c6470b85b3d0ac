/** Valid requests cannot exhaust the heap of a node, and ordinary ones are not refused to achieve that. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { freePort } from '../support/ports.js';
import { CoordinatorProcess } from './support/coordinator-process.js';
import { type TestFolder, testFolder } from './support/coordinators.js';

/** A list of about this many bytes. */
function listOf(bytes: number, itemOf: (place: number) => unknown): readonly unknown[] {
  const items: unknown[] = [];
  for (let size = 0; size < bytes; size += JSON.stringify(items.at(-1)).length + 1) items.push(itemOf(items.length));
  return items;
}

const SHAPES: Readonly<Record<string, (place: number) => unknown>> = {
  'empty objects': () => ({}),
  'objects with keys of their own': (place) => ({ [place.toString(36)]: 0.5 }),
  'objects with numbers as keys': () => ({ 34: 0 }),
  'text beyond Latin-1': () => `€${'x'.repeat(1_000)}`,
};

const REPEATABLE_OR_SERVED = ['served', 'overloaded', 'outcome_unknown'];

let folder: TestFolder;
/** It never responds. */
const service = createServer((request) => request.resume());
let node: CoordinatorProcess;

beforeAll(async () => {
  folder = testFolder();
  await once(service.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(service.address() as AddressInfo).port}`;
  const variables = { NODE_OPTIONS: '--max-old-space-size=128', ASSENT_PARTICIPANTS: `shop=${url},slow=${url}`, ASSENT_LEASE_MS: '60000' };
  node = CoordinatorProcess.spawn(folder, await freePort(), { ...variables, ASSENT_LOG_LEVEL: 'error' });
  await node.ready();
  expect((await node.post('/v1/participants/shop/pause', { reason: 'so that the starts wait' })).status).toBe(200);
});
afterAll(async () => {
  node.signal('SIGKILL');
  await node.ended;
  service.close();
  folder.remove();
});

const WAITING = { wait: 'final', timeoutMs: 2_000 };

/** Sends the starts at once, and returns their statuses or error codes. */
async function startAll(count: number, branches: readonly object[], waiting: object = WAITING): Promise<ReadonlySet<unknown>> {
  const body = JSON.stringify({ pattern: 'saga', policy: 'patient', branches, ...waiting });
  const start = async () => {
    const response = await fetch(`${node.url}/v1/transactions`, { method: 'POST', headers: { 'content-type': 'application/json' }, body });
    const { code } = (await response.json()) as { readonly code?: string };
    return response.ok ? 'served' : code;
  };
  const lost = (error: Error) => `${String(error.cause)} ${node.output.slice(-2_000)}`;
  return new Set(await Promise.all(Array.from({ length: count }, () => start().catch(lost))));
}

const stepWith = (lines: readonly unknown[], id = 'deduct') => ({ id, contract: 'shop.deduct', payload: { lines } });

it('serves one start of 840 KB while it is idle', async () => {
  const branches = Array.from({ length: 14 }, (_, place) => stepWith(listOf(60_000, SHAPES['empty objects']!), `step-${place}`));
  expect(await startAll(1, branches)).toEqual(new Set(['served']));
});

it('serves 200 simultaneous carts of 20 lines', async () => {
  const lines = Array.from({ length: 20 }, (_, place) => ({ sku: `article-${place}`, quantity: 2, price: 1_200, options: ['gift'] }));
  expect(await startAll(200, [stepWith(lines)])).toEqual(new Set(['served']));
});

it.each([...Object.keys(SHAPES).map((shape) => [60_000, shape] as const), [15_000, 'empty objects'] as const])(
  'stays up under 600 simultaneous starts with %i bytes of %s, and serves each or lets it be repeated',
  async (bytes, shape) => {
    const outcomes = await startAll(600, [stepWith(listOf(bytes, SHAPES[shape]!))]);
    expect(REPEATABLE_OR_SERVED).toEqual(expect.arrayContaining([...outcomes]));
    expect((await node.get('/health/live')).status).toBe(200);
  },
);

it('stays up if the starts do not wait, and their participant never responds', async () => {
  const branches = [{ contract: 'slow.deduct', payload: { lines: listOf(60_000, SHAPES['text beyond Latin-1']!) } }];
  const outcomes = [...(await startAll(600, branches, {})), ...(await startAll(600, branches, {}))];
  expect(REPEATABLE_OR_SERVED).toEqual(expect.arrayContaining(outcomes));
});
