/** How a run ends: with a longer sleep, after I/O of the function's own, with a changed function, or with an error. */
import { setImmediate as io } from 'node:timers/promises';
import { BusinessRejection } from '@assent/context';
import { saga as codeSaga, START_MS, sagaWithoutJournal } from '../../../protocol/test/driven.js';
import { type Code, Exchange, RULES_1, started, step } from '../../test/exchange.js';
import { isInSagaFunction, type SagaContext, StepFailedError, StepRefusedError } from '../index.js';

const never = () => new Promise(() => undefined);

describe('a timer that has just ended', () => {
  const sleep =
    (time: number | Date): Code =>
    (saga) =>
      saga.sleep(time);
  const wait =
    (timeoutMs?: number): Code =>
    (saga) =>
      saga.signal('paid', { timeoutMs });
  const date = (afterMs: number) => new Date(START_MS + afterMs);

  async function deployedAtItsEnd(before: Code, after: Code, call = {}): Promise<Exchange> {
    return Object.assign((await started(before, call)).wait(10), { code: after });
  }

  it.each<[string, Code, Code, object]>([
    ['a longer sleep', sleep(10), sleep(20.5), { sleep: { forMs: 21 } }],
    ['a sleep beyond the limit', sleep(10), sleep(4e10 + 1), { sleep: { forMs: 366 * 86_400_000 } }],
    ['a date instead of a duration', sleep(10), sleep(date(20)), { sleep: { untilMs: START_MS + 20 } }],
    ['a longer timeout', wait(10), wait(20), { 'signal.paid': { forMs: 20 } }],
    ['no timeout', wait(10), wait(), { 'signal.paid': {} }],
  ])('is extended for %s', async (_what, before, after, extend) => {
    expect(await (await deployedAtItsEnd(before, after)).next()).toEqual({ steps: {}, wait: 'any', binds: true, extend });
  });

  it.each<[string, Code, Code, object, number]>([
    ['the same duration', sleep(10), sleep(10), {}, 0],
    ['the same date', sleep(date(10)), sleep(date(10)), {}, 0],
    ['an earlier date', sleep(date(10)), sleep(date(5)), {}, 0],
    ['a later date, with a warning', sleep(date(10)), sleep(date(20)), {}, 1],
    ['a longer duration under rules 1', sleep(10), sleep(20), RULES_1, 0],
    ['a later date under rules 1', sleep(date(10)), sleep(date(20)), { ...RULES_1, version: 1 }, 0],
  ])('ends for %s', async (_what, before, after, call, warnings) => {
    const exchange = await deployedAtItsEnd(before, after, call);
    expect([(await exchange.next()).end, exchange.warnings.length]).toEqual([{}, warnings]);
  });

  it('is not extended if a signal or an operator has ended it, or if the function has already got past it', async () => {
    const signalled = Object.assign((await started(wait(10))).signal('paid'), { code: wait(20) });
    const woken = Object.assign(await started(sleep(10)), { code: sleep(20) });
    woken.coordinator.apply({ kind: 'wakeRequested', sleep: null });
    const thenStep =
      (ms: number): Code =>
      (saga) =>
        saga.sleep(ms).then(() => step(saga, 'a'));
    const passed = await deployedAtItsEnd(thenStep(10), thenStep(10));
    await passed.next();
    passed.code = thenStep(20);
    for (const exchange of [signalled, woken, passed]) expect((await exchange.finish()).end).toBeDefined();
  });

  it('is extended at most three times', async () => {
    const exchange = await started(sleep(10));
    const ends = [];
    for (const ms of [20, 30, 40, 50]) ends.push((await Object.assign(exchange.wait(10), { code: sleep(ms) }).next()).end);
    expect(ends).toEqual([undefined, undefined, undefined, {}]);
  });

  it('gives the run that confirms the extension a fresh payload', async () => {
    const counting =
      (ms: number): Code =>
      (saga, input: { runs?: number }) => {
        input.runs = (input.runs ?? 0) + 1;
        return saga.sleep(ms * input.runs);
      };
    expect((await (await deployedAtItsEnd(counting(10), counting(20))).next()).extend).toEqual({ sleep: { forMs: 20 } });
  });
});

