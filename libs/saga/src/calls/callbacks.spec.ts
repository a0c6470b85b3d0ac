/** Which callbacks of an inline step each call runs, and when its response carries the function's next one. */
import { BusinessRejection, currentContext, newHandle } from '@assent/context';
import { MAX_CONTINUATION_BYTES } from '@assent/protocol';
import { saga as codeSaga, FAILURE } from '../../../protocol/test/driven.js';
import { type Code, Exchange, mistake, started, step } from '../../test/exchange.js';
import { findInlineStep, type InlineOptions, readHistory, type SagaContext, withContinuation } from '../index.js';

const nothing = () => undefined;
const call = { gid: 'g', begunAtMs: 0, remainingMs: 20_000 };
const RECORDED = { payload: {}, input: { kind: 'unchanged' }, rules: 2 };

const paying =
  (action: () => unknown, options: InlineOptions<unknown>): Code =>
  (saga) =>
    saga.run<unknown>('card', action, options);

describe('the compensation of an inline step', () => {
  /** The saga aborts after a call of the action whose outcome is unknown. */
  async function inDoubt(action: () => unknown, options: InlineOptions<unknown>): Promise<Exchange> {
    const exchange = await started(paying(action, options));
    exchange.coordinator.call('card', FAILURE).abort();
    return exchange;
  }

  it('gets the recorded result, and neither repeats the action nor calls "undoUnknown"', async () => {
    const [action, undo, undoUnknown] = [jest.fn(() => 'ch_1'), jest.fn(), jest.fn()];
    const exchange = await started(paying(action, { undo, undoUnknown }));
    await exchange.inline('card');
    exchange.coordinator.abort();
    expect(await exchange.inline('card')).toEqual({ kind: 'succeeded', result: null });
    expect([action.mock.calls.length, undo.mock.calls, undoUnknown.mock.calls]).toEqual([1, [['ch_1', expect.anything()]], []]);
  });

  it.each<[unknown, unknown]>([
    [{ at: new Date(0) }, { at: '1970-01-01T00:00:00.000Z' }],
    [{ amount: 1n }, { amount: 1n }],
  ])('repeats an action whose outcome is unknown, and gets its result as JSON if it has that form (%#)', async (result, received) => {
    const undo = jest.fn();
    await (await inDoubt(() => result, { undo })).inline('card');
    expect(undo.mock.calls).toEqual([[received, expect.anything()]]);
  });

  it('has nothing to undo if the repeated action is rejected, and fails if that fails', async () => {
    const undo = jest.fn();
    const declined = await inDoubt(() => Promise.reject(new BusinessRejection('DECLINED', 'no')), { undo });
    expect((await declined.inline('card')).kind).toBe('succeeded');
    const broken = await inDoubt(() => Promise.reject(new Error('reset')), { undo });
    await expect(broken.inline('card')).rejects.toThrow('reset');
    expect(undo).not.toHaveBeenCalled();
  });

  it('fails if a deployment has removed the callback or the step', async () => {
    const exchange = await inDoubt(nothing, { undo: nothing });
    exchange.code = paying(nothing, { undo: 'none' });
    await expect(exchange.inline('card')).rejects.toThrow('no longer has an "undo"');
    exchange.code = () => Promise.reject(new BusinessRejection('CLOSED', 'no'));
    Object.assign(exchange.call, { remainingMs: 0 });
    await expect(exchange.inline('card')).rejects.toThrow('"card"');
  });
});

describe('the action of an inline step', () => {
  it('runs for its own id alone, in the context of its transaction', async () => {
    const other = jest.fn();
    const code: Code = (saga) =>
      Promise.all([saga.run('other', other, { undo: 'none' }), paying(() => currentContext()?.gid, { undo: 'none' })(saga, {} as never)]);
    expect([await (await started(code)).inline('card'), other.mock.calls]).toEqual([{ kind: 'succeeded', result: '"g"' }, []]);
  });

  it('runs although the payload of an earlier step has changed', async () => {
    const after =
      (n: number): Code =>
      (saga) =>
        saga.step('shop.step', { n }).then(() => saga.run('card', () => n, { undo: 'none' }));
    const exchange = await started(after(1));
    await exchange.succeed('shop.step').next();
    expect(await Object.assign(exchange, { code: after(2) }).inline('card')).toEqual({ kind: 'succeeded', result: '2' });
  });

  it('fails with a result that is not JSON on a coordinator that would take a rejection for "no effect"', async () => {
    const exchange = await started(
      paying(() => 1n, { undo: nothing }),
      {},
      codeSaga({ maxEntries: undefined }),
    );
    await expect(exchange.inline('card')).rejects.toThrow('JSON');
  });

  it('is not reported as rejected if the history is incomplete, or the schema rejects the payload', async () => {
    const find = (history: object, more = {}) =>
      findInlineStep(nothing, readHistory(JSON.stringify(history)), { ...call, ...more }, 'card');
    await expect(find({ ...RECORDED, journal: ['a'], steps: { a: { resultLeftOut: true } } })).rejects.toThrow('cannot be replayed');
    const schema = { '~standard': { validate: () => ({ issues: [{ message: 'no' }] }) } };
    await expect(find({ journal: [] }, { schema })).rejects.toThrow('does not come to the step "card"');
  });
});

describe('a success', () => {
  async function continued(result: string, id = 'card'): Promise<string> {
    const code = (_: unknown, saga: SagaContext) => saga.run('card', nothing, { undo: 'none' }).then(() => step(saga, 'a'));
    const { steps } = await new Exchange((saga) => code({}, saga)).next();
    const history = JSON.stringify({ history: { ...RECORDED, journal: ['card'], steps: { card: { check: steps.card!.check } } } });
    return (await withContinuation({ kind: 'succeeded', result }, code, call, { step: id, history })).kind;
  }

  it('carries the next response if a replay would read the same result', async () => {
    expect(await continued('{"n":1}')).toBe('continued');
  });

  it.each([
    ['a long integer', '12345678901234567890'],
    ['a member that could change prototypes', '{"__proto__":1}'],
    ['no room beside it', JSON.stringify('x'.repeat(MAX_CONTINUATION_BYTES - 10))],
  ])('goes alone if its result has %s', async (_what, result) => {
    expect(await continued(result)).toBe('succeeded');
  });

  it('goes alone if the history lacks its step', async () => {
    expect(await continued('1', 'other')).toBe('succeeded');
  });
});

describe('a handle', () => {
  const contractOf = async (name: string, more: object) => {
    const { steps } = await new Exchange((saga) => saga.step(newHandle('step', name), {} as never, { id: 'a' }), more).next();
    return steps.a!.contract;
  };

  it("keeps the former name of a renamed participant in that participant's own steps only", async () => {
    const renamed = { contract: { declared: 'store.checkout', called: 'shop.checkout' } };
    const names = [contractOf('store.take', renamed), contractOf('storefront.show', renamed), contractOf('store.take', {})];
    expect(await Promise.all(names)).toEqual(['shop.take', 'storefront.show', 'store.take']);
  });

  it('of the wrong kind rejects the saga', async () => {
    const code: Code = (saga) => saga.child(newHandle('step', 'shop.take') as never, {});
    expect((await new Exchange(code).next()).end).toEqual(mistake('saga function'));
  });
});
