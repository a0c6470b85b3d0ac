/** The policy, the deadline and the other options that a saga declares, from its handle to the engine. */
import { AssentClient } from 'assent/client';
import { Action, Saga, SagaStep } from 'assent/participant';
import { createParticipant, type InlineAttempt, type SagaContext } from 'assent/participant/standalone';
import { playSaga, TestCoordinator } from '../index.js';

const MINUTE = 60_000;
const done = () => undefined;
const warn = jest.fn();
const coordinator = new TestCoordinator({}, { handlerTimeoutMs: 60_000 });
const assent = new AssentClient({ coordinator });
const shop = createParticipant({ name: 'shop', coordinator, logger: { info: done, warn, error: warn } });

const nap = async ({ again }: { readonly again?: boolean }, saga: SagaContext): Promise<unknown> => {
  await saga.sleep(MINUTE);
  return again === true ? saga.continueWith({}) : 'awake';
};
const patient = shop.saga('patient', { policy: 'patient' }, nap);
const hasty = shop.saga('hasty', { policy: { name: 'patient', version: 1 }, deadlineMs: 1_000 }, nap);
const parent = shop.saga('parent', { policy: 'standard' }, (_: object, saga) => saga.child(hasty, {}));
const careful = shop.saga('careful', (_: object, saga) => saga.child(hasty, {}, { timeoutMs: 2 * MINUTE }));
const busy = shop.saga('busy', async (_: object, saga) => {
  const send = ({ attempt, retryAfter }: InlineAttempt) => (attempt < 3 ? retryAfter('90') : attempt);
  return saga.run('mail', send, { undo: 'none' });
});

@SagaStep('shop.ship', { pivot: true })
class Ship {
  @Action()
  action(_parcel: object): void {
    // A stub stands in for it.
  }
}

class Checkout {
  @Saga('shop.patient', { policy: 'patient', deadlineMs: 2 * MINUTE })
  async run({ minutes }: { readonly minutes: number }, saga: SagaContext) {
    await saga.sleep(minutes * MINUTE);
    await saga.step(Ship, {});
  }
}

beforeAll(() => shop.start());
afterEach(() => jest.restoreAllMocks());
afterAll(() => shop.stop());

describe('the declared policy and deadline', () => {
  it.each([
    ['build, as the outbox takes it', () => hasty.build({})],
    ['a handle of the client', () => assent.handle(hasty).build({})],
    ['a builder of the client', () => assent.saga('nap').code(hasty, {})],
    ['options that are undefined', () => hasty.build({}, Object({ policy: undefined, deadlineMs: undefined }) as object)],
  ])('apply with %s', (_how, build) => {
    expect(build().request()).toMatchObject({ policy: { name: 'patient', version: 1 }, deadlineMs: 1_000 });
  });

  it('apply to a class, and each gives way to the caller', () => {
    const order = { minutes: 1 };
    expect(assent.handle(Checkout).build(order, { deadlineMs: 5 }).request()).toMatchObject({ policy: 'patient', deadlineMs: 5 });
    expect(assent.saga('c', { policy: 'xa' }).code(Checkout, order).request()).toMatchObject({ policy: 'xa', deadlineMs: 2 * MINUTE });
  });

  it('leave the request of a saga without them as it was', () => {
    expect(Object.keys(careful.build({}).request())).toEqual(['gid', 'name', 'pattern', 'code', 'branches']);
  });

  it('reach the coordinator and the successors', async () => {
    const waiting = { timeoutMs: 5 * MINUTE };
    expect(await patient.run({ again: true }, waiting)).toMatchObject({ status: 'committed', result: 'awake' });
    expect((await patient.run({}, { policy: 'standard', ...waiting })).status).toBe('aborted');
    expect((await hasty.wait((await hasty.start({})).gid)).status).toBe('aborted');
  });

  it('apply in playSaga, unless the test passes others', async () => {
    const warned = jest.spyOn(process, 'emitWarning').mockImplementation();
    expect((await playSaga(patient, {}, {})).status).toBe('committed');
    expect(warned).not.toHaveBeenCalled();
    expect((await playSaga(hasty, {}, {})).rejection?.code).toBe('deadline');
    expect((await playSaga(hasty, {}, {}, { deadlineMs: 2 * MINUTE })).status).toBe('committed');
  });

  it('do not apply to a child, which is logged unless the parent has provided for it', async () => {
    warn.mockClear();
    expect((await careful.run({}, { timeoutMs: 5 * MINUTE })).status).toBe('committed');
    expect(warn).not.toHaveBeenCalled();
    await parent.run({});
    expect(JSON.stringify(warn.mock.calls)).toMatch(/policy of its parent.*Pass \\"timeoutMs/);
  });

  it.each([{ policy: '' }, { policy: { name: 'patient' } }, { policy: null }, { deadlineMs: 0 }, { deadlineMs: '30s' }])(
    'refuse %j',
    (options) => {
      const problem = new RegExp(`"bad"\\): ${Object.keys(options)[0]} is`);
      expect(() => createParticipant({ name: 'shop', coordinator }).saga('bad', options as object, nap)).toThrow(problem);
      expect(() => Saga('bad', options as object)({}, 'run', {})).toThrow(problem);
    },
  );
});

it('plays a bound method with the deadline and the strictness of its decorator', async () => {
  const checkout = new Checkout();
  const play = (minutes: number, options = {}) => playSaga(checkout.run.bind(checkout), { minutes }, { 'shop.ship': done }, options);
  jest.spyOn(process, 'emitWarning').mockImplementation();
  expect((await play(3)).rejection?.code).toBe('deadline');
  await expect(play(1)).rejects.toThrow('strict: the step "shop.ship" is declared as a pivot');
  expect((await play(1, { strict: false })).status).toBe('committed');
});

it('waits as long as an inline step has asked for, in both kits, and logs no error', async () => {
  warn.mockClear();
  const startMs = coordinator.now.getTime();
  expect((await busy.run({}, { timeoutMs: 5 * MINUTE })).result).toBe(3);
  expect([Math.floor((coordinator.now.getTime() - startMs) / MINUTE), warn.mock.calls]).toEqual([3, []]);
  expect((await playSaga(busy, {}, {})).result).toBe(3);
  expect((await playSaga(busy, {}, {}, { deadlineMs: 3 * MINUTE - 1 })).status).toBe('aborted');
});
