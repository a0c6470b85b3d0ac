/** What `saga.value` records of an error and what replays make of it, and the markers of `saga.patched`. */
import { BusinessRejection } from '@assent/context';
import { saga as codeSaga, sagaWithoutJournal } from '../../../protocol/test/driven.js';
import { type Code, Exchange, type ExchangeOptions, mistake, RULES_1, started, step } from '../../test/exchange.js';
import { checkHistory, readHistory, type ValueOptions } from '../index.js';

class LookupError extends Error {}
class NotFound extends LookupError {}

const notFound = (fields: object = {}) => Object.assign(new NotFound('no such customer'), fields);

/**
 * The callback throws each of the outcomes that is an error, and returns the others. Returns what the two runs have caught. Only a saga
 * with `strict: false` records an error that its value does not list.
 */
async function twoRuns(outcomes: readonly unknown[], options: ValueOptions = {}, call: ExchangeOptions = {}) {
  const caught: (Error & Record<string, unknown>)[] = [];
  const isLookupError: boolean[] = [];
  const read = jest.fn((): unknown => {
    const outcome = outcomes[read.mock.calls.length - 1];
    if (outcome !== 'found') throw outcome;
    return outcome;
  });
  const exchange = new Exchange(
    async (saga) => {
      await saga.value('customer', read, options).catch((error) => [caught.push(error), isLookupError.push(error instanceof LookupError)]);
      await step(saga, 'a');
    },
    { strict: false, ...call },
  );
  const { steps } = await exchange.next();
  await exchange.finish();
  return { record: steps['_failed.customer']?.value, caught, isLookupError, reads: read.mock.calls.length };
}

describe('the error of a value', () => {
  it.each([
    [{ code: 'E_GONE' }, { code: 'E_GONE' }],
    [{ code: 404 }, { code: 404 }],
    [{ code: Number.NaN, secret: 'token' }, {}],
    [
      { name: 'Gone', message: 'm'.repeat(2_000) },
      { name: 'Gone', message: 'm'.repeat(1_024) },
    ],
  ])('is recorded with its name, code, message and classes (%#)', async (fields, recorded) => {
    const { record, caught } = await twoRuns([notFound(fields), 'found']);
    const expected = { name: 'Error', message: 'no such customer', ...recorded };
    expect(record).toEqual({ ...expected, classes: ['NotFound', 'LookupError'] });
    expect({ ...caught[1], message: caught[1]!.message }).toEqual(expected);
  });

  it('is recorded although the limit of its message splits an emoji', async () => {
    const { record } = await twoRuns([notFound({ message: `a${'👍'.repeat(600)}` }), 'found']);
    expect(record).toMatchObject({ message: `a${'👍'.repeat(511)}\uFFFD` });
  });

  it('has a valid message in every run if it quotes half an emoji, as JSON.parse does', async () => {
    const unexpected = () => new SyntaxError('Unexpected token \ud83d in 👍');
    const { caught } = await twoRuns([unexpected(), unexpected()]);
    expect(caught.map(({ message }) => message)).toEqual(Array(2).fill('Unexpected token \uFFFD in 👍'));
  });

  it('is the same in both runs if a base class is listed, and keeps the stack of the first', async () => {
    const thrown = notFound({ code: 'E_GONE', secret: 'token' });
    const { caught, reads } = await twoRuns([thrown], { errors: [TypeError, LookupError] });
    expect(caught.map((error) => [error.constructor, error.code, error.secret])).toEqual(Array(2).fill([LookupError, 'E_GONE', undefined]));
    expect([reads, caught[0]!.stack]).toEqual([1, thrown.stack]);
  });

  it('is thrown anew by a replay if it is of the same kind, but with the recorded message', async () => {
    const again = notFound({ message: 'still none', secret: 'token' });
    const { caught } = await twoRuns([notFound(), again]);
    expect([caught[1] === again, again.message]).toEqual([true, 'no such customer']);
  });

  it.each<[string, unknown]>([
    ['name', notFound({ code: 1, name: 'Other' })],
    ['code', notFound({ code: 2 })],
    ['class', Object.assign(new LookupError('no such customer'), { code: 1 })],
    ['message that cannot be changed', Object.freeze(notFound({ code: 1, message: 'other' }))],
  ])('is replaced by a substitute if the replay throws one with another %s', async (_what, again) => {
    const { caught, isLookupError } = await twoRuns([notFound({ code: 1 }), again]);
    expect([caught[1] === again, caught[1]!.code, caught[1]!.message, isLookupError]).toEqual([false, 1, 'no such customer', [true, true]]);
    expect([caught[1] instanceof LookupError, Object.hasOwn(Error, Symbol.hasInstance)]).toEqual([false, false]);
  });

  it('stays a thrown text only if the text is the same', async () => {
    expect((await twoRuns(['gone', 'gone'])).caught).toEqual(['gone', 'gone']);
    expect((await twoRuns(['gone', 'lost'])).caught[1]).toMatchObject({ message: expect.stringContaining('gone') });
  });

  it('remains a rejection in a substitute', async () => {
    const { caught } = await twoRuns([new BusinessRejection('BLOCKED', 'no'), 'found']);
    expect([Object.getPrototypeOf(caught[1]), caught[1]!.code]).toEqual([BusinessRejection.prototype, 'BLOCKED']);
  });

  it('is whatever the replay throws under rules 1, unless its class is listed', async () => {
    const other = new TypeError('other');
    const unlisted = await twoRuns([notFound(), other], {}, RULES_1);
    expect([unlisted.record, unlisted.caught[1]]).toEqual([{ name: 'Error', message: 'no such customer' }, other]);
    expect(await twoRuns([notFound(), 'found'], {}, RULES_1)).toMatchObject({ isLookupError: [true, false] });
    expect(await twoRuns([notFound(), other], { errors: [NotFound] }, RULES_1)).toMatchObject({ isLookupError: [true, true], reads: 1 });
  });

  it('is recreated from its name if it was recorded before its class was listed', async () => {
    const exchange = await started((saga) => saga.value('v', () => Promise.reject(new RangeError('far'))).catch(() => step(saga, 'a')), {
      ...RULES_1,
      strict: false,
    });
    exchange.code = (saga) =>
      saga.value('v', () => 'near', { errors: [RangeError] }).catch((error) => step(saga, 'a').then(() => error instanceof RangeError));
    expect((await exchange.finish()).end).toEqual({ result: true });
  });

  it('advises to list its class if a replay gets stuck on the substitute, and leaves other errors as they are', async () => {
    const exchange = await started((saga) => saga.value('v', () => Promise.reject(notFound())).catch(() => step(saga, 'a')), {
      strict: false,
    });
    const replayWith = (handle: (error: unknown, saga: Parameters<Code>[0]) => unknown) => {
      exchange.code = (saga) => saga.value('v', () => 'found').catch((error) => handle(error, saga));
      return exchange.next();
    };
    const advice = 'the value "v" failed with NotFound, which it no longer throws. Give it the option "errors: [NotFound]"';
    exchange.succeed('a');
    await expect(replayWith((error) => Promise.reject(error as Error))).rejects.toMatchObject({
      message: advice,
      cause: { message: 'no such customer' },
    });
    await expect(replayWith((_, saga) => saga.sleep(1, { id: 'a' }))).rejects.toThrow(`"a" was no sleep when it ran. Also, ${advice}`);
    await expect(replayWith(() => JSON.parse('{'))).rejects.toThrow(SyntaxError);
  });
});

