/** What a saga does when its code or its surroundings change between two replays. */
import { answerNext, type SagaContext, type SagaOptions } from '@assent/client';
import { captureWarnings } from '../../../../test/support/warnings.js';
import { playSaga, replaySaga } from '../index.js';

captureWarnings(
  'the function now asks for',
  'reads the clock outside saga.value',
  'the value "later" is undefined',
  'has failed with NotFound',
  'its result cannot be stored',
);

type Code = (saga: SagaContext) => Promise<unknown>;

const DAY = 86_400_000;
const done = () => undefined;
const asFunction = (code: Code) => (_payload: object, saga: SagaContext) => code(saga);
const play = (code: Code, options: SagaOptions = {}) => playSaga(asFunction(code), {}, { 'shop.op': done }, options);
const call = { gid: 'g1', begunAtMs: 0, remainingMs: 20_000 };

/** Returns a function that runs `before` once, and `after` from then on. */
function changing<Given, Result>(before: (given: Given) => Result, after: (given: Given) => Result): (given: Given) => Result {
  let runs = 0;
  return (given) => (runs++ === 0 ? before : after)(given);
}

describe('a sleep', () => {
  const short: Code = (saga) => saga.sleep(3_000);
  const dated = (ms: number) => (saga: SagaContext) => saga.sleep(new Date(saga.begunAt.getTime() + ms));

  it.each<[string, Code, Code, number]>([
    ['a longer duration', short, (saga) => saga.sleep(14 * DAY), 14 * DAY],
    ['a date', short, dated(14 * DAY), 14 * DAY],
    ['a duration instead of a date', dated(3_000), (saga) => saga.sleep(14 * DAY), 14 * DAY],
    ['a shorter duration', short, (saga) => saga.sleep(1), 3_000],
    ['a duration that depends on the clock', short, (saga) => saga.sleep(2 * DAY - (Date.now() % DAY)), 3_000],
    [
      'whole seconds that depend on the clock',
      short,
      (saga) => saga.sleep(2 * DAY - Math.floor((Date.now() % DAY) / 1_000) * 1_000),
      3_000,
    ],
    ['a date that depends on the clock', dated(3_000), (saga) => saga.sleep(new Date(Date.now() + 3_000)), 3_000],
  ])('ends at the right time if a replay asks for %s', async (_what, before, after, sleptMs) => {
    expect(await play(changing(before, after))).toMatchObject({ status: 'committed', sleptMs });
  });

  it('is extended and then dropped in one response', async () => {
    const racing =
      (ms: number): Code =>
      async (saga) => {
        const { key } = await saga.race({ first: (scope) => scope.sleep(ms), second: (scope) => scope.sleep(10) });
        await saga.step('shop.op', { key });
        return key;
      };
    expect((await play(changing(racing(10), racing(DAY)))).result).toBe('second');
  });
});

describe('older code', () => {
  const patched: Code = async (saga) => {
    const charge = saga.run('charge', done, { undo: done });
    await saga.value('later', done);
    return [saga.patched('price'), await charge];
  };
  const unpatched: Code = (saga) => Promise.all([saga.run('charge', done, { undo: done }), saga.value('later', done)]);

  it('does not finish a saga that has a marker, unless it retires the patch', async () => {
    const { history } = await play(patched);
    await expect(replaySaga(asFunction(unpatched), history)).rejects.toThrow(/^outdated code: .*saga.retirePatch\('price'\)/);
    const retired: Code = (saga) => unpatched(saga).then(() => saga.retirePatch('price'));
    await expect(replaySaga(asFunction(retired), history)).resolves.toBeUndefined();
  });

  it('does not run an inline step of such a saga', async () => {
    const charge = jest.fn();
    const code: Code = (saga) => saga.run('charge', charge, { undo: done });
    const history = { rules: 2, input: { kind: 'unchanged' }, steps: { '_patch.price': { value: true } }, journal: ['_patch.price'] };
    const { error } = await answerNext(asFunction(code), JSON.stringify(history), { ...call, remainingMs: 0, op: 'run', branch: 'charge' });
    expect([error?.message, charge.mock.calls]).toEqual([expect.stringContaining('outdated code:'), []]);
  });

  it.each([
    [undefined, 500],
    [2, 500],
    [3, 202],
    [4, 202],
  ])('with the version %s responds %i to a saga of version 3', async (version, status) => {
    const { history } = JSON.parse((await play(unpatched, { version: 3 })).history) as { history: object };
    expect(await answerNext(asFunction(unpatched), JSON.stringify(history), { ...call, version })).toMatchObject({ status });
  });
});

