/** Previews every action for every pattern and state, runs it on an engine, and compares what was promised with what happens. */
import type { ActionSpec, BeginRequest, Engine, EngineError, OperatorAction } from '@assent/engine';
import { type Definition, shippedPolicies } from '@assent/protocol';
import { v7 as uuidv7 } from 'uuid';
import { branch, codeSaga, initiatorTcc, saga, tcc, twoPhaseMessage, under } from '../../../../../libs/engine/test/requests.js';
import type { Answer } from '../../../../../libs/engine/test/scripted-branches.js';
import { World } from '../../../../../libs/engine/test/world.js';
import { MemoryDatabase, MemoryTransactionStore } from '../../../../../test/sim/simulator/stores/index.js';
import { describeAgainInMatrix, runsAllDatabases } from '../../../../../test/support/databases.js';
import { describeAction } from './consequences.js';

const DAY_MS = 86_400_000;
const slow = {
  ...shippedPolicies[0]!,
  name: 'slow',
  deadlineMs: DAY_MS,
  initialIntervalMs: 60_000,
  maxIntervalMs: 60_000,
  pollIntervalMs: 60_000,
};
const brief = { ...slow, name: 'brief', forwardAttempts: 1, endAttempts: 1, onExhausted: 'park' } as const;

const changed = (request: BeginRequest, changes: Partial<Definition>) => ({
  ...request,
  definition: { ...request.definition, ...changes },
});
const message = changed(tcc('g', 'a', 'b'), { pattern: 'message' });
const patterns = {
  saga: saga('g', 'a', 'b'),
  'saga without a compensation': changed(saga('g'), { branches: [branch('a', { compensate: 'none' }), branch('b', { after: ['a'] })] }),
  'saga with a pivot': changed(saga('g'), { branches: [branch('a', { pivot: true }), branch('b', { after: ['a'] })] }),
  'saga as code': codeSaga('g'),
  tcc: tcc('g', 'a', 'b'),
  'tcc of an initiator': initiatorTcc('g'),
  xa: changed(tcc('g', 'a', 'b'), { pattern: 'xa' }),
  message,
  'delayed message': changed(message, { delayMs: DAY_MS }),
  'undecided message': twoPhaseMessage('g'),
  workflow: changed(twoPhaseMessage('g'), {
    dialect: { type: 'workflow', protocol: 'http', headers: {} },
    branches: [branch('mail'), branch('sms', { payload: '{"op":"action","status":"failed"}' })],
  }),
};

/** Sagas as code in which the function has named these things in its first response. */
const named: Readonly<Record<string, object>> = {
  'saga with an inline step': { a: { contract: 'a.work' }, b: { inline: true } },
  'saga with a child': { a: { contract: 'a.work' }, b: { child: 'order.part' } },
  'saga with an undone step': { b: { contract: 'b.work', timeoutMs: 50 }, go: { signal: 'go' } },
  'saga that waits for a signal': { go: { signal: 'go', timeoutMs: DAY_MS / 2 } },
  'saga that sleeps beside a step': { b: { contract: 'b.work' }, nap: { sleepMs: DAY_MS / 2 } },
  'sleeping saga': { nap: { sleepMs: DAY_MS / 2 } },
};
const codeSagas = Object.entries(named).map(([name, steps]) => [name, codeSaga('g', JSON.stringify({ steps }))] as const);

const abort = { kind: 'abort', code: 'x', message: '' } as const;
const retry = { kind: 'retry', branch: null, endsDelay: true } as const;

/** `answer`: of every participant but `a`. `earlier`: actions that lead to the state. */
interface State {
  readonly policy: string;
  readonly answer: Answer;
  readonly earlier: readonly ActionSpec[];
  /** How long the transaction has run. By default, long enough for the timeouts of steps to have taken effect. */
  readonly afterMs?: number;
}

const states = {
  retrying: { policy: 'slow', answer: { kind: 'fails' }, earlier: [] },
  pending: { policy: 'slow', answer: { kind: 'pends' }, earlier: [] },
  'in flight': { policy: 'slow', answer: { kind: 'held' }, earlier: [] },
  parked: { policy: 'brief', answer: { kind: 'fails' }, earlier: [] },
  paused: { policy: 'slow', answer: { kind: 'fails' }, earlier: [{ kind: 'pause' }] },
  'retrying after an abort': { policy: 'slow', answer: { kind: 'fails' }, earlier: [abort] },
  'parked after an abort': { policy: 'brief', answer: { kind: 'fails' }, earlier: [abort] },
  'paused with an abort': { policy: 'slow', answer: { kind: 'fails' }, earlier: [{ kind: 'pause' }, abort] },
  healthy: { policy: 'slow', answer: { kind: 'succeeds' }, earlier: [] },
} satisfies Record<string, State>;