describe('a value', () => {
  it.each([codeSaga, sagaWithoutJournal])('arrives in its JSON form in the first run too (%#)', async (start) => {
    const code: Code = (saga) => saga.value('v', () => ({ n: 1, gone: undefined })).then(Object.keys);
    expect((await new Exchange(code, {}, start()).finish()).end).toEqual({ result: ['n'] });
  });

  it.each([codeSaga, sagaWithoutJournal])('rejects the saga if it is not JSON, even if the function catches errors (%#)', async (start) => {
    const code: Code = (saga) => saga.value('v', () => 1n).catch(() => 'caught');
    expect((await new Exchange(code, {}, start()).finish()).end).toEqual(mistake('the value "v" must be JSON'));
  });

  it('fails the call if its callback outlasts it and nothing else is ready', async () => {
    const exchange = new Exchange((saga) => saga.value('v', () => new Promise(() => undefined)), { remainingMs: 0 });
    await expect(exchange.next()).rejects.toThrow('a function of saga.value has not returned in time');
  });

  it('is not read by the check of a history once that history has ended', async () => {
    const read = jest.fn(() => 1);
    const history = readHistory('{"steps":{"old":{"value":1}},"journal":["old"],"input":{"kind":"unchanged"},"rules":2}');
    const call = { gid: 'g', begunAtMs: 0, remainingMs: 20_000 };
    await checkHistory((_, saga) => Promise.all(['before', 'old', 'after'].map((id) => saga.value(id, read))), history, call);
    expect(read).toHaveBeenCalledTimes(1);
  });
});

describe('a patch', () => {
  const patchedCode: Code = async (saga) => {
    const before = [saga.patched('fraud'), saga.patched('fraud')];
    await step(saga, 'a');
    return [...before, saga.patched('fraud'), saga.patched('later')];
  };

  it('is recorded once for a new saga', async () => {
    const exchange = new Exchange(patchedCode);
    expect((await exchange.next()).steps).toEqual({ '_patch.fraud': { value: true }, a: expect.anything() });
    expect((await exchange.finish()).end).toEqual({ result: [true, true, true, true] });
  });

  it('stays false for a saga that had passed it, unlike one that lies ahead', async () => {
    const exchange = await started((saga) => step(saga, 'a'));
    exchange.code = patchedCode;
    expect((await exchange.finish()).end).toEqual({ result: [false, false, false, true] });
  });

  it('explains the changes that older code runs into, but not its other errors', async () => {
    const exchange = (await started(patchedCode)).succeed('a');
    exchange.code = (saga) => saga.value('a', () => 1);
    await expect(exchange.next()).rejects.toThrow(/does not know the patch "fraud" .*\. Also, "a" was no value when it ran$/);
    exchange.code = () => JSON.parse('{');
    await expect(exchange.next()).rejects.toThrow(SyntaxError);
  });

  it('lets an inline step run whose marker follows it, with the variables as they were at the step', async () => {
    const exchange = await started(async (saga) => {
      let stage = 'before';
      const card = saga.run('card', () => stage, { undo: 'none' });
      await saga.value('v', () => 1);
      stage = saga.patched('fraud') ? 'after' : 'old';
      await card;
    });
    expect(await exchange.inline('card')).toEqual({ kind: 'succeeded', result: '"before"' });
  });
});
