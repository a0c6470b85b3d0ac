/** Long-lived sagas from the declaration of their function to the engine, with deployments in between. */
import { randomUUID } from 'node:crypto';
import timers from 'node:timers';
import { AssentClient, type SagaContext, type SagaOptions } from '@assent/client';
import { Engine } from '@assent/engine';
import { createParticipant } from '@assent/participant/standalone';
import { underRules } from '../../test/earlier-rules.js';
import { TestCoordinator } from '../index.js';

type Code = (saga: SagaContext, payload: { readonly month?: number }) => Promise<unknown>;

const DAY = 86_400_000;
const suspended = { wait: 'suspended' } as const;
const done = () => undefined;
const coordinator = new TestCoordinator({ 'shop.op': done }, { handlerTimeoutMs: 20_000 });
const assent = new AssentClient({ coordinator });
const warn = jest.fn();
let stop: (() => Promise<void>) | undefined;

async function deploy(functions: Readonly<Record<string, Code>>, options: SagaOptions = {}): Promise<void> {
  await stop?.();
  const flows = createParticipant({ name: 'flows', coordinator, logger: { info: done, warn, error: warn } });
  for (const [name, code] of Object.entries(functions)) flows.saga(name, options, (payload, saga) => code(saga, payload as object));
  await flows.start();
  stop = () => flows.stop();
}

const begin = () => assent.saga('main', { gid: 'g', key: 'ada' }).code('flows.main', {}).run(suspended);
const warnings = () => JSON.stringify(warn.mock.calls).replaceAll('\\', '');

/** Starts the saga and returns the engine, because `TestCoordinator` has neither operator actions nor access control. */
async function beginOnEngine(): Promise<Engine> {
  const begun = jest.spyOn(Engine.prototype, 'begin');
  await begin();
  return begun.mock.contexts[0] as Engine;
}

afterEach(async () => {
  jest.restoreAllMocks();
  await coordinator.reset();
  warn.mockClear();
});
afterAll(() => stop?.());

it('reports its state after the start, after each signal and by key, across successors', async () => {
  await deploy({
    async main(saga, { month = 0 }) {
      saga.progress({ month });
      await Promise.race([saga.signal('next'), saga.sleep(DAY)]);
      return saga.continueWith({ month: month + 1 });
    },
  });
  const target = { saga: 'flows.main', key: 'ada' };
  const send = (id: string, name = 'next') => assent.signal(target, name, {}, { id, ...suspended });
  expect(await begin()).toMatchObject({ status: 'active', progress: { month: 0 } });
  expect(await send('a')).toMatchObject({ read: true, progress: { month: 1 } });
  expect(await send('a')).toMatchObject({ duplicate: true, progress: { month: 1 } });
  expect(await send('b', 'other')).toMatchObject({ read: false, progress: { month: 1 } });
  await coordinator.advance(1.5 * DAY);
  expect(await assent.get(target)).toMatchObject({ progress: { month: 2 } });
  expect(await assent.get({ ...target, key: 'nobody' })).toBeNull();
  expect(await assent.wait('g', 'final', 1_000)).toMatchObject({ timedOut: true });
});

it('is suspended with its child, which has its own key and senders', async () => {
  await deploy({
    main: (saga) => saga.child('flows.payment', {}, { key: 'p1', signalsFrom: { paid: ['bank'] } }),
    payment: (saga) => saga.signal('paid'),
  });
  const engine = await beginOnEngine();
  expect((await assent.wait('g', 'suspended', 1_000)).timedOut).toBeUndefined();
  const target = { saga: 'flows.payment', key: 'p1' };
  expect(await engine.sendersOf((await assent.get(target))!.gid, 'paid', 'bank')).toMatchObject({ listed: ['bank'] });
  await assent.signal(target, 'paid', { cents: 5 }, suspended);
  await coordinator.settle();
  expect(await assent.get('g')).toMatchObject({ status: 'committed', result: { cents: 5 } });
});

it('waits for the version that has run it', async () => {
  const returning = (result: string) => ({ main: (saga: SagaContext) => saga.sleep(1_000).then(() => result) });
  await deploy(returning('new'), { version: 2 });
  await begin();
  await deploy(returning('old'), { version: 1 });
  await coordinator.advance(5_000);
  expect(warnings()).toContain('version 2 has run this saga');
  await deploy(returning('new'), { version: 2 });
  await coordinator.settle();
  expect(await assent.get('g')).toMatchObject({ result: 'new' });
});

