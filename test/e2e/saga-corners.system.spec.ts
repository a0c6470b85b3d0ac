/** Values before a saga's first step, inline steps whose attempts overlap, and signals by a key that two sagas share. */
import { randomUUID } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AssentClient } from 'assent/client';
import { BusinessRejection, createParticipant, type Participant, type SagaContext } from 'assent/participant/standalone';
import { TestCoordinator } from 'assent/testing';
import { keptLog } from '../../libs/participant/test/support/plain-pools.js';
import { freePort } from '../support/ports.js';
import { until } from '../support/until.js';
import { type TestCoordinator as StartedCoordinator, startCoordinator, type TestFolder, testFolder } from './support/coordinators.js';

const log = keptLog();
let folder: TestFolder;
let assent: StartedCoordinator;
let shop: Participant;
let server: Server;
let invoices = 0;

const note = (saga: SagaContext) => saga.run('note', () => null, { undo: 'none' });
const refund = async (_: object, saga: SagaContext) => saga.signal('approved');

async function order({ key }: { readonly key?: string }, saga: SagaContext) {
  const count = async () => ((await assent.get(`/v1/transactions?key=${key}`)).body.items as unknown as unknown[]).length;
  if (key !== undefined && (await saga.value('sagas', count)) > 1) throw new BusinessRejection('DUPLICATE', 'It was ordered before');
  await note(saga);
}

async function invoice(_: object, saga: SagaContext) {
  const number = await saga.value('number', () => (invoices += 1));
  await note(saga);
  return number;
}

/** Each attempt replaces the code. The first returns once the second has started, which returns when the test says so. */
const provider = new EventEmitter();
let codes = 0;
async function replaceCode(): Promise<number> {
  codes += 1;
  const code = codes;
  provider.emit('started');
  await once(provider, code === 1 ? 'started' : 'released');
  return code;
}

beforeAll(async () => {
  folder = testFolder();
  const port = await freePort();
  const variables = { ASSENT_PARTICIPANTS: `shop=http://127.0.0.1:${port}`, ASSENT_LOG_LEVEL: 'warn' };
  assent = await startCoordinator(folder, variables, 'ready', { write: log.warn });
  shop = createParticipant({ name: 'shop', keys: assent.key('shop'), coordinator: { urls: [assent.url] }, logger: log });
  shop.saga('refund', refund);
  shop.saga('order', order);
  shop.saga('invoice', invoice);
  shop.saga('code', (_: object, saga) => saga.run('code', replaceCode, { undo: 'none', callTimeoutMs: 1_000 }));
  await shop.start();
  server = createServer(shop.listener).listen(port, '127.0.0.1');
  await once(server, 'listening');
});

afterAll(async () => {
  await shop.stop();
  await assent.stop();
  server.close();
  folder.remove();
});

const warningsWith = (words: string) => log.lines.filter((line) => line.includes(words));
const run = (name: string, options: { readonly gid?: string; readonly key?: string } = {}) =>
  shop.client
    .saga(name, { policy: 'patient', ...options })
    .code(`shop.${name}`, { key: options.key })
    .run({ wait: 'final', timeoutMs: 50_000 });

describe('a value before the first step', () => {
  it('finds its own saga in the list for its key, even if the function rarely reads it', async () => {
    await assent.post('/v1/transactions', { pattern: 'saga', key: 'twice', code: { contract: 'shop.order' }, wait: 'final' });
    const results = [await run('order', { key: 'twice' }), await run('order', { key: 'new' }), await run('order', { key: 'new' })];
    expect(results.map(({ status }) => status)).toEqual(['aborted', 'committed', 'aborted']);
  });

  it('skips no invoice number if a start is repeated', async () => {
    const numbers: unknown[] = [];
    for (const gid of ['a', 'a', 'b', 'b', 'c']) numbers.push((await run('invoice', { gid })).result);
    expect(numbers).toEqual([1, 1, 2, 2, 3]);
  });
});

it('warns of an inline step whose retry has replaced the code that the saga keeps', async () => {
  const { result } = await run('code');
  provider.emit('released');
  await until('the service warns', () => warningsWith('different results').length > 0);
  expect(result).toBe(1);
  expect(warningsWith('different results')[0]).toMatch(/"code".*"callTimeoutMs".*"signal".*gid=/);
});

describe.each(['a coordinator', 'the test kit'])('a signal by key for two refunds with one lock, in %s,', (kind) => {
  let kit: Participant;
  let client: AssentClient;
  beforeAll(() => {
    jest.spyOn(process, 'emitWarning').mockImplementation((warning) => log.warn(String(warning)));
    kit = createParticipant({ name: 'shop', coordinator: new TestCoordinator() });
    kit.saga('refund', refund);
    client = (kind === 'a coordinator' ? shop : kit).client;
  });
  afterAll(async () => {
    jest.restoreAllMocks();
    await kit.stop();
  });

  it.each([
    ['with a warning if the other has another payload', { cents: 900, to: 'ada' }, 'wait', [expect.stringContaining('Signal by gid')]],
    ['quietly if the other is a duplicate', { to: 'ada', cents: 100 }, 'wait', []],
    ['quietly if the lock has rejected the other', { cents: 900, to: 'ada' }, 'reject', []],
  ] as const)('reaches the running one, %s', async (_case, payload, ifHeld, warnings) => {
    const key = randomUUID();
    const start = (refunded: object) =>
      client.saga('refund', { key, lock: { name: key, ifHeld }, policy: 'patient' }).code('shop.refund', refunded);
    const first = await start({ cents: 100, to: 'ada' }).run({ wait: 'suspended' });
    const second = await start(payload).run({ wait: 'final', timeoutMs: ifHeld === 'wait' ? 1 : 50_000 });
    const receipt = await client.signal({ saga: 'shop.refund', key }, 'approved', {}, { wait: 'final' });
    expect(receipt).toMatchObject({ gid: first.gid, status: 'committed' });
    expect(warningsWith(second.gid)).toEqual(warnings);
  });
});
