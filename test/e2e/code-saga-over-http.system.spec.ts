/** Sagas as code through whole coordinators. Their function is served over plain HTTP: it has no library and no state. */
import { randomUUID } from 'node:crypto';
import { freePort } from '../support/ports.js';
import { until } from '../support/until.js';
import { CoordinatorProcess } from './support/coordinator-process.js';
import { startCoordinator, type TestCoordinator, type TestFolder, testFolder } from './support/coordinators.js';
import { refusal, type ScriptedAnswer, ScriptedParticipant } from './support/scripted-participant.js';

interface Order {
  readonly lines: readonly object[];
  readonly payer: string;
  readonly other?: string;
  readonly napMs?: number;
}

type Steps = Readonly<Record<string, { readonly result?: object; readonly refused?: { readonly code: string; readonly message: string } }>>;

/** The whole function. */
function checkout({ lines, payer, other, napMs }: Order, steps: Steps): ScriptedAnswer {
  const pay = (account: string) => ({ contract: 'payment.charge', payload: { account } });
  if (!steps.hold) return { status: 202, body: { steps: { hold: { contract: 'inventory.deduct', payload: { lines } } } } };
  if (steps.hold.refused) return { status: 409, body: steps.hold.refused };
  if (napMs !== undefined && !steps.nap) return { status: 202, body: { steps: { nap: { sleepMs: napMs } } } };
  if (!steps.pay) return { status: 202, body: { steps: { pay: pay(payer) } } };
  if (!steps.pay.refused) return { status: 200, body: { paidBy: payer } };
  if (other === undefined) return { status: 409, body: steps.pay.refused };
  if (!steps.other) return { status: 202, body: { steps: { other: pay(other) } } };
  return steps.other.refused ? { status: 409, body: steps.other.refused } : { status: 200, body: { paidBy: other } };
}

const KEY = `whsec_${Buffer.alloc(32, 3).toString('base64')}`;
const names = ['order', 'inventory', 'payment'];
let folder: TestFolder;
let participant: ScriptedParticipant;

const asked = () =>
  participant.calls.filter(({ op }) => op === 'next').map(({ body }) => JSON.parse(body) as { payload: Order; steps: Steps });

beforeEach(async () => {
  folder = testFolder();
  participant = await ScriptedParticipant.start();
  participant.key = KEY;
  participant.on('order.checkout', 'next', ({ body }) => {
    const { payload, steps } = JSON.parse(body) as { payload: Order; steps: Steps };
    return checkout(payload, steps);
  });
  participant.on('payment.charge', 'action', ({ body }) =>
    body.includes('poor') ? refusal('NO_FUNDS', 'the account is empty') : { status: 200, body: { receipt: 7 } },
  );
});
afterEach(async () => {
  await participant.stop();
  folder.remove();
});

const settings = () => ({
  ASSENT_PARTICIPANTS: names.map((name) => `${name}=${participant.url}`).join(','),
  ASSENT_PARTICIPANT_KEYS: names.map((name) => `${name}=${KEY}`).join(','),
});
const begin = (order: Partial<Order>, more: object = {}) => {
  return {
    gid: randomUUID(),
    pattern: 'saga',
    code: { contract: 'order.checkout', payload: { lines: [{ sku: 'tea' }], payer: 'ada', ...order } },
    ...more,
  };
};

