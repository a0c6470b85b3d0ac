/** Races whose losers cannot be compensated, and races that an error decides. */
import { BusinessRejection, type RaceOptions, type SagaContext } from '@assent/client';
import { type Code, DAY, lenient, MINUTE, onlyWarning, SagaStage, step } from '../../test/saga-stage.js';

const stage = SagaStage.forEachTest();
const { coordinator, effects, failing, warnings } = stage;

describe('a loser whose step has no compensation and keeps failing', () => {
  const agent =
    (options?: RaceOptions): Code =>
    async (saga) => {
      const think = (scope: SagaContext) => step(scope, 'think', { id: 'think', compensate: 'none' });
      const result = await saga.race({ think, stopped: (scope) => scope.signal('stop') }, options);
      await step(saga, 'report');
      return result;
    };

  async function stopWhileFailing(code: Code): Promise<void> {
    failing.add('+think');
    await stage.start(code);
    await coordinator.advance(MINUTE);
    await stage.signal('stop', {}, 10 * MINUTE);
  }

  it.each<[RaceOptions | undefined, unknown[]]>([
    [undefined, onlyWarning('"race1" waits for "think"')],
    [{ unfinished: 'wait' }, []],
    [{ losers: 'keep' }, []],
  ])('is awaited with the options %j', async (options, logged) => {
    await stopWhileFailing(agent(options));
    expect([effects, warnings]).toEqual([[], logged]);
    failing.clear();
    expect([(await stage.end()).result, effects]).toEqual([{ key: 'stopped', value: {} }, ['+think', '+report']]);
  });

  it('is abandoned on request, and not called again', async () => {
    await stopWhileFailing(agent({ unfinished: 'abandon' }));
    failing.clear();
    expect(await stage.end()).toMatchObject({ status: 'committed', result: { key: 'stopped', unfinished: ['think'] } });
    expect([effects, warnings]).toEqual([['+report'], []]);
  });

  it('stays abandoned if a deployment removes the option', async () => {
    failing.add('+report');
    await stopWhileFailing(agent({ unfinished: 'abandon' }));
    await stage.deploy(agent());
    failing.clear();
    expect([(await stage.end()).status, effects]).toEqual(['committed', ['+report']]);
  });

  it('is not abandoned if it has succeeded by the time that the function learns of the winner', async () => {
    failing.add('+think');
    await stage.start(agent({ unfinished: 'abandon' }));
    await coordinator.advance(1_000);
    stage.outage(10 * MINUTE);
    await stage.signal('stop', {}, 0);
    failing.clear();
    expect([(await stage.end()).result, effects]).toEqual([{ key: 'stopped', value: {}, unfinished: [] }, ['+think', '+report']]);
  });

  it('is listed by an outer race that stops the race which abandoned it', async () => {
    const abandon = { unfinished: 'abandon' } as const;
    const inner = (scope: SagaContext) => agent(abandon)(scope, undefined as never).then(() => scope.sleep(DAY));
    await stopWhileFailing((saga) => saga.race({ inner, late: (scope) => scope.sleep(5 * MINUTE) }, abandon));
    expect([(await stage.end()).result, effects]).toEqual([{ key: 'late', unfinished: ['think'] }, ['+report', '-report']]);
  });

  it('is still retried after the pivot, although the race returns at once', async () => {
    await stopWhileFailing((saga, payload) =>
      step(saga, 'ship', { pivot: true }).then(() => agent({ unfinished: 'abandon' })(saga, payload)),
    );
    expect(effects).toEqual(['+ship', '+report']);
    failing.clear();
    expect([(await stage.end()).result, effects.at(-1)]).toEqual([{ key: 'stopped', value: {}, unfinished: ['think'] }, '+think']);
  });
});

it('holds the pivot for a race that waits for a veto, and says so', async () => {
  await stage.start(async (saga) => {
    const veto = saga.race({ veto: (scope) => scope.signal('veto'), clear: (scope) => scope.signal('clear') });
    await Promise.all([step(saga, 'ship', { id: 'ship', pivot: true }), veto]);
  });
  await coordinator.advance(DAY);
  expect([effects, warnings]).toEqual([[], onlyWarning('the pivot "ship" waits until "race1" has ended')]);
  await stage.signal('clear');
  expect(effects).toEqual(['+ship']);
});

it.each(['signals', 'unfinished'])('rejects an unknown value of the option %s', async (option) => {
  await stage.start((saga) => saga.race({ done: () => 1 }, { [option]: 'drop' }));
  expect((await stage.end()).rejection).toMatchObject({ code: 'handler_invalid', message: expect.stringContaining(`"${option}"`) });
});

describe('an error in an arm', () => {
  class Declined extends Error {}

  function trip(query: () => unknown, around = (race: Promise<unknown>, _saga: SagaContext) => race, errors = [Declined]): Code {
    return (saga) => {
      const book = (scope: SagaContext) => step(scope, 'hotel').then(() => scope.sleep(DAY));
      const poll = async (scope: SagaContext) => {
        do await scope.sleep(MINUTE);
        while (!(await scope.value('paid', query, { errors })));
      };
      return around(saga.race({ book, poll }), saga);
    };
  }
  const reset = () => Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' });
  const throwing = (error: Error) => () => Promise.reject(error);
  const failingOnce = () => jest.fn().mockRejectedValueOnce(reset()).mockResolvedValue(false);

  it.each([{}, lenient])('is retried without compensating the other arm (%j)', async (options) => {
    const query = failingOnce();
    await stage.start(trip(query), options);
    await coordinator.advance(3 * MINUTE);
    expect([effects, query.mock.calls.length > 2]).toEqual([['+hotel'], true]);
    query.mockResolvedValue(true);
    expect((await stage.end()).result).toEqual({ key: 'poll' });
  });

  it('is retried if it passes through a nested race and a handler that throws it again', async () => {
    const rethrow = (race: Promise<unknown>) => race.catch((error: Error) => Promise.reject(new Error('wrapped', { cause: error })));
    const inner = trip(failingOnce(), rethrow);
    await stage.start((saga) =>
      saga.race({ car: (scope) => step(scope, 'car').then(() => scope.sleep(DAY)), trip: (scope) => inner(scope, undefined as never) }),
    );
    await coordinator.advance(3 * MINUTE);
    expect(effects.toSorted()).toEqual(['+car', '+hotel']);
  });

  it('decides the race if the function catches it, and the handler runs once, after the compensation', async () => {
    const read = jest.fn(() => 'apology');
    const apologize = (race: Promise<unknown>, saga: SagaContext) => race.catch(async () => step(saga, await saga.value('text', read)));
    await stage.start(trip(throwing(new Declined()), apologize));
    await stage.end();
    expect([effects, read.mock.calls.length, warnings]).toEqual([['+hotel', '-hotel', '+apology'], 1, []]);
  });

  it('aborts the saga if the function turns it into a rejection', async () => {
    const reject = (race: Promise<unknown>) => race.catch(throwing(new BusinessRejection('DECLINED', 'The card was declined')));
    await stage.start(trip(throwing(new Declined()), reject));
    expect([(await stage.end()).rejection?.code, effects]).toEqual(['DECLINED', ['+hotel', '-hotel']]);
  });

  it('warns with strict: false if the function catches an error that it has not listed', async () => {
    await stage.start(
      trip(failingOnce(), (race) => race.catch(() => ({}))),
      lenient,
    );
    await stage.end();
    expect([effects, warnings]).toEqual([['+hotel', '-hotel'], onlyWarning('the value "paid" has failed with Error')]);
  });
});
