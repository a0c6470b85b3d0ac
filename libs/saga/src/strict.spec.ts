/** The refusals of `strict` that depend on the body of a call or on the runtime. */
import { noteOutsideRead } from '@assent/context';
import { checkHistory, readHistory, replay, type SagaContext, type SagaOptions } from './index.js';

const call = { gid: 'g', begunAtMs: 0, remainingMs: 20_000 };
const DECIMAL = '1234567.123456789012345678';

async function respond(code: (saga: SagaContext) => unknown, body: string, options: SagaOptions, run = replay) {
  const warn = jest.fn();
  const answer = await run((_, saga) => code(saga), readHistory(body, options), { ...call, ...options, warn });
  return { answer, warnings: warn.mock.calls.flat() };
}

describe('a decimal that is rounded', () => {
  const first = `{"payload":{"rate":${DECIMAL}},"steps":{},"journal":[],"open":{},"maxRules":2}`;
  const afterSleep = (seen: number) =>
    `{"payload":{},"input":{"kind":"unchanged"},"rules":2,"steps":{"sleep":{"result":${DECIMAL}}},"journal":["sleep"],"seen":${seen}}`;
  const code = (saga: SagaContext) => saga.sleep(0);

  it.each([first, afterSleep(0)])('is refused when the function first sees it', async (body) => {
    await expect(respond(code, body, {})).rejects.toThrow('outdated code: strict: a decimal was rounded');
  });

  it('is only logged once the function has responded to it', async () => {
    expect((await respond(code, afterSleep(1), {})).warnings).toEqual([expect.stringContaining('a decimal was rounded')]);
  });

  it.each(['numbers', 'strings'] as const)('is accepted with decimals: %s', async (decimals) => {
    expect((await respond(code, first, { decimals })).warnings).toEqual([]);
  });

  it('does not fail the check of a history', async () => {
    expect((await respond(code, afterSleep(0), {}, checkHistory)).answer.kind).toBe('succeeded');
  });
});

describe('a race that should abandon a step', () => {
  const code = (saga: SagaContext) =>
    saga.race(
      {
        think: (scope) => scope.step('model.think', {}, { id: 'think', compensate: 'none' }),
        late: (scope) => scope.sleep(1, { id: 'late' }),
      },
      { unfinished: 'abandon' },
    );

  async function responseWith(offers: string[] | undefined) {
    const { answer } = await respond(code, '{"payload":{},"steps":{},"journal":[],"maxRules":2}', {});
    const { check } = JSON.parse(`{${(answer as { members: string }).members}}`).steps.think;
    const history = {
      payload: {},
      input: { kind: 'unchanged' },
      rules: 2,
      steps: { late: {} },
      journal: ['late'],
      open: { think: { check } },
    };
    return respond(code, JSON.stringify({ ...history, offers }), {});
  }

  it('asks a coordinator that offers it', async () => {
    expect(await responseWith(['abandon'])).toEqual({
      answer: { kind: 'next', members: expect.stringContaining('_lost.think') },
      warnings: [],
    });
  });

  it('waits with a hint in a saga that was stored without that offer', async () => {
    expect(await responseWith(undefined)).toEqual({
      answer: { kind: 'next', members: expect.stringContaining('"steps":{}') },
      warnings: [expect.stringContaining('only in newer sagas')],
    });
  });
});

it('warns or refuses in every run on a runtime without promise hooks', async () => {
  await jest.isolateModulesAsync(async () => {
    const createHook = () => {
      throw new Error('node:v8 createHook is not yet implemented');
    };
    jest.doMock('node:v8', () => ({ promiseHooks: { createHook } }));
    const library = await import('./index.js');
    jest.dontMock('node:v8');
    const code = (saga: SagaContext) => saga.step('shop.op', {});
    const body = '{"payload":{},"steps":{},"journal":[],"maxRules":2}';
    expect(library.missingHooksWarning()).toContain('Run saga functions on Node.js');
    expect(await respond(code, body, { strict: false }, library.replay)).toMatchObject({
      answer: { kind: 'next' },
      warnings: [library.missingHooksWarning()],
    });
    await expect(respond(code, body, {}, library.replay)).rejects.toThrow('promise hooks');
  });
});

describe('a request to another service', () => {
  const first = '{"payload":{},"steps":{},"journal":[],"open":{},"maxRules":2}';
  const request = () => new Promise((resolve) => setImmediate(resolve, 'done'));

  it('is only logged if the function itself awaits it', async () => {
    const { answer, warnings } = await respond(async () => ({ reply: await request() }), first, {});
    expect(JSON.stringify(answer)).toMatch(/reply.+done/);
    expect(warnings).toEqual([expect.stringContaining('which every replay repeats')]);
  });

  it('is logged if a listener that the function does not await reads the database', async () => {
    const listener = () => Promise.resolve().then(noteOutsideRead);
    expect((await respond(() => void listener(), first, {})).warnings).toEqual([expect.stringContaining('a listener')]);
  });

  it.each<[string, (saga: SagaContext) => Promise<unknown>]>([
    ['a value that reads the database', (saga) => saga.value('reply', () => request().finally(noteOutsideRead))],
    ['a value', (saga) => saga.value('reply', request)],
    ['an inline step', (saga) => saga.run('reply', request, { undo: 'none' })],
    ['a value in a race', (saga) => saga.race({ reply: (scope) => scope.value('reply', request) })],
    ['a value after a settled promise', (saga) => Promise.resolve().then(() => saga.value('reply', request))],
  ])('gives no warning in %s', async (_place, work) => {
    expect((await respond(async (saga) => ({ reply: await work(saga) }), first, {})).warnings).toEqual([]);
  });
});