describe('a function that has returned', () => {
  const leaving =
    (background: (saga: SagaContext) => unknown): Code =>
    (saga) =>
      step(saga, 'a', { started: background(saga) });
  const helper = async (saga: SagaContext) => void (await saga.sleep(50));

  it.each<[string, (saga: SagaContext) => unknown, number]>([
    ['that nothing awaits', (saga) => saga.sleep(50), 0],
    ['that has lost a race', (saga) => Promise.race([saga.sleep(50), step(saga, 'quick')]), 0],
    ['of a helper, with a warning', helper, 1],
  ])('drops a sleep %s', async (_what, background, warnings) => {
    const exchange = new Exchange(leaving(background));
    expect([await exchange.finish(), exchange.warnings.length]).toMatchObject([{ close: ['sleep'], end: {} }, warnings]);
  });

  it('waits only for the sleep of a helper under rules 1, and for every sleep without a journal', async () => {
    const endOf = async (...given: ConstructorParameters<typeof Exchange>) => (await new Exchange(...given).finish()).end;
    expect(await endOf(leaving(helper), RULES_1)).toBeUndefined();
    expect(
      await endOf(
        leaving((saga) => saga.sleep(50)),
        RULES_1,
      ),
    ).toEqual({});
    expect(await endOf((saga) => void saga.sleep(50), {}, sagaWithoutJournal())).toBeUndefined();
  });

  it('rejects the saga if its result is not JSON', async () => {
    expect((await new Exchange(() => 1n).next()).end?.rejected?.code).toBe('result_invalid');
  });
});

describe("the function's own I/O", () => {
  it.each([{}, RULES_1])('delays a response without steps, which no call would follow soon (%j)', async (call) => {
    const exchange = new Exchange(
      (saga) =>
        Promise.all([
          saga.sleep(50),
          io()
            .then(() => io())
            .then(() => step(saga, 'a')),
        ]),
      call,
    );
    expect(await exchange.requests()).toEqual(['sleep', 'a']);
  });

  it('delays the response after a step has ended, although another step is running', async () => {
    const chain = async (saga: SagaContext) => {
      await step(saga, 'a');
      await io();
      await step(saga, 'b');
    };
    const exchange = await started((saga) => Promise.all([chain(saga), step(saga, 'slow')]));
    expect(await exchange.succeed('a').requests()).toEqual(['b']);
  });

  it('delays the commit for a helper that is left behind', async () => {
    const helper = async (saga: SagaContext) => {
      await io();
      await step(saga, 'a');
    };
    expect(await new Exchange((saga) => void helper(saga)).requests()).toEqual(['a']);
  });

  it('may come before the recorded steps, even after the return', async () => {
    const exchange = (await started((saga) => step(saga, 'a'))).succeed('a');
    exchange.code = (saga) => void io().then(() => step(saga, 'a'));
    expect((await exchange.next()).end).toEqual({});
  });

  it('may reorder two recorded steps', async () => {
    const exchange = await started((saga) => Promise.all([step(saga, 'a'), step(saga, 'b')]));
    exchange.succeed('a', 'b').code = (saga) => step(saga, 'b').then(() => step(saga, 'a'));
    expect((await exchange.next()).end).toEqual({});
  });

  it('is looked for only once in a function that merely waits for a promise of its own', async () => {
    const queued = async () => void (await never());
    const code = jest.fn((saga: SagaContext) => Promise.all([saga.sleep(1), saga.sleep(2), queued()]));
    const exchange = await started(code, { remainingMs: 600_000 });
    const runs = code.mock.calls.length;
    await exchange.wait(1).next();
    expect([runs, code.mock.calls.length]).toEqual([2, 3]);
  });

  it('fails the call if it never ends', async () => {
    await expect(new Exchange(never, { remainingMs: 0 }).next()).rejects.toThrow('neither named a step nor returned in time');
  });
});

