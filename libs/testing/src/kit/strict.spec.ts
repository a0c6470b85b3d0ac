/** How the test kits treat a saga function that earns a warning, with and without `strict: false`. */
import { createParticipant, type SagaContext, type SagaOptions } from 'assent/participant/standalone';
import { playSaga, TestCoordinator } from '../index.js';

const HOUR = 3_600_000;
const DOUBT = /strict: the step "shop.ship" is declared as a pivot.*pivot: true/;
const done = () => undefined;
const stubs = { 'shop.ship': done, 'shop.take': done };
const coordinator = new TestCoordinator(stubs, { handlerTimeoutMs: 60_000 });
const warn = jest.fn();
/** Only a stub serves this step, so the participants below need no database. */
const ship = createParticipant({ name: 'shop', coordinator }).step('ship', { action: done, pivot: true });
let stop: (() => Promise<void>) | undefined;

const careless = async (saga: SagaContext) => [await saga.step('shop.take', {}), await saga.step(ship, {})];
const correct = async (saga: SagaContext) => [await saga.step('shop.take', {}), await saga.step(ship, {}, { pivot: true })];

async function deploy(code: (saga: SagaContext) => Promise<unknown>, ofSaga: SagaOptions = {}) {
  await stop?.();
  const flows = createParticipant({ name: 'flows', coordinator, logger: { info: done, warn, error: warn } });
  const order = flows.saga('order', ofSaga, (_: object, saga) => code(saga));
  const parent = flows.saga('parent', (_: object, saga) => saga.child(order, {}, { compensate: 'none' }));
  stop = () => flows.stop();
  await flows.start();
  return { order, parent };
}

const logged = () => JSON.stringify(warn.mock.calls);

afterEach(async () => {
  await coordinator.reset();
  jest.restoreAllMocks();
  warn.mockClear();
});
afterAll(() => stop?.());

it('fails playSaga and TestCoordinator at once', async () => {
  const { order } = await deploy(careless);
  await expect(playSaga(order, {}, stubs)).rejects.toThrow(DOUBT);
  const startedAt = coordinator.now;
  await expect(order.run({})).rejects.toThrow(DOUBT);
  expect([coordinator.now, coordinator.callNames.includes('shop.ship action')]).toEqual([startedAt, false]);
});

it('fails a scenario with the text of the warning, and no advice about determinism', async () => {
  const { order } = await deploy(careless);
  const message = await coordinator.underEveryFault({ run: () => order.start({}), check: done }).catch(String);
  expect(message).toMatch(DOUBT);
  expect(message).not.toContain('saga.value');
});

it('only logs the warning if the saga opts out, even in a strict scenario', async () => {
  const { order } = await deploy(careless, { strict: false });
  jest.spyOn(process, 'emitWarning').mockImplementation();
  expect((await coordinator.underEveryFault({ run: () => order.start({}), check: done })).warnings).toEqual([]);
  expect(logged()).toContain('is declared as a pivot');
  expect((await playSaga(order, {}, stubs)).status).toBe('committed');
});

it('passes the option strict of playSaga on to the children', async () => {
  const children = { 'flows.order': (_: object, saga: SagaContext) => careless(saga) };
  const code = (_: object, saga: SagaContext) => saga.child('flows.order', {});
  jest.spyOn(process, 'emitWarning').mockImplementation();
  await expect(playSaga(code, {}, stubs, { children })).rejects.toThrow(DOUBT);
  expect((await playSaga(code, {}, stubs, { strict: false, children })).status).toBe('committed');
});

it.each(['order', 'parent'] as const)('parks the %s without a refund, and commits it after a deployment and retry', async (name) => {
  const { gid } = await (await deploy(careless))[name].start({}, { deadlineMs: 3 * HOUR });
  await expect(coordinator.advance(HOUR)).rejects.toThrow(DOUBT);
  await expect(coordinator.settle(HOUR)).rejects.toThrow(/is parked.*strict_refusal/);
  const repaired = await deploy(correct);
  await coordinator.retry(gid);
  await coordinator.settle();
  expect((await repaired[name].get(gid))?.status).toBe('committed');
  expect(coordinator.callNames.filter((call) => call.startsWith('shop.'))).toEqual(['shop.take action', 'shop.ship action']);
});

it('retries everything without a gid, and refuses an unknown one', async () => {
  const { order } = await deploy(careless);
  await order.start({});
  await expect(coordinator.settle()).rejects.toThrow(DOUBT);
  await coordinator.advance(HOUR);
  await deploy(careless, { strict: false });
  await coordinator.retry();
  await coordinator.settle();
  await expect(coordinator.retry('typo')).rejects.toThrow('There is no transaction typo');
});

describe('a step that is declared as a pivot needs no option', () => {
  it('after the pivot', async () => {
    const { order } = await deploy(async (saga) => [await correct(saga), await saga.step(ship, {})]);
    expect((await order.run({})).status).toBe('committed');
  });

  it('in a saga that has already run it', async () => {
    const code = async (saga: SagaContext) => [await careless(saga), await saga.sleep(1_000)];
    const { gid } = await (await deploy(code, { strict: false })).order.run({}, { wait: 'suspended' });
    expect((await (await deploy(code)).order.wait(gid)).status).toBe('committed');
  });
});

describe('a step that exceeds its own limit and aborts the saga', () => {
  const failing = (error: Error, limit: object) => (saga: SagaContext) =>
    saga.run('card', () => Promise.reject(error), { undo: 'none', ...limit });
  async function underEveryFault(code: (saga: SagaContext) => Promise<unknown>, strict = false) {
    const { order } = await deploy(code);
    jest.spyOn(process, 'emitWarning').mockImplementation();
    return coordinator.underEveryFault({ run: () => order.start({}), check: done, strict, without: ['duplicate', 'late', 'crash'] });
  }

  it('is a warning that names expectedErrors', async () => {
    const { warnings } = await underEveryFault(failing(new Error('down'), { attempts: 2 }));
    expect(warnings).toContainEqual(expect.stringMatching(/"card" fails with Error: down.*expectedErrors/s));
  });

  it.each<[string, Error, object, boolean]>([
    ['a type error', new TypeError('down'), { attempts: 2 }, false],
    ['a step without a limit', new Error('down'), {}, false],
    ['a strict scenario', new Error('down'), { attempts: 2 }, true],
  ])('still fails for %s', async (_what, error, limit, strict) => {
    await expect(underEveryFault(failing(error, limit), strict)).rejects.toThrow(/fails without any fault.*down/s);
  });
});
