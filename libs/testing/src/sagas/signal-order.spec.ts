/** Signals keep their order against each other and against timers, whenever the function gets to see them. */
import type { SagaContext } from '@assent/client';
import { type Code, DAY, MINUTE, SagaStage, step } from '../../test/saga-stage.js';

const stage = SagaStage.forEachTest();
const { coordinator, effects } = stage;

const approvals: Code = async (saga) => {
  const both = (scope: SagaContext) => scope.signal('manager').then(() => scope.signal('finance'));
  const { key } = await saga.race({ both, veto: (scope) => scope.signal('veto'), late: (scope) => scope.sleep(10 * MINUTE) });
  return { key };
};

async function startBeforeOutage(code: Code): Promise<void> {
  await stage.start(code);
  await coordinator.advance(1_000);
  stage.outage(20 * MINUTE);
}

it('collects every item of a burst that ends with close', async () => {
  await stage.start(async (saga) => {
    const items: unknown[] = [];
    const collect = async (scope: SagaContext) => {
      for (;;) items.push(await scope.signal('item'));
    };
    await saga.race({ collect, closed: (scope) => scope.signal('close') }, { signals: 'consume' });
    return { items };
  });
  await coordinator.advance(1_000);
  stage.outage(5_000);
  for (const n of [1, 2, 3]) await stage.signal('item', { n }, 0);
  await stage.signal('close', {}, 0);
  await stage.signal('item', { n: 4 }, 0);
  expect(await stage.end()).toMatchObject({ result: { items: [{ n: 1 }, { n: 2 }, { n: 3 }] }, unreadSignals: [{ name: 'item' }] });
});

it.each([
  ['both', MINUTE],
  ['late', 15 * MINUTE],
])('ends with "%s" after an outage in which the second approval took %i ms', async (key, afterMs) => {
  await startBeforeOutage(approvals);
  await stage.signal('manager', {}, afterMs);
  await stage.signal('finance');
  expect((await stage.end()).result).toEqual({ key });
});

it.each([
  ['both', MINUTE],
  ['late', 15 * MINUTE],
])('ends with "%s" if the race starts after its date, and the second approval took %i ms', async (key, afterMs) => {
  await stage.start(async (saga) => {
    await saga.sleep(20 * MINUTE);
    const both = (scope: SagaContext) => scope.signal('manager').then(() => scope.signal('finance'));
    const late = (scope: SagaContext) => scope.sleep(new Date(saga.begunAt.getTime() + 10 * MINUTE));
    return { key: (await saga.race({ both, late })).key };
  });
  await stage.signal('manager', {}, afterMs);
  await stage.signal('finance');
  expect((await stage.end()).result).toEqual({ key });
});

it('does not open an arm whose date is after the end of a race that starts after both dates', async () => {
  await stage.start(async (saga) => {
    await saga.sleep(20 * MINUTE);
    const until = (scope: SagaContext, minutes: number) => scope.sleep(new Date(saga.begunAt.getTime() + minutes * MINUTE));
    const sold = (scope: SagaContext) => until(scope, 15).then(() => scope.signal('order'));
    return { key: (await saga.race({ sold, withdrawn: (scope) => until(scope, 10) })).key };
  });
  await stage.signal('order');
  expect((await stage.end()).result).toEqual({ key: 'withdrawn' });
});

it('lets a veto win that came between the approvals', async () => {
  await startBeforeOutage(approvals);
  for (const name of ['manager', 'veto', 'finance']) await stage.signal(name);
  expect((await stage.end()).result).toEqual({ key: 'veto' });
});

it('lets a veto win that was queued behind both approvals before the race started', async () => {
  await stage.start(async (saga, payload) => saga.sleep(MINUTE).then(() => approvals(saga, payload)));
  for (const name of ['manager', 'finance', 'veto']) await stage.signal(name);
  expect((await stage.end()).result).toEqual({ key: 'veto' });
});

it('does not buy an offer that expired during the outage', async () => {
  await startBeforeOutage((saga) => {
    const buy = (scope: SagaContext) => scope.signal('accepted').then(() => step(scope, 'buy', { compensate: 'none' }));
    return saga.race({ buy, expired: (scope) => scope.sleep(10 * MINUTE) });
  });
  await stage.signal('accepted');
  expect([(await stage.end()).result, effects]).toEqual([{ key: 'expired' }, []]);
});

it('is not delayed by signals that it never reads', async () => {
  await stage.start(approvals);
  await stage.signal('manager');
  for (let count = 0; count < 3; count += 1) await stage.signal('noise');
  await coordinator.advance(10 * MINUTE);
  expect(coordinator.callNames.filter((name) => name.endsWith('next'))).toHaveLength(3);
  expect((await stage.end()).result).toEqual({ key: 'late' });
});

it('does not charge a customer who cancelled through an arm that was deployed during the sleep', async () => {
  const trial =
    (arms: object): Code =>
    async (saga) => {
      const { key } = await saga.race({ due: (scope) => scope.sleep(30 * DAY), ...arms });
      if (key === 'due') await step(saga, 'charge');
      return { key };
    };
  await stage.start(trial({}));
  await coordinator.advance(DAY);
  await stage.deploy(trial({ cancelled: (scope: SagaContext) => scope.signal('cancel') }));
  await stage.signal('cancel');
  expect([(await stage.end()).result, effects]).toEqual([{ key: 'cancelled' }, []]);
});

it('gives a wait the next free id', async () => {
  await stage.start(async (saga) => [await saga.signal('item-2'), await saga.signal('item'), await saga.signal('item')]);
  for (const [n, name] of ['item-2', 'item', 'item'].entries()) await stage.signal(name, { n });
  expect((await stage.end()).result).toEqual([{ n: 0 }, { n: 1 }, { n: 2 }]);
});