describe('a changed function', () => {
  it.each([
    [[], ''],
    [['b', 'c', 'd', 'e'], '. It requests "c", "d", "e" instead'],
  ])('is told which step it misses, and the last three of %j that it requests', async (ids, instead) => {
    const exchange = await started((saga) => Promise.all([step(saga, 'open'), step(saga, 'a')]), { remainingMs: 0 });
    exchange.succeed('a').code = (saga) => Promise.all(['open', ...ids].map((id) => step(saga, id)));
    await expect(exchange.next()).rejects.toMatchObject({
      message: `the step "a" has run, but the function does not come to it any more${instead}`,
    });
  });

  it('cannot reject the saga before it has come to all recorded steps', async () => {
    const exchange = (await started((saga) => step(saga, 'a'), { remainingMs: 0 })).succeed('a');
    exchange.code = () => Promise.reject(new BusinessRejection('NEW_RULE', 'no'));
    await expect(exchange.next()).rejects.toThrow('does not come to it any more');
  });

  it('cannot turn a value into a sleep, or a sleep into a step, even to find an inline step', async () => {
    const card = (saga: SagaContext) => saga.run('card', () => 1, { undo: 'none' });
    const exchange = await started((saga) => Promise.all([saga.value('v', () => 1), saga.sleep(0)]).then(() => card(saga)));
    await exchange.next();
    exchange.code = (saga) => saga.sleep(0, { id: 'v' }).then(() => card(saga));
    await expect(exchange.inline('card')).rejects.toThrow('"v" was no sleep when it ran');
    exchange.code = (saga) => step(saga, 'sleep').then(() => card(saga));
    await expect(exchange.inline('card')).rejects.toThrow('the step "sleep" has run with other content');
  });
});

describe('an error of the function', () => {
  const rejection = new BusinessRejection('NO', 'refused');
  const wrapped = (levels: number): Error => (levels === 0 ? rejection : new Error('outer', { cause: wrapped(levels - 1) }));
  const thrown = (error: Error) => new Exchange(() => Promise.reject(error)).next();

  it.each<[string, Error]>([
    ['up to eight causes deep', wrapped(8)],
    ['the first of several', new AggregateError([rejection, new BusinessRejection('OTHER', 'other')])],
    ['the cause of an aggregate', new AggregateError([new Error('bug')], 'all', { cause: rejection })],
  ])('rejects the saga if it contains a rejection: %s', async (_where, error) => {
    expect((await thrown(error)).end).toEqual({ rejected: { code: 'NO', message: 'refused' } });
  });

  it.each<[string, Error]>([
    ['too deep', wrapped(9)],
    ['too deep inside an aggregate', new AggregateError([wrapped(8)])],
    ['beside another error', new AggregateError([rejection, new Error('bug')])],
  ])('fails the call if the rejection is %s', async (_where, error) => {
    await expect(thrown(error)).rejects.toBe(error);
  });

  it('names the step if that was rejected or has failed', async () => {
    const start = () => started((saga) => step(saga, 'a', { timeoutMs: 5 }));
    expect((await (await start()).reject('a').next()).end).toEqual({ rejected: { code: 'NO', message: 'refused', step: 'a' } });
    expect((await (await start()).wait(5).next()).end).toMatchObject({ rejected: { code: 'timed_out', step: 'a' } });
  });

  it.each([StepRefusedError, StepFailedError])(
    'is recognized as a %p by its name, as that of another copy of the library must be',
    (type) => {
      const candidates = [Object.assign(new Error('copy'), { name: type.name }), new Error('other'), { name: type.name }];
      expect(candidates.map((candidate) => candidate instanceof type)).toEqual([true, false, false]);
    },
  );
});

describe('a history that nears a limit', () => {
  const values =
    (count: number): Code =>
    async (saga) => {
      for (let n = 0; n < count; n += 1) await saga.value('v', () => saga.gid);
      saga.patched('not-counted');
      await Promise.all([step(saga, 'a'), saga.signal('open')]);
    };
  const warningsOf = async (code: Code, more: object) => {
    const exchange = new Exchange(code, {}, codeSaga(more));
    await exchange.finish();
    await exchange.signal('open').finish();
    return exchange.warnings;
  };

  it('is reported once at three quarters of the entries', async () => {
    expect(await warningsOf(values(3), { maxEntries: 8 })).toEqual([]);
    expect(await warningsOf(values(4), { maxEntries: 8 })).toEqual([expect.stringContaining('has used 6 of its 8 entries')]);
  });

  it('is reported at three quarters of the bytes', async () => {
    const exchange = await started(() => undefined, {}, codeSaga({ payload: JSON.stringify({ text: '€'.repeat(262_144) }) }));
    expect(exchange.warnings).toEqual([expect.stringContaining('three quarters of the 1 MiB')]);
  });
});

it('tells the code of a saga function from that of its callbacks, and from other code', async () => {
  const code: Code = async (saga) => [
    isInSagaFunction(),
    await saga.value('v', isInSagaFunction),
    (await saga.race({ arm: isInSagaFunction })).value,
  ];
  expect([(await new Exchange(code).finish()).end?.result, isInSagaFunction()]).toEqual([[true, false, true], false]);
});
