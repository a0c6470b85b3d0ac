/** `saga.try`, between a saga function and the state machine. */
import { asHandle, BusinessRejection, type Contract, newHandle, type StepHandle, type TccHandle } from '@assent/context';
import { historyOf } from '@assent/protocol';
import { saga as driven, standard } from '../../../protocol/test/driven.js';
import { type Code, Exchange, mistake, pivot, started, step } from '../../test/exchange.js';
import { readHistory, replay, type SagaContext, type StepRefusedError, storedId } from '../index.js';

const holdHandle: TccHandle<{ sku: string }, { price: number }> = newHandle('branch', 'shop.hold');
const stepHandle: StepHandle = newHandle('step', 'shop.step');
const xaClass = asHandle(class Debit {}, () => [{ kind: 'branch', name: 'shop.debit', isXa: true }]);
const hold = (saga: SagaContext, options: object = {}) => saga.try('shop.hold', {}, { id: 'hold', ...options });

it('requests a try with its limits, and returns its result', async () => {
  const limits = { attempts: 2, timeoutMs: 500, callTimeoutMs: 100 };
  const exchange = new Exchange(async (saga) => (await saga.try(holdHandle, { sku: 'tea' }, limits)).price);
  const { steps } = await exchange.next();
  expect(steps).toMatchObject({ 'shop.hold': { contract: 'shop.hold', tcc: true, payload: { sku: 'tea' }, ...limits } });
  exchange.coordinator.call('shop.hold', { kind: 'succeeded', result: '{"price":3}' });
  const { end } = await exchange.next();
  expect(end).toEqual({ result: 3 });
  expect(exchange.coordinator.due).toEqual(['shop.hold confirm']);
});

it('leaves wrong payloads to the compiler', async () => {
  const code = (saga: SagaContext<{ 'shop.hold': Contract<{ sku: string }> }>) =>
    Promise.all([
      // @ts-expect-error The handle has no such member.
      saga.try(holdHandle, { item: 'tea' }),
      // @ts-expect-error The contract has no such member.
      saga.try('shop.hold', { item: 'tea' }),
    ]);
  expect(await new Exchange((saga) => code(saga as never)).requests()).toEqual(['shop.hold', 'shop.hold-2']);
});

it('accepts any string as an id, and names it in a rejection', async () => {
  const id = 'ada+tea@example.com';
  const exchange = await started((saga) => hold(saga, { id }).catch((error: StepRefusedError) => [error.name, error.step]));
  const { end } = await exchange.reject(storedId(id)).next();
  expect(end).toEqual({ result: ['StepRefusedError', id] });
});

it('resolves a handle under the name with which the saga has started', async () => {
  const contract = { declared: 'shop.checkout', called: 'store.checkout' };
  expect(await new Exchange((saga) => saga.try(holdHandle, { sku: 'tea' }), { contract }).requests()).toEqual(['store.hold']);
});

it('runs a try before the pivot beside it', async () => {
  const exchange = await started((saga) => Promise.all([pivot(saga, 'pay'), hold(saga)]));
  expect(exchange.coordinator.due).toEqual(['hold try']);
  expect(await exchange.succeed('hold').requests()).toEqual(['pay']);
});

it('refuses a try after the pivot', async () => {
  const exchange = await started((saga) => pivot(saga, 'pay').then(() => hold(saga)));
  const { end } = await exchange.succeed('pay').next();
  expect(end).toMatchObject(mistake('Call saga.try before the pivot'));
});

it.each([
  ['after', pivot, expect.stringMatching(/^No funds .*the pivot "pay" has committed the saga.*Throw inside that step/)],
  ['without', step, 'No funds'],
])('names the pivot in a rejection only if that comes too late: %s one', async (_when, pay, message) => {
  const exchange = await started((saga) => pay(saga, 'pay').then(() => Promise.reject(new BusinessRejection('DECLINED', 'No funds'))));
  const { end } = await exchange.succeed('pay').next();
  expect(end).toMatchObject({ rejected: { code: 'DECLINED', message } });
});