const actionOf = (spec: ActionSpec): OperatorAction => ({ id: uuidv7(), spec, by: 'ada', reason: 'to see', ifVersion: null, metadata: {} });

async function arranged(request: BeginRequest, { policy, answer, earlier, afterMs }: State) {
  const world = new World(
    (nowMs) => new MemoryDatabase(nowMs),
    (database) => new MemoryTransactionStore(database),
  );
  world.database.policies.push(slow, brief);
  world.branches.otherwise((call) => (call.branch === 'a' ? { kind: 'succeeds' } : answer));
  const { steps } = JSON.parse(request.definition.code?.payload ?? '{}') as { readonly steps?: object };
  if (steps !== undefined) world.branches.script('_initiator', 'next', { kind: 'names', steps });
  const { engine } = await world.start('node');
  /** Returns the code of the refusal, or `null`. */
  const run = async (spec: ActionSpec) => {
    const running = engine.runAction('g', actionOf(spec)).then(
      () => null,
      (error: EngineError) => error.code,
    );
    const code = await world.clock.settled(running);
    await world.clock.advance(3_000);
    return code;
  };
  await world.clock.settled(engine.begin(under(policy, request)));
  await world.clock.advance(afterMs ?? (steps === undefined ? 100 : 1_500));
  for (const spec of earlier) await run(spec);
  // From now on no call ends, so only the immediate effect of an action is seen.
  world.branches.otherwise(() => ({ kind: 'held' }));
  const preview = (spec: ActionSpec) => world.clock.settled(engine.previewAction('g', actionOf(spec)));
  return { world, engine, run, preview };
}

async function specsOf(engine: Engine): Promise<readonly ActionSpec[]> {
  const { targets = [], forceTargets = [] } = (await engine.choices('g')).choices.find(({ kind }) => kind === 'resolve') ?? {};
  const resolutions = [...targets, ...forceTargets].flatMap(({ branch: id, op = '' }) =>
    (['succeeded', 'failed'] as const).map((outcome) => ({ kind: 'resolve', branch: id, op, outcome, force: true }) as const),
  );
  return [
    ...[retry, { ...retry, endsDelay: false }, { ...retry, branch: 'b' }, abort, ...resolutions],
    ...(['pause', 'resume', 'settle'] as const).map((kind) => ({ kind })),
    { kind: 'change-policy', policy: { ...slow, name: 'hasty', deadlineMs: 1 } },
    { kind: 'edit-payload', branch: 'b', payload: '{"n":1}' },
    ...['go', 'other'].map((name) => ({ kind: 'signal', name, id: name, payload: '{}' }) as const),
    { kind: 'wake', sleep: null },
  ];
}

/** Outside the matrix, the variants of these patterns skip the states that resemble another one. */
const MAIN_PATTERNS = ['saga', 'tcc', 'message', 'saga with a child'];
const SIMILAR_STATES = ['pending', 'retrying after an abort', 'paused with an abort'];

describeAgainInMatrix.each([...Object.entries(patterns), ...codeSagas])('%s', (pattern, request) => {
  const isTried = (state: string) => runsAllDatabases || MAIN_PATTERNS.includes(pattern) || !SIMILAR_STATES.includes(state);

  it.each(Object.entries(states).filter(([state]) => isTried(state)))(
    'in the state "%s" does what the preview of each action says',
    async (_state, state) => {
      const listed = await arranged(request, state);
      for (const spec of await listed.world.clock.settled(specsOf(listed.engine))) {
        const { world, run, preview } = await arranged(request, state);
        world.database.policies.push({ ...slow, name: 'hasty', deadlineMs: 1 });
        const { refusal, effect, before } = await preview(spec);
        const sentBefore = world.branches.sent.length;
        const refused = await run(spec);
        const sent = world.branches.sent.slice(sentBefore).filter((line) => line.startsWith('g '));
        const calls = sent.map((line) => line.split(' ').slice(1, 3).join(' ')).sort();
        const status = world.statusOf('g');
        // The calls of a child reach no participant. Its answer may follow at once, and so may what depends on that.
        if (effect?.calls.some(({ branch: id }) => effect.code?.children.has(id))) {
          expect([spec, refused, status.slice(0, 5)]).toEqual([spec, null, effect.status.slice(0, 5)]);
          continue;
        }
        expect({ spec, refused, status, calls }).toEqual({
          spec,
          refused: refusal?.code ?? null,
          status: effect?.status ?? before.status,
          calls: effect === null || effect.isPaused ? [] : effect.calls.map(({ branch: id, op }) => `${id} ${op}`).sort(),
        });
        const { consequence, safety } = describeAction(spec.kind, effect);
        if (before.status !== 'active' || effect === null) continue;
        expect([spec, consequence.includes('The transaction aborts, and')]).toEqual([spec, status.startsWith('abort')]);
        if (status !== 'active') expect([spec, safety]).toEqual([spec, 'final']);
      }
    },
  );
});