describe('a failed value', () => {
  class NotFound extends Error {}
  class Timeout extends Error {}
  const throwing = (error: Error) => (): unknown => {
    throw error;
  };
  const priced =
    (read: (given: undefined) => unknown, errors: (typeof NotFound)[] = []): Code =>
    async (saga) => {
      const seen = await saga
        .value('customer', () => read(undefined), { errors })
        .catch((error: Error) => [error instanceof NotFound, error instanceof Timeout, error.message]);
      await saga.step('shop.op', {});
      return seen;
    };

  it.each([
    ['succeeds', done],
    ['throws another class', throwing(new Timeout('slow'))],
    ['throws another message', throwing(new NotFound('again'))],
  ])('has the same error in a replay in which the callback %s', async (_what, again) => {
    expect((await play(priced(changing(throwing(new NotFound('nobody')), again)), { strict: false })).result).toEqual([
      true,
      false,
      'nobody',
    ]);
    expect(Object.hasOwn(Error, Symbol.hasInstance)).toBe(false);
  });

  it('leaves instanceof as it is for other values while a substitute exists', async () => {
    const read = changing<undefined, unknown>(throwing(new NotFound('nobody')), done);
    const others = [new NotFound(), new Timeout(), { name: 'NotFound' }, undefined];
    const code: Code = (saga) => priced(read)(saga).then(() => others.map((other) => other instanceof NotFound));
    expect((await play(code, { strict: false })).result).toEqual([true, false, false, false]);
  });

  it('is not read again if its class is listed', async () => {
    const read = jest.fn(throwing(new NotFound('nobody')));
    expect((await play(priced(read, [NotFound]))).result).toEqual([true, false, 'nobody']);
    expect(read).toHaveBeenCalledTimes(1);
  });

  it('names the option if the function needs the real class', async () => {
    const read = changing<undefined, unknown>(throwing(new NotFound('nobody')), done);
    const code: Code = (saga) =>
      saga
        .value('customer', () => read(undefined))
        .catch((error: Error) => (error.constructor === NotFound ? saga.step('shop.op', {}) : Promise.reject(error)));
    await expect(play(code)).rejects.toThrow('errors: [NotFound]');
  });
});

it('numbers repeated ids of values', async () => {
  let reads = 0;
  const code: Code = (saga) => Promise.all([1, 2, 3].map(() => saga.value('n', () => (reads += 1)))).finally(() => saga.sleep(1));
  expect((await play(code)).result).toEqual([1, 2, 3]);
});

it.each<[SagaOptions, string, string, number]>([
  [{ strict: false }, '"maxRules":2', 'number', 1],
  [{ decimals: 'strings' }, '"maxRules":2', 'string', 0],
  [{}, '"maxRules":2,"input":{"kind":"unchanged"}', 'string', 0],
])('with %j and %s, passes a long decimal as a %s and a long integer as a string', async (options, members, type, warnings) => {
  const warn = jest.fn();
  const code = (payload: object) => Object.values(payload).map((value) => typeof value);
  const body = `{"payload":{"net":33.333333333333333333,"id":9007199254740993},"steps":{},"journal":[],${members}}`;
  for (const gid of ['g1', 'g2'])
    expect(JSON.parse((await answerNext(code, body, { ...call, ...options, gid, warn })).body)).toMatchObject({
      end: { result: [type, 'string'] },
    });
  expect(warn).toHaveBeenCalledTimes(warnings);
});

describe('an inline step whose result is not JSON', () => {
  const response = { id: 'ch_1', request: {} };
  response.request = response;

  it('fails at once and is compensated', async () => {
    const refunds: string[] = [];
    const { rejection } = await play((saga) => saga.run('card', () => response, { undo: ({ id }) => refunds.push(id) }));
    expect([rejection?.code, refunds]).toEqual(['result_invalid', ['ch_1']]);
  });

  it.each([{ pivot: true }, { undo: 'none' }] as const)('is parked with %j', async (options) => {
    await expect(play((saga) => saga.run('card', () => response, options))).rejects.toThrow(/parked.*result_invalid/);
  });
});