it.each<[SagaOptions, 1 | 2, string]>([
  [{ decimals: 'numbers' }, 2, 'number'],
  [{ decimals: 'strings' }, 2, 'string'],
  [{}, 1, 'string'],
])('declared with %j, and under the rules %i, receives a long decimal as a %s', async (options, rules, result) => {
  await deploy({ main: async (saga) => typeof ((await saga.signal('price')) as { net: unknown }).net }, options);
  const engine = await underRules(rules, beginOnEngine);
  const signal = { id: 'price', name: 'price', payload: '{"net":33.333333333333333333}', by: 'bank' };
  await Promise.all([engine.signal('g', signal), coordinator.advance(1_000)]);
  expect(await assent.get('g')).toMatchObject({ result });
});

it('names a step that a deployment has inserted before an inline step in flight', async () => {
  const card: Code = (saga) => saga.run('card', done, { undo: done });
  let runs = 0;
  await deploy({ main: async (saga) => (++runs === 2 ? void saga.step('shop.op', {}) : card(saga, {})) });
  await begin();
  expect(warnings()).toContain('It requests "shop.op" instead');
});

it.each([
  ['warns', undefined, 'committed', 'now asks for a later one'],
  ['stops, given ids,', 'day', 'active', 'It requests "day14" instead'],
])('%s if a deployment removes the first of two sleeps until a date', async (_what, id, status, words) => {
  const until = (saga: SagaContext, day: number) =>
    saga.sleep(new Date(saga.begunAt.getTime() + day * DAY), id === undefined ? {} : { id: `${id}${day}` });
  await deploy({ main: (saga) => until(saga, 1).then(() => until(saga, 14)) });
  await begin();
  await deploy({ main: (saga) => until(saga, 14) });
  await coordinator.advance(DAY + 1_000);
  expect(warnings()).toContain(words);
  expect(await assent.get('g')).toMatchObject({ status });
});

it('waits for a call as long as its step asks', async () => {
  await deploy({ main: (saga) => saga.step('shop.op', {}, { callTimeoutMs: 45_000 }) });
  coordinator.inject({ kind: 'response_lost', contract: 'shop.op' });
  await begin();
  await coordinator.advance(50_000);
  expect((await assent.get('g'))?.branches).toMatchObject([{ forward: { problem: { message: 'no response within 45000 ms' } } }]);
});

it.each([1, 2] as const)('is parked at its limit under rules %i, and a patch rescues it', async (rules) => {
  const billed: number[] = [];
  const refund = jest.fn();
  const billing =
    (isPatched: boolean): Code =>
    async (saga, { month: firstMonth = 0 }) => {
      for (let month = firstMonth; month < 6; month += 1) {
        if (isPatched && month > firstMonth && saga.patched(`continue-${month}`)) return saga.continueWith({ month });
        await Promise.all(Array.from({ length: 49 }, () => saga.value('usage', done)));
        await saga.run(`bill-${month}`, () => billed.push(month), { undo: refund });
      }
      return 'ended';
    };
  await deploy({ main: billing(false) });
  const engine = await underRules(rules, beginOnEngine);
  await expect(coordinator.settle()).rejects.toThrow('at most 200');
  await deploy({ main: billing(true) });
  const retry = {
    id: randomUUID(),
    spec: { kind: 'retry', branch: null },
    by: 'ada',
    reason: 'patched',
    ifVersion: null,
    metadata: {},
  } as const;
  await Promise.all([engine.runAction('g', retry), coordinator.advance(1_000)]);
  expect(await assent.wait('g', 'final', 60_000)).toMatchObject({ result: 'ended' });
  expect([billed, refund.mock.calls]).toEqual([[0, 1, 2, 3, 4, 5], []]);
});

it('does not wait for I/O in a pool of jobs that is built like p-map', async () => {
  const pool = (jobs: (() => Promise<unknown>)[]) =>
    new Promise<void>((resolve) => {
      let left = jobs.length;
      const next = async () => {
        const job = await Promise.resolve(jobs.shift());
        if (job === undefined) return;
        await job();
        if (--left === 0) resolve();
        else await next();
      };
      // Each finished worker leaves behind a promise that never settles, and which looks like I/O.
      for (let worker = 0; worker < 2; worker += 1) void next().then(() => new Promise(done));
    });
  await deploy({ main: (saga) => pool([1, 2, 3, 4].map((n) => () => saga.sleep(n * DAY).then(() => saga.step('shop.op', { n })))) });
  const waits = jest.spyOn(timers, 'setTimeout');
  await begin();
  await coordinator.settle();
  expect(await assent.get('g')).toMatchObject({ status: 'committed' });
  // The only wait is the short one before the run that looks for I/O.
  expect(waits.mock.calls.map(([, ms]) => ms!).filter((ms) => ms <= 5_000)).toEqual([3]);
});
