/** Operator actions in memory, at rest and at another node. Each is audited with its effect or its refusal. */
import { shippedPolicies } from '@assent/protocol';
import { MemoryDatabase, MemoryTransactionStore } from '../../../../test/sim/simulator/stores/index.js';
import { Gate } from '../../test/gate.js';
import { withOutdatedImage } from '../../test/outdated-image.js';
import { branch, initiatorTcc, saga, under } from '../../test/requests.js';
import { World } from '../../test/world.js';
import type { EngineError } from '../api.js';
import type { ActionSpec, OperatorAction } from './operator-action.js';

const aWorld = () =>
  new World(
    (nowMs) => new MemoryDatabase(nowMs),
    (database) => new MemoryTransactionStore(database),
  );

let asked = 0;

/** An operator action with its own id and the time of the virtual clock. */
function anAction(world: ReturnType<typeof aWorld>, spec: ActionSpec, changes: Partial<OperatorAction> = {}): OperatorAction {
  asked += 1;
  const time = Math.round(world.clock.databaseMs()).toString(16).padStart(12, '0');
  const id = `${time.slice(0, 8)}-${time.slice(8)}-7000-8000-${String(asked).padStart(12, '0')}`;
  return { id, spec, by: 'ada', reason: 'to see', ifVersion: null, metadata: {}, ...changes };
}

const told = (world: ReturnType<typeof aWorld>, gid = 'g') =>
  (world.database.audit.get(gid) ?? []).map(({ principal, action, reason, detail }) => {
    const { outcome, code, version } = JSON.parse(detail) as { outcome: string; code?: string; version: number };
    return [principal, action, reason, outcome, ...(code === undefined ? [] : [code]), version];
  });

/** A saga of one step that is parked after two unanswered calls. */
async function parked() {
  const world = aWorld();
  const patient = shippedPolicies.find(({ name }) => name === 'patient')!;
  world.database.policies.push({ ...patient, name: 'brief', forwardAttempts: 1 });
  const { engine } = await world.start('a');
  world.branches.script('stock', 'action', { kind: 'lost' });
  const request = saga('g', 'stock');
  await world.clock.settled(engine.begin({ ...request, definition: { ...request.definition, policy: { name: 'brief', version: 1 } } }));
  await world.clock.until('it is parked', () => world.row('g').owner === null && world.row('g').version === 2);
  return { world, engine };
}