describe.each<[string, Code]>([
  ['neither "pivot"', (saga) => hold(saga, { id: 'wrong', pivot: true })],
  ['nor "compensate"', (saga) => hold(saga, { id: 'wrong', compensate: 'none' })],
  // @ts-expect-error A step is no branch.
  ['Call it with saga.step', (saga) => saga.try(stepHandle, {})],
  // @ts-expect-error A branch is no step.
  ['Call it with saga.try', (saga) => saga.step(holdHandle, {})],
  ['is an XA branch', (saga) => saga.try(xaClass, {})],
])('the mistake that says %s', (words, wrong) => {
  const code: Code = (saga, input) => hold(saga).then(() => wrong(saga, input));

  it('aborts the saga', async () => {
    const exchange = await started(code);
    const { end } = await exchange.succeed('hold').next();
    expect(end).toMatchObject(mistake(words));
    expect(exchange.coordinator.due).toEqual(['hold cancel']);
  });

  it("waits for a deployment with mistakes: 'park'", async () => {
    const exchange = await started(code, { mistakes: 'park' });
    await expect(exchange.succeed('hold').next()).rejects.toThrow(new RegExp(`strict: handler_invalid: .*${words}`));
  });
});

it('notices a deployment that turns a step into a try', async () => {
  const exchange = await started((saga) => saga.step('shop.hold', {}, { id: 'hold' }));
  exchange.code = (saga) => hold(saga);
  await expect(exchange.succeed('hold').next()).rejects.toMatchObject({ name: 'SagaChangedError' });
});

it.each([
  ['compensate', 'hold cancel'],
  ['keep', 'hold confirm'],
] as const)('ends the try of a loser under losers: %s with %s', async (losers, due) => {
  const slow = (scope: SagaContext) => hold(scope).then(() => scope.sleep(1_000));
  const exchange = await started((saga) => saga.race({ slow, stop: (scope) => scope.signal('stop') }, { losers }));
  await exchange.succeed('hold').next();
  await exchange.signal('stop').next();
  expect(exchange.coordinator.due).toEqual([due]);
});

it('cancels a try with saga.undo', async () => {
  const exchange = await started(async (saga) => {
    const held = hold(saga);
    await held;
    await saga.undo(held);
  });
  await exchange.succeed('hold').next();
  expect(exchange.coordinator.due).toEqual(['hold cancel']);
});

describe('without the offer', () => {
  const call = ({ declared, call: given, coordinator: { tx } }: Exchange) =>
    replay(declared, readHistory(historyOf(tx).replace(',"canTry":true', ''), given), given);

  it('a new try fails the call', async () => {
    await expect(call(new Exchange((saga) => hold(saga)))).rejects.toThrow(/^saga.try needs a saga with a journal/);
  });

  it('the function does not get past a recorded try', async () => {
    const exchange = await started((saga) => hold(saga).catch(() => 'caught'));
    await expect(call(exchange.succeed('hold'))).rejects.toThrow('outdated code:');
  });

  it('an inline step after a try runs', async () => {
    const exchange = await started((saga) => hold(saga).then(() => saga.run('mail', () => 1, { undo: 'none' })));
    await exchange.succeed('hold').next();
    expect(await exchange.inline('mail')).toEqual({ kind: 'succeeded', result: '1' });
  });
});

describe('the warning about a reservation that nothing would release', () => {
  const WARNING = expect.stringContaining('"hold" stays reserved forever if the signal "paid" never arrives');
  const endless: Code = (saga) => hold(saga).then(() => saga.signal('paid'));

  it.each<[string, Code]>([
    ['after', endless],
    ['beside', (saga) => Promise.all([hold(saga), saga.signal('paid')])],
  ])('is only logged for a wait %s the try', async (_, code) => {
    const exchange = new Exchange(code);
    await exchange.finish();
    expect(exchange.warnings).toEqual([WARNING]);
  });

  it.each<[string, Code]>([
    ['has a timeout', (saga) => saga.signal('paid', { timeoutMs: 1_000 })],
    ['races a sleep', (saga) => Promise.race([saga.signal('paid'), saga.sleep(1_000)])],
    ['races a step', (saga) => saga.race({ paid: (scope) => scope.signal('paid'), done: (scope) => step(scope, 'a') })],
    ['follows the pivot', (saga) => pivot(saga, 'pay').then(() => saga.signal('paid'))],
  ])('is not given if the wait %s', async (_, wait) => {
    const exchange = new Exchange((saga, input) => hold(saga).then(() => wait(saga, input)));
    await exchange.finish();
    expect(exchange.warnings).toEqual([]);
  });

  it('is not given if the saga has a deadline', async () => {
    const exchange = new Exchange(endless, {}, driven({ canAbandon: true }, standard));
    await exchange.finish();
    expect(exchange.warnings).toEqual([]);
  });
});
