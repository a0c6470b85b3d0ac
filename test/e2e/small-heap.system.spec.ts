/** Valid requests cannot exhaust the heap of a node, and ordinary ones are not refused to achieve that. */
import { freePort } from '../support/ports.js';
import { CoordinatorProcess } from './support/coordinator-process.js';
import { type TestFolder, testFolder } from './support/coordinators.js';
import { ScriptedParticipant } from './support/scripted-participant.js';

/** A list of about this many bytes. */
function listOf(bytes: number, itemOf: (place: number) => unknown): readonly unknown[] {
  const items: unknown[] = [];
  for (let size = 0; size < bytes; size += JSON.stringify(items.at(-1)).length + 1) items.push(itemOf(items.length));
  return items;
}

const SHAPES: Readonly<Record<string, (place: number) => unknown>> = {
  'empty objects': () => ({}),
  'nested arrays': () => [[[[[[[[[[]]]]]]]]]],
  'objects with keys of their own': (place) => ({ [place.toString(36)]: 0.5 }),
  'objects with numbers as keys': () => ({ 34: 0 }),
  'text beyond Latin-1': () => `€${'x'.repeat(1_000)}`,
};

let folder: TestFolder;
let shop: ScriptedParticipant;
let node: CoordinatorProcess;

beforeAll(async () => {
  [folder, shop] = [testFolder(), await ScriptedParticipant.start()];
  const variables = { NODE_OPTIONS: '--max-old-space-size=128', ASSENT_PARTICIPANTS: `shop=${shop.url}`, ASSENT_LEASE_MS: '60000' };
  node = CoordinatorProcess.spawn(folder, await freePort(), { ...variables, ASSENT_LOG_LEVEL: 'error' });
  await node.ready();
  expect((await node.post('/v1/participants/shop/pause', { reason: 'so that the starts wait' })).status).toBe(200);
});
afterAll(async () => {
  node.signal('SIGKILL');
  await node.ended;
  await shop.stop();
  folder.remove();
});

/** Sends the starts at once, each of which waits for a while, and returns their statuses or error codes. */
async function startAll(count: number, branches: readonly object[]): Promise<ReadonlySet<unknown>> {
  const body = JSON.stringify({ pattern: 'saga', policy: 'patient', branches, wait: 'final', timeoutMs: 2_000 });
  const start = async () => {
    const response = await fetch(`${node.url}/v1/transactions`, { method: 'POST', headers: { 'content-type': 'application/json' }, body });
    const { code } = (await response.json()) as { readonly code?: string };
    return response.ok ? 'served' : code;
  };
  return new Set(await Promise.all(Array.from({ length: count }, start)));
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
    expect(['served', 'overloaded', 'outcome_unknown']).toEqual(expect.arrayContaining([...outcomes]));
    expect((await node.get('/health/live')).status).toBe(200);
  },
);