describe('an operator action', () => {
  it('changes a resting transaction, and writes its audit row with the image', async () => {
    const { world, engine } = await parked();
    const { kind, view } = await world.clock.settled(engine.runAction('g', anAction(world, { kind: 'retry', branch: null })));
    expect([kind, view.version]).toEqual(['done', 3]);
    await world.allFinal(['g']);
    expect(told(world)).toEqual([['ada', 'retry', 'to see', 'done', 2]]);
  });

  it('is audited before the response if it is refused', async () => {
    const { world, engine } = await parked();
    await world.clock.settled(
      engine.runAction('g', anAction(world, { kind: 'resolve', branch: 'stock', op: 'action', outcome: 'succeeded' })),
    );
    await world.allFinal(['g']);
    const late = world.clock.settled(engine.runAction('g', anAction(world, { kind: 'pause' })));
    await expect(late).rejects.toMatchObject({ code: 'already_final', view: { status: 'committed' } });
    expect(told(world).map(([, action, , ...end]) => [action, ...end])).toEqual([
      ['resolve', 'done', 2],
      ['pause', 'refused', 'already_final', 3],
    ]);
  });

  it('stays applied when it is repeated, even if the repeat could not seal the op', async () => {
    const { world, engine } = await parked();
    const action = anAction(world, { kind: 'resolve', branch: 'stock', op: 'action', outcome: 'succeeded' });
    await world.clock.settled(engine.runAction('g', action));
    const refusal = { code: 'not_sealed', detail: 'The participant could not be reached.' };
    await world.clock.settled(engine.auditRefusal('g', { ...action, action: 'resolve', refusal }));
    expect((await world.clock.settled(engine.runAction('g', action))).kind).toBe('done');
    expect(told(world).map(([, , , ...end]) => end.slice(0, 2))).toEqual([
      ['done', 2],
      ['refused', 'not_sealed'],
    ]);
  });

  it('for another version is refused without an effect', async () => {
    const { world, engine } = await parked();
    const stale = engine.runAction('g', anAction(world, { kind: 'retry', branch: 'stock' }, { ifVersion: 1 }));
    await expect(world.clock.settled(stale)).rejects.toMatchObject({ code: 'version_differs' });
    expect([world.row('g').version, told(world).length]).toEqual([2, 1]);
    const { kind } = await world.clock.settled(engine.runAction('g', anAction(world, { kind: 'pause' }, { ifVersion: 2 })));
    expect(kind).toBe('done');
  });

  it('is applied once if several concurrent actions expect the same version', async () => {
    const { world, engine } = await parked();
    const kinds: ActionSpec[] = [{ kind: 'pause' }, { kind: 'abort', code: 'x', message: '' }, { kind: 'retry', branch: null }];
    const asking = kinds.map((kind) => engine.runAction('g', anAction(world, kind, { ifVersion: 2 })));
    const ends = await world.clock.settled(Promise.allSettled(asking));
    expect(ends.map((end) => (end.status === 'fulfilled' ? end.value.kind : (end.reason as EngineError).code))).toEqual([
      'done',
      'version_differs',
      'version_differs',
    ]);
    expect(world.row('g').paused).toBe(true);
  });

  it('is applied or refused however many concurrent requests load the transaction', async () => {
    const { world, engine } = await parked();
    await world.clock.settled(engine.runAction('g', anAction(world, { kind: 'abort', code: 'x', message: '' })));
    await world.allFinal(['g']);
    const many = Array.from({ length: 30 }, (_, n) =>
      n % 2 === 0 ? engine.runAction('g', anAction(world, { kind: 'pause' })) : engine.submit('g', { branches: [], by: 'order' }),
    );
    const ends = await world.clock.settled(Promise.allSettled(many));
    expect(new Set(ends.map((end) => (end.status === 'rejected' ? (end.reason as EngineError).code : end.value.kind)))).toEqual(
      new Set(['already_final', 'coordinator_driven']),
    );
  });

  it('has no effect if the transaction already is in the requested state', async () => {
    const { world, engine } = await parked();
    await world.clock.settled(engine.runAction('g', anAction(world, { kind: 'pause' })));
    const again = await world.clock.settled(engine.runAction('g', anAction(world, { kind: 'pause' })));
    expect([again.kind, again.view.version, again.view.paused]).toEqual(['repeated', 3, true]);
    expect(told(world).map(([, , , outcome]) => outcome)).toEqual(['done', 'repeated']);
  });

  it('is not answered from an outdated image, which another command is about to change', async () => {
    const { world, a, b, gate, registering } = await withOutdatedImage();
    await world.clock.settled(b.engine.runAction('g', anAction(world, { kind: 'pause' })));
    const resuming = a.engine.runAction('g', anAction(world, { kind: 'resume' }));
    await world.clock.advance(5);
    gate.open();
    expect(await world.clock.settled(resuming)).toMatchObject({ kind: 'done', view: { paused: false } });
    await world.clock.settled(registering);
    expect(world.row('g').paused).toBe(false);
  });

  it('can be previewed, which stores nothing', async () => {
    const { world, engine } = await parked();
    const { before, after, refusal } = await world.clock.settled(
      engine.previewAction('g', anAction(world, { kind: 'abort', code: 'x', message: '' })),
    );
    expect([before.status, after?.status, refusal]).toEqual(['active', 'aborting', null]);
    const refused = await world.clock.settled(
      engine.previewAction('g', anAction(world, { kind: 'edit-payload', branch: 'stock', payload: '{"n":1}' })),
    );
    expect([refused.after, refused.refusal?.code]).toEqual([null, 'already_sent']);
    expect([world.row('g').version, told(world)]).toEqual([2, []]);
  });

  it('is listed with its targets, or with the reason why it is not legal', async () => {
    const { world, engine } = await parked();
    const { choices } = await world.clock.settled(engine.choices('g'));
    const shown = choices.map(({ kind, targets, refusal }) => [kind, refusal?.code ?? 'legal', ...targets.map(({ branch: id }) => id)]);
    expect(shown).toEqual([
      ['retry', 'legal', 'stock'],
      ['pause', 'legal'],
      ['resume', 'already_so'],
      ['abort', 'legal'],
      ['change-policy', 'legal'],
      ['resolve', 'legal', 'stock'],
      ['settle', 'not_mixed'],
      ['edit-payload', 'already_sent'],
      ['signal', 'signal_refused'],
      ['wake', 'not_sleeping'],
    ]);
  });
});