it('offers only the rollback whose turn it is for a forced resolution', async () => {
  const branches = [branch('a'), branch('b', { after: ['a'], compensate: 'none' }), branch('c', { after: ['b'] })];
  const { world, engine, run } = await arranged(changed(saga('g'), { branches }), { ...states.pending, earlier: [] });
  await run({ kind: 'resolve', branch: 'b', op: 'action', outcome: 'succeeded', force: true });
  await run(abort);
  const { choices } = await world.clock.settled(engine.choices('g'));
  expect(choices.find(({ kind }) => kind === 'resolve')?.forceTargets).toEqual([{ branch: 'c', op: 'compensate' }]);
});

describe('the preview', () => {
  const described = async (request: BeginRequest, state: State, spec: ActionSpec) =>
    describeAction(spec.kind, (await (await arranged(request, state)).preview(spec)).effect);

  it('of a retry says how early a delayed message is sent, and that this is final', async () => {
    expect(await described(patterns['delayed message'], states.healthy, retry)).toMatchObject({
      title: 'Send now',
      consequence: expect.stringContaining('the message is sent 24 h early') as unknown,
      safety: 'final',
    });
  });

  it('of a retry is harmless if it only repeats a call', async () => {
    expect(await described(patterns.saga, states.parked, retry)).toMatchObject({
      consequence: 'Called now, with the retry limit reset: action of b.',
      safety: 'harmless',
    });
  });

  it.each([abort, retry])('of $kind says that an undecided message may be delivered', async (spec) => {
    expect(await described(patterns['undecided message'], states.healthy, spec)).toMatchObject({
      consequence: expect.stringContaining('If it has, the transaction commits and the message is delivered.') as unknown,
      safety: 'final',
    });
  });

  it('of an abort names the steps that stay in effect', async () => {
    expect((await described(patterns['saga without a compensation'], states.parked, abort)).consequence).toContain(
      'rolled back: b. These branches stay in effect, because they have no compensation: a.',
    );
    expect((await described(patterns.workflow, states.healthy, abort)).consequence).toBe(
      'The transaction aborts, and nothing is rolled back. These branches stay in effect, because only the workflow itself can undo its steps: mail.',
    );
  });

  const saying = async (name: string, state: State, spec: ActionSpec) =>
    (await described(codeSagas.find(([one]) => one === name)![1], state, spec)).consequence;

  it('of a signal says whether the saga is waiting for it', async () => {
    const signal = { kind: 'signal', name: 'og', id: 'og', payload: '{}' } as const;
    expect(await saying('saga that waits for a signal', states.healthy, signal)).toMatch(
      /^The saga is not waiting for the signal "og" now/,
    );
  });

  it('of an abort does not promise to roll back a step that is already undone', async () => {
    const { world, preview } = await arranged(codeSagas[2]![1], states['in flight']);
    world.branches.release('b', 'action');
    await world.clock.advance(100);
    world.branches.release('b', 'compensate');
    await world.clock.advance(100);
    expect((await preview(abort)).effect).toMatchObject({ status: 'aborted', rolledBack: [] });
  });

  it('of a retry holds for a step whose time ran out while no node drove its saga', async () => {
    const { world, run, preview } = await arranged(codeSagas[2]![1], { ...states.parked, afterMs: 100 });
    expect((await preview(retry)).effect?.calls).toEqual([{ branch: 'b', op: 'compensate' }]);
    await run(retry);
    expect(world.branches.sent.slice(-2)).toEqual(['g b action 1', 'g b compensate 1']);
  });

  it('of a forced resolution says that an inline step is undone and cannot be sealed', async () => {
    const resolve = { kind: 'resolve', branch: 'b', op: 'run', outcome: 'failed', force: true } as const;
    expect(await saying('saga with an inline step', states.parked, resolve)).toMatch(/"b" has no barrier.*undo of b/);
  });

  it('of a resume says that the transaction is not paused', async () => {
    const { preview } = await arranged(patterns.saga, states.parked);
    expect((await preview({ kind: 'resume' })).unchanged).toBe('Transaction g is not paused.');
  });
});