describe('A saga as code', () => {
  let assent: TestCoordinator;

  beforeEach(async () => {
    assent = await startCoordinator(folder, settings());
  });
  afterEach(() => assent.stop());

  const run = async (order: Partial<Order>, more: object = {}) =>
    (await assent.post('/v1/transactions', begin(order, { wait: 'final', timeoutMs: 20_000, ...more }))).body;

  it('commits when its function returns, and shows the result', async () => {
    expect(await run({})).toMatchObject({
      status: 'committed',
      code: { contract: 'order.checkout', call: { op: 'next', outcome: 'succeeded', result: { paidBy: 'ada' } } },
      branches: [{ id: 'hold' }, { id: 'pay', after: ['hold'], forward: { result: { receipt: 7 } } }],
    });
    expect(asked().map(({ steps }) => steps)).toEqual([{}, { hold: {} }, { hold: {}, pay: { result: { receipt: 7 } } }]);
  });

  it('tells in its timeline what the function named', async () => {
    const { gid } = await run({ payer: 'poor' });
    const { entries } = (await assent.get(`/v1/transactions/${String(gid)}/timeline`)).body as unknown as { entries: { words: string }[] };
    const words = entries.map((entry) => entry.words.replace(/ in \d+ ms/, ''));
    expect(words.slice(1)).toEqual([
      'order.checkout requested inventory.deduct',
      'inventory.deduct action succeeded',
      'order.checkout requested payment.charge',
      'payment.charge action attempt 1 rejected (NO_FUNDS: the account is empty)',
      'order.checkout rejected (NO_FUNDS: the account is empty)',
      'decided: abort (order.checkout rejected: NO_FUNDS: the account is empty)',
      'payment.charge compensate succeeded (nothing to undo)',
      'inventory.deduct compensate succeeded',
      'aborted',
    ]);
  });

  it('lets another account pay after a refusal', async () => {
    const { gid, status, code, branches } = await run({ payer: 'poor', other: 'bob' });
    expect([status, code]).toEqual([
      'committed',
      expect.objectContaining({ call: expect.objectContaining({ result: { paidBy: 'bob' } }) as object }),
    ]);
    expect(branches).toMatchObject([{ id: 'hold' }, { id: 'pay', forward: { outcome: 'rejected' } }, { id: 'other', after: ['hold'] }]);
    expect(participant.heard(String(gid))).not.toContain('inventory.deduct compensate');
  });

  it('puts the goods back when the function accepts no refusal', async () => {
    const { gid, status, decision } = await run({ payer: 'poor' });
    expect([status, decision]).toMatchObject(['aborted', { reason: { branch: '_initiator', code: 'NO_FUNDS' } }]);
    expect(participant.heard(String(gid)).at(-1)).toBe('inventory.deduct compensate');
  });

  it('sleeps', async () => {
    const { gid, status } = await run({ napMs: 1_500 });
    const { body } = await assent.get(`/v1/transactions/${String(gid)}`);
    expect([status, Date.parse(String(body.finishedAt)) - Date.parse(String(body.createdAt)) >= 1_500]).toEqual(['committed', true]);
  });

  it('gets the same answer to a repeated begin, also with an empty list of branches', async () => {
    const request = begin({}, { wait: 'final' });
    await assent.post('/v1/transactions', request);
    expect(await assent.post('/v1/transactions', { ...request, branches: [] })).toMatchObject({
      status: 200,
      body: { resumed: true, status: 'committed' },
    });
  });

  it.each([
    ['another pattern', { pattern: 'tcc' }, 'code_not_allowed'],
    ['its initiator as driver', { driver: 'initiator' }, 'code_not_allowed'],
    ['stepwise', { stepwise: true }, 'code_not_allowed'],
    ['branches', { branches: [{ contract: 'inventory.deduct' }] }, 'code_not_allowed'],
    ['an unknown participant', { code: { contract: 'nobody.checkout' } }, 'unknown_participant'],
    ['a function without a contract', { code: {} }, 'invalid_request'],
    ['neither code nor branches', { code: null }, 'invalid_request'],
  ])('is refused with %s', async (_what, more, code) => {
    expect((await assent.post('/v1/transactions', begin({}, more))).body).toMatchObject({ code });
  });

  it('counts as returned when an operator resolves its function, which needs no seal', async () => {
    const careful = { name: 'careful', reason: 'tests', deadlineMs: null, forwardAttempts: 1, onExhausted: 'park' };
    expect((await assent.post('/v1/policies', careful)).status).toBe(201);
    participant.on('order.checkout', 'next', () => ({ status: 500 }));
    const request = begin({}, { policy: 'careful' });
    await assent.post('/v1/transactions', request);
    const path = `/v1/transactions/${request.gid}`;
    await until('the function is parked', async () =>
      String((await assent.get(`${path}/timeline`)).body.headline).includes('order.checkout is PARKED'),
    );
    const resolution = { reason: 'nothing was ordered', branch: '_initiator', op: 'next', outcome: 'succeeded' };
    const resolved = await assent.post(`${path}/actions/resolve`, resolution);
    expect(resolved.body).toMatchObject({ outcome: 'done', transaction: { status: 'committed', code: { call: { outcome: 'by_hand' } } } });
    expect(participant.calls.map(({ op }) => op)).toEqual(['next']);
  });

  it('shows operators what is wrong with the steps, and cannot be driven by services', async () => {
    participant.on('order.checkout', 'next', () => ({ status: 202, body: { steps: { hold: { contract: 'warehouse.deduct' } } } }));
    const request = begin({});
    await assent.post('/v1/transactions', request);
    const path = `/v1/transactions/${request.gid}`;
    await until('the answer is logged', async () =>
      JSON.stringify((await assent.get(`${path}?include=attempts`)).body.attempts).includes('bad_steps'),
    );
    const [first] = (await assent.get(`${path}?include=attempts`)).body.attempts as unknown as readonly object[];
    expect(first).toMatchObject({ op: 'next', attempt: 1, message: expect.stringContaining('Participant "warehouse"') as string });
    expect((await assent.post(`${path}/submit`, { branches: [] })).body).toMatchObject({ code: 'coordinator_driven' });
    const input = await assent.post(`${path}/payloads`, { branch: '_initiator', reason: 'a question' });
    expect(input.body.payload).toMatchObject({ payer: 'ada' });
    expect((await assent.post(`${path}/abort`, { wait: 'final' })).body.status).toBe('aborted');
  });
});

it('A saga as code continues after its coordinator was killed, with the steps that were named before', async () => {
  const port = await freePort();
  const first = CoordinatorProcess.spawn(folder, port, settings());
  await first.ready();
  // The function has named the payment, and learns of its outcome from the next coordinator.
  participant.on('payment.charge', 'action', () => {
    first.signal('SIGKILL');
    return { status: 'none' };
  });
  const request = begin({});
  await first.post('/v1/transactions', request);
  await first.ended;
  participant.on('payment.charge', 'action', () => ({ status: 204 }));
  const second = CoordinatorProcess.spawn(folder, port, settings());
  await second.ready();
  await until('the saga is committed', async () => (await second.get(`/v1/transactions/${request.gid}`)).body.status === 'committed');
  second.signal('SIGKILL');
  await second.ended;
  expect(asked().map(({ steps }) => Object.keys(steps))).toEqual([[], ['hold'], ['hold', 'pay']]);
});