describe('a transaction that ended mixed', () => {
  /** A saga whose second step was rejected, and whose first step an operator could not compensate. Its node has stopped since. */
  async function mixed() {
    const world = aWorld();
    world.database.policies.push({ ...shippedPolicies[0]!, name: 'brief', endAttempts: 1 });
    const { engine } = await world.start('a');
    world.branches.script('charge', 'action', { kind: 'refuses', code: 'NO' });
    world.branches.script('stock', 'compensate', { kind: 'fails' });
    await world.clock.settled(engine.begin(under('brief', saga('g', 'stock', 'charge'))));
    await world.clock.until('it is parked', () => (world.database.attention.get('g') ?? []).some(({ kind }) => kind === 'parked'), 60_000);
    const resolution = { kind: 'resolve', branch: 'stock', op: 'compensate', outcome: 'failed' } as const;
    await world.clock.settled(engine.runAction('g', anAction(world, resolution)));
    await world.clock.settled(engine.drain(1_000), 5_000);
    return { world, engine: (await world.start('b')).engine };
  }

  it('needs attention until an operator settles it at any node, and stays mixed', async () => {
    const { world, engine } = await mixed();
    expect(world.database.attention.get('g')).toMatchObject([{ branch: 'stock', kind: 'mixed' }]);
    const { finishedAtMs, version } = world.row('g');
    const settling = anAction(world, { kind: 'settle' });
    const answers = [
      await world.clock.settled(engine.runAction('g', settling)),
      await world.clock.settled(engine.runAction('g', settling)),
    ];
    expect(answers.map(({ kind, view }) => [kind, view.version, view.mixed])).toEqual([
      ['done', version + 1, true],
      ['done', version + 1, true],
    ]);
    expect(world.database.attention.get('g') ?? []).toEqual([]);
    expect(world.row('g')).toMatchObject({ status: 'aborted', mixed: true, owner: null, dueAtMs: null, finishedAtMs });
    const again = await world.clock.settled(engine.runAction('g', anAction(world, { kind: 'settle' })));
    expect([again.kind, again.view.version]).toEqual(['repeated', version + 1]);
    expect(told(world).map(([, action, , outcome]) => [action, outcome])).toEqual([
      ['resolve', 'done'],
      ['settle', 'done'],
      ['settle', 'repeated'],
    ]);
  });
});

describe('an operator action at a node that does not drive the transaction', () => {
  async function drivenByB() {
    const world = aWorld();
    const a = await world.start('a');
    const b = await world.start('b');
    await world.clock.settled(b.engine.begin(initiatorTcc('g')));
    world.branches.script('debit', 'try', { kind: 'held' });
    const registering = b.engine.register('g', { branch: branch('debit', { hash: 'd' }), waitMs: 30_000 });
    await world.clock.until('b drives it', () => world.branches.sent.length === 1);
    return { world, a, b, registering };
  }

  it('is applied once by the owner, and audited with its effect', async () => {
    const { world, a, registering } = await drivenByB();
    const { kind, view } = await world.clock.settled(a.engine.runAction('g', anAction(world, { kind: 'pause' })), 5_000);
    expect([kind, view.paused, world.database.commands.size]).toEqual(['done', true, 0]);
    expect(told(world).map(([, ...action]) => action.slice(0, 3))).toEqual([['pause', 'to see', 'done']]);
    world.branches.release('debit', 'try');
    await world.clock.settled(registering, 60_000);
  });

  it('is applied by the owner even if its id was generated hours ago, as for jobs', async () => {
    const { world, a, b, registering } = await drivenByB();
    const action = anAction(world, { kind: 'pause' }, { id: '00000000-0001-7000-8000-000000000001' });
    expect((await world.clock.settled(a.engine.runAction('g', action), 5_000)).kind).toBe('done');
    expect(b.monitor.alarms).toEqual([]);
    world.branches.release('debit', 'try');
    await world.clock.settled(registering, 60_000);
  });

  it('is answered as recorded if the owner does not respond', async () => {
    const { world, a, b, registering } = await drivenByB();
    void registering.catch(() => undefined);
    world.crash(b);
    const { kind, view } = await world.clock.settled(a.engine.runAction('g', anAction(world, { kind: 'pause' })), 4_000);
    expect([kind, view.paused]).toEqual(['recorded', false]);
    await world.clock.until('it is carried out by whoever takes over', () => world.row('g').paused, 60_000);
    expect(told(world).map(([, action, , outcome]) => [action, outcome])).toEqual([['pause', 'done']]);
  });

  it('is answered as recorded only once its row is stored, even if it is resent', async () => {
    const { world, a, b, registering } = await drivenByB();
    void registering.catch(() => undefined);
    world.crash(b);
    const action = anAction(world, { kind: 'pause' });
    const flush = jest.spyOn(a.store, 'flush').mockResolvedValue({ kind: 'unknown', message: 'no standby' });
    await expect(world.clock.settled(a.engine.runAction('g', action))).rejects.toMatchObject({ code: 'outcome_unknown' });
    flush.mockRestore();
    await world.clock.until('its row is stored', () => world.database.commands.size === 1);
    const resent = await world.clock.settled(a.engine.runAction('g', action));
    expect(resent.kind).toBe('recorded');
  });

  it('is refused at once according to the durable image', async () => {
    const { world, a, registering } = await drivenByB();
    const asking = a.engine.runAction('g', anAction(world, { kind: 'edit-payload', branch: 'nobody', payload: '{}' }));
    await expect(world.clock.settled(asking)).rejects.toMatchObject({ code: 'unknown_branch' });
    expect(told(world).map(([, action, , outcome]) => [action, outcome])).toEqual([['edit-payload', 'refused']]);
    world.branches.release('debit', 'try');
    await world.clock.settled(registering, 60_000);
  });
});

