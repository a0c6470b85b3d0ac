/** `playSaga` finds what would fail only in production: its limits, and values that differ between replays. */
import type { InlineAttempt, SagaContext, StepRefusedError } from '@assent/client';
import { playSaga, refuses } from '../index.js';

let warnings: unknown[];
beforeEach(() => {
  warnings = [];
  jest.spyOn(process, 'emitWarning').mockImplementation((warning) => void warnings.push(warning));
});
afterEach(() => jest.restoreAllMocks());

const stubs = { 'shop.do': () => 'done' };
const play = (code: (saga: SagaContext) => Promise<unknown>, options = {}, payload = {}) =>
  playSaga((_: object, saga: SagaContext) => code(saga), payload, stubs, options);

describe.each([
  ['the clock', () => Date.now()],
  ['Math.random', () => Math.random()],
])('a function that reads %s', (source, read) => {
  const send = (saga: SagaContext, value: number) => saga.run('send', () => value + read(), { undo: 'none' });

  it('for an inline step gets a warning, and still passes', async () => {
    expect((await play((saga) => send(saga, read()))).status).toBe('committed');
    expect(warnings).toEqual([expect.stringContaining(`reads ${source} outside saga.value`)]);
  });

  it('only in its callbacks gets none', async () => {
    await play(async (saga) => send(saga, await saga.value('read', read)));
    expect(warnings).toEqual([]);
  });
});

describe('callTimeoutMs', () => {
  const decline = refuses('DECLINED');

  it.each([
    [{ callTimeoutMs: 1_000, attempts: 2 }, 'aborted'],
    [{ callTimeoutMs: 1_000 }, 'committed'],
    [{ callTimeoutMs: 10_000, attempts: 1 }, 'committed'],
    [{ attempts: 1 }, 'committed'],
  ])('with %j leaves a step of nine seconds %s, and runs it once', async (options, status) => {
    const action = jest.fn();
    const code = (_: object, saga: SagaContext) => saga.step('shop.do', {}, options);
    const played = await playSaga(code, {}, { 'shop.do': action }, { takesMs: { 'shop.do': 9_000 } });
    expect([played.status, action.mock.calls.length]).toEqual([status, 1]);
  });

  it.each([
    ['a handler', 'DECLINED', (saga: SagaContext, limits: object) => saga.step('shop.card', {}, { id: 'card', ...limits })],
    ['an inline step', 'attempts_exhausted', (saga: SagaContext, limits: object) => saga.run('card', decline, { undo: 'none', ...limits })],
  ])('ends the late rejection of %s with %s, as in production', async (_kind, code, charge) => {
    const checkout = (_: object, saga: SagaContext) => charge(saga, { callTimeoutMs: 10_000, attempts: 2 });
    const { rejection } = await playSaga(checkout, {}, { 'shop.card': decline }, { takesMs: { card: 15_000 } });
    expect(rejection?.code).toBe(code);
  });

  it('limits the real time of a callback', async () => {
    const slow = ({ signal }: InlineAttempt) =>
      new Promise((resolve) => {
        const timer = setTimeout(resolve, 1_000);
        signal.addEventListener('abort', () => clearTimeout(timer));
      });
    const { rejection } = await play((saga) => saga.run('slow', slow, { undo: 'none', callTimeoutMs: 150, attempts: 1 }));
    expect(rejection?.code).toBe('attempts_exhausted');
  });
});

describe('the limits of production', () => {
  const text = (length: number) => ({ text: 'x'.repeat(length) });
  const wait = (saga: SagaContext) => saga.signal('go', { timeoutMs: 10 }).then(() => 'done');

  it.each([
    ['payload_too_large', () => play(wait, {}, text(1_100_000))],
    ['payload_too_large', () => play(wait, { signals: [{ name: 'go', payload: text(1_100_000) }] })],
    ['"/name" is invalid', () => play(wait, { signals: [{ name: 'go on' }] })],
    ['bad_steps', () => play((saga) => Promise.all([1, 2].map(() => saga.step('shop.do', text(600_000)))))],
  ])('fail a test with %s', async (words, run) => {
    await expect(run()).rejects.toThrow(words);
  });

  it('only warn of a payload that an installation can allow', async () => {
    expect((await play(wait, {}, text(70_000))).status).toBe('committed');
    expect(warnings).toEqual([expect.stringContaining('ASSENT_MAX_PAYLOAD_BYTES')]);
  });

  it('cut the message of a rejection', async () => {
    const code = (_: object, saga: SagaContext) => saga.step('shop.do', {}).catch(({ message }: StepRefusedError) => message.length);
    expect((await playSaga(code, {}, { 'shop.do': refuses('NO', 'x'.repeat(900)) })).result).toBe(500);
  });
});

it('lets a function pass on the error of a step that has thrown half an emoji', async () => {
  const fail = () => Promise.reject(new Error('😀'.slice(0, 1)));
  const { status } = await play((saga) =>
    saga.run('parse', fail, { undo: 'none', attempts: 1 }).catch(({ message }: Error) => saga.step('shop.do', { message })),
  );
  expect(status).toBe('committed');
});
