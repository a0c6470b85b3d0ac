/** A saga that continues, as its creator, another service and an operator reach it through the client, the REST API and the command line. */
import { AssentClient } from '@assent/client';
import { makeApiKey } from '../../apps/coordinator/src/rest/access/index.js';
import { runCommand } from '../support/coordinator/run-command.js';
import { until } from '../support/until.js';
import { startCoordinator, type TestCoordinator, testFolder } from './support/coordinators.js';
import { ScriptedParticipant } from './support/scripted-participant.js';

interface History {
  readonly payload: { readonly total: number };
  readonly steps: { readonly wait?: { readonly result: { readonly amount: number } } };
  readonly version?: number;
}

const keys = { shop: makeApiKey(), bank: makeApiKey(), ada: makeApiKey(), eve: makeApiKey() };
const suspended = { wait: 'suspended', timeoutMs: 60_000 } as const;
const folder = testFolder();
let coordinator: TestCoordinator;
let billing: ScriptedParticipant;
let clients: Readonly<Record<'shop' | 'bank' | 'eve', AssentClient>>;
let deployed = 2;

/** Adds up the signals `add`, one in each saga of the chain, until the total is 100. */
function tab({ payload, steps, version = 0 }: History) {
  if (version > deployed) return { status: 500, body: { code: 'saga_changed', message: `outdated code: version ${deployed}` } };
  const total = payload.total + (steps.wait?.result.amount ?? 0);
  const end = total < 100 ? { continueWith: { total } } : { result: { total } };
  const next = steps.wait === undefined ? { steps: { wait: { signal: 'add' } } } : { steps: {}, end };
  return { status: 202, body: { ...next, wait: 'any', rules: 2, version: deployed, progress: { total } } };
}

beforeAll(async () => {
  billing = await ScriptedParticipant.start();
  coordinator = await startCoordinator(folder, {
    ASSENT_AUTH: 'on',
    ASSENT_API_KEYS: `shop:service=${keys.shop},bank:service=${keys.bank},ada:admin=${keys.ada},eve:viewer=${keys.eve}`,
    ASSENT_PARTICIPANTS: `billing=${billing.url}`,
  });
  billing.key = coordinator.key('billing');
  billing.on('billing.tab', 'next', ({ body }) => {
    const call = JSON.parse(body) as History & { readonly history?: History };
    return tab(call.history ?? call);
  });
  const client = (key: string) => new AssentClient({ baseUrl: coordinator.url, key });
  clients = { shop: client(keys.shop), bank: client(keys.bank), eve: client(keys.eve) };
});

afterAll(async () => {
  await Promise.all(Object.values(clients).map((client) => client.close()));
  await coordinator.stop();
  await billing.stop();
  folder.remove();
});

const targetOf = (gid: string) => ({ saga: 'billing.tab', key: `José & ${gid}` });
const open = (gid: string) =>
  clients.shop
    .saga('tab', { gid, key: targetOf(gid).key })
    .code('billing.tab', { total: 0 }, { signalsFrom: { add: ['shop', 'bank'] } })
    .run(suspended);
const add = (gid: string, id: string, amount: number) => clients.shop.signal(targetOf(gid), 'add', { amount }, { id, ...suspended });

async function cli(...args: readonly string[]): Promise<string> {
  const { lines, complaint } = await runCommand({ ASSENT_URL: coordinator.url, ASSENT_KEY: keys.ada }, ...args);
  return [...lines, complaint].join('\n');
}

it('applies each of many concurrent signals once, and answers for the whole chain under its first gid', async () => {
  expect(await open('busy')).toMatchObject({ status: 'active', progress: { total: 0 } });
  const receipts = await Promise.all(Array.from({ length: 9 }, (_, at) => add('busy', `s${at}`, 10)));
  expect(receipts.filter(({ read }) => read)).toHaveLength(9);
  expect(await add('busy', 's4', 10)).toMatchObject({ duplicate: true, read: true, progress: { total: 90 } });
  expect(await open('busy')).toMatchObject({ chain: { first: 'busy', number: 10 }, progress: { total: 90 } });
  expect(await clients.shop.wait('busy', 'final', 0)).toMatchObject({ status: 'active', timedOut: true });
  await add('busy', 'last', 10);
  expect(await clients.shop.wait('busy', 'final', 60_000)).toMatchObject({ status: 'committed', result: { total: 100 } });
});

it('shows the state by key to the creator, masked to a viewer, and not to a service that may only send signals', async () => {
  await open('private');
  const target = { ...targetOf('private'), createdBy: 'shop' };
  const receipt = await clients.bank.signal(target, 'add', { amount: 5 }, suspended);
  expect(receipt).toMatchObject({ status: 'active', read: true });
  expect(receipt.progress).toBeUndefined();
  const seen = await Promise.all([clients.shop, clients.eve, clients.bank].map((client) => client.get(target)));
  expect(seen).toMatchObject([{ gid: receipt.gid, progress: { total: 5 } }, { progress: { total: '***' } }, null]);
  expect(await clients.shop.get(targetOf('nobody'))).toBeNull();
});

it('forwards the actions of an operator, who lowers the version after a rollback', async () => {
  await open('old');
  const { gid } = await add('old', 'first', 1);
  expect(await cli('show', 'old')).toContain(`CONTINUED as ${gid}`);
  deployed = 1;
  await cli('signal', 'old', 'add', '{"amount":2}', '--reason', 'by phone');
  await until('the cause is shown', async () => (await cli('show', gid)).includes('outdated code'), { withinMs: 60_000 });
  expect(await cli('lower-version', 'old', '--to', '1', '--reason', 'rolled back')).toContain('Done: lower-version');
  expect(await clients.shop.wait('old', 'suspended', 60_000)).toMatchObject({ progress: { total: 3 } });
  await cli('abort', 'old', '--reason', 'enough');
  expect((await clients.shop.wait('old', 'final', 60_000)).status).toBe('aborted');
});