describe('the list of actions', () => {
  it('shows the durable image, and judges actions by the newer state in memory', async () => {
    const gate = new Gate();
    const world = new World(
      (nowMs) => new MemoryDatabase(nowMs),
      (database) => new MemoryTransactionStore(database, async (operation) => (operation === 'flush' ? gate.passed : undefined)),
    );
    const { engine } = await world.start('a');
    world.branches.script('stock', 'action', { kind: 'held' });
    await world.clock.settled(engine.begin(saga('g', 'stock')));
    gate.close();
    const aborting = engine.runAction('g', anAction(world, { kind: 'abort', code: 'aborted_by_request', message: 'no' }));
    await world.clock.advance(5);
    const { view, choices } = await world.clock.settled(engine.choices('g'));
    expect([view.status, view.version, view.decision]).toEqual(['active', 1, null]);
    expect(choices.find(({ kind }) => kind === 'abort')?.refusal).toMatchObject({ code: 'already_so' });
    gate.open();
    await world.clock.settled(aborting);
    expect((await world.clock.settled(engine.choices('g'))).view.status).toBe('aborting');
  });
});

describe('a queued call', () => {
  /** A step that was submitted and has not left when an operator intervenes. */
  async function waiting() {
    const world = aWorld();
    const { engine } = await world.start('a');
    const left: { readonly payload: string; readonly timeoutMs: number }[] = [];
    world.branches.otherwise(({ payload, timeoutMs }) => {
      left.push({ payload, timeoutMs });
      return { kind: 'succeeds' };
    });
    world.branches.queueCalls('stock');
    await world.clock.settled(engine.begin(saga('g', 'stock')));
    return { world, engine, left };
  }

  it('is sent with a payload that was edited meanwhile', async () => {
    const { world, engine, left } = await waiting();
    await world.clock.settled(engine.runAction('g', anAction(world, { kind: 'edit-payload', branch: 'stock', payload: '{"n":2}' })));
    world.branches.sendQueuedCalls();
    await world.allFinal(['g']);
    expect(left.map(({ payload }) => payload)).toEqual(['{"n":2}']);
  });

  it('is sent under a policy that was changed meanwhile', async () => {
    const { world, engine, left } = await waiting();
    const policy = shippedPolicies.find(({ name }) => name === 'flash-sale')!;
    await world.clock.settled(engine.runAction('g', anAction(world, { kind: 'change-policy', policy })));
    world.branches.sendQueuedCalls();
    await world.allFinal(['g']);
    expect(left.map(({ timeoutMs }) => timeoutMs)).toEqual([policy.forwardTimeoutMs]);
  });
});

describe('a transaction that the state machine cannot continue', () => {
  it('is listed as needing attention', async () => {
    const world = aWorld();
    const { engine } = await world.start('a');
    world.branches.script('stock', 'action', { kind: 'held' });
    await world.clock.settled(engine.begin(saga('g', 'stock')));
    const row = world.row('g');
    await world.clock.settled(engine.drain(1_000), 5_000);
    world.database.transactions.set('g', { ...row, definition: '{}', owner: null, dueAtMs: 0 });
    await world.start('b');
    await world.clock.until('it is shown', () => (world.database.attention.get('g') ?? []).length > 0, 60_000);
    expect(world.database.attention.get('g')).toMatchObject([{ branch: '', kind: 'parked', code: 'protocol_bug' }]);
  });
});
