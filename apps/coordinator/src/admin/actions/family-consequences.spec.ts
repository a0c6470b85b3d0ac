/** Runs random actions on generated families of sagas, and compares each preview and approval check with what then happens. */
import type { ActionPreview, ActionSpec, Engine, EngineError } from '@assent/engine';
import { attentionOf, isFinal, type Policy, sleepsAfter, type Transaction } from '@assent/protocol';
import { expectLeftAlone, lastingStepsOf, outcomeOfRerun, risksAbort } from '../../../../../libs/engine/test/action-rules.js';
import { Family, type Plan } from '../../../../../libs/engine/test/family.js';
import { byHand, step } from '../../../../../libs/engine/test/sagas.js';
import { SeededRandom } from '../../../../../test/support/random.js';
import { actionNames } from './catalogue.js';
import { describeAction } from './consequences.js';
import { checkApproval } from './safeguards.js';

const FAMILIES = Number(process.env.GENERATED_FAMILIES ?? 40);
const ACTIONS_PER_FAMILY = 10;
const DAY_MS = 86_400_000;

type Pick = <Item>(items: readonly Item[]) => Item;

function planOf(pick: Pick, depth: number, isHeld: boolean): Plan {
  const member = (place: string): readonly [string, object] => {
    const child = (more: object) => ({ child: 'order.part', payload: planOf(pick, depth + 1, Object.keys(more).length === 0), ...more });
    const leaves: readonly (() => readonly [string, object])[] = [
      () => [`${pick(['fine', 'broken', 'sticky'])}${place}`, pick([step('shop'), { inline: true }])],
      () => [`nap${place}`, { sleepMs: DAY_MS }],
      () => [`wait${place}`, { signal: `wait${place}`, ...pick([{}, { timeoutMs: DAY_MS }]) }],
    ];
    if (pick([0, 1, 2, 3]) <= depth) return pick([leaves[0]!, ...leaves])();
    return [`part${place}`, child(pick([{}, {}, { compensate: 'none' }, { detached: true }]))];
  };
  const group = (name: string) => Object.fromEntries(['0', '1'].slice(pick([0, 0, 1])).map((place) => member(name + place)));
  const pivot = !isHeld && pick([false, false, false, true]) ? [{ pivot: step('shop', { pivot: true }) }] : [];
  return { groups: [...pivot, group('a'), ...(pick([true, false]) ? [group('b')] : [])] };
}

/** The policies of the family, and three with a deadline: one that has always passed, and two that are never reached. */
function policiesOf({ policies }: Family): readonly Policy[] {
  const deadlines = { passed: 1, week: 7 * DAY_MS, month: 30 * DAY_MS };
  return [...policies, ...Object.entries(deadlines).map(([name, deadlineMs]) => ({ ...policies[0]!, name, deadlineMs }))];
}

const RERUN = { kind: 'rerun', accept: ['*'] } as const;

async function specOf(family: Family, gid: string, pick: Pick): Promise<ActionSpec> {
  const { view, choices } = await family.world.clock.settled(family.engine.choices(gid));
  if (view.status === 'aborted' && pick([true, false])) return RERUN;
  const { targets = [], forceTargets = [] } = choices.find(({ kind }) => kind === 'resolve') ?? {};
  const reach = pick([{}, { children: true }] as const);
  const branch = pick([...view.branches.map(({ id }) => id), 'missing']);
  const resolved = targets.length + forceTargets.length === 0 ? { branch } : pick([...targets, ...forceTargets]);
  const outcome = pick([{ outcome: 'failed' }, { outcome: 'succeeded' }, { outcome: 'succeeded', result: '7' }] as const);
  const name = pick([...(view.waitsFor ?? []).flatMap((wait) => wait.name ?? []), 'other']);
  const resolve = { kind: 'resolve', op: 'none', ...resolved, ...outcome, force: true } as const;
  return pick<ActionSpec>([
    ...(['pause', 'resume', 'resume', 'settle'] as const).map((kind) => ({ kind })),
    RERUN,
    ...[resolve, resolve],
    { kind: 'abort', code: 'x', message: '' },
    { kind: 'retry', branch: pick([null, null, branch]) },
    { kind: 'abort', code: 'x', message: '', ...reach, ...pick([{}, { force: true }] as const) },
    { kind: 'change-policy', policy: pick(policiesOf(family)), ...reach },
    { kind: 'wake', sleep: null, ...reach },
    { kind: 'lower-version', to: 0 },
    { kind: 'signal', name, id: name, payload: '{}' },
    { kind: 'edit-payload', branch, payload: '{"groups":[]}' },
  ]);
}

/** One action that has run. `members` are the saga and its descendants, found by their links to their parents. */
interface Trial {
  readonly spec: ActionSpec;
  readonly preview: ActionPreview;
  readonly members: readonly { readonly before: Transaction; readonly after: Transaction; readonly calls: readonly string[] }[];
  readonly nowMs: number;
}

const isAborted = ({ decision }: Transaction) => decision?.kind === 'abort';
const parkedIn = (tx: Transaction) => attentionOf(tx, 'in memory', () => '').filter(({ kind }) => kind === 'parked');

function expectAsPreviewed({ spec, preview, members, nowMs }: Trial): void {
  const listed = preview.effect?.family?.flatMap(({ descendants }) => descendants) ?? [];
  const isBlocked = members.some(({ after }) => after.paused !== null || parkedIn(after).length > 0);
  for (const { before, after, calls } of members) {
    const { gid } = before;
    const entry = listed.find((one) => one.gid === gid);
    const effect = gid === preview.before.gid ? preview.effect : entry?.effect;
    const promised = effect?.isPaused === false ? effect.calls.filter(({ branch }) => !effect.code?.children.has(branch)) : [];
    expect(calls).toEqual(expect.arrayContaining(promised.map(({ branch, op }) => `${branch} ${op}`)));
    if (effect?.decides) expect(after.decision?.kind).toBe(effect.decides);
    if (entry?.treatment === 'follows' && !isBlocked) expect(after.status).toBe('aborted');
    if (spec.kind === 'abort' && !effect && !isFinal(before.status) && !isAborted(before)) {
      expect(entry).toBeDefined();
      if (entry?.treatment !== 'follows') expect(isAborted(after)).toBe(false);
    }
    const woken = sleepsAfter(before, nowMs).filter(({ id }) => after.journal?.ended.some((ended) => ended.id === id));
    expect(woken.map(({ id }) => id)).toEqual(effect?.code?.woken.map(({ id }) => id) ?? []);
  }
}

/** The documented reach of each action, stated without the preview. */
function expectReach({ spec, members, nowMs }: Trial): void {
  const reachesAll = 'children' in spec;
  for (const [place, { before, after, calls }] of members.entries()) {
    if (isFinal(before.status)) continue;
    if (spec.kind === 'pause') expect([after.paused !== null, calls]).toEqual([true, []]);
    if (spec.kind === 'resume' && place > 0 && before.paused !== null && before.paused.via === undefined && !isFinal(after.status))
      expect(after.paused).toEqual(before.paused);
    if (
      spec.kind === 'resume' &&
      members.slice(1).every((one) => one.before.paused === null || one.before.paused.via === members[0]!.before.gid)
    )
      expect(after.paused).toBeNull();
    if (spec.kind === 'change-policy')
      expect(after.definition.policy.name).toBe((reachesAll || place === 0 ? spec : before.definition).policy.name);
    if (spec.kind === 'wake' && reachesAll)
      for (const { id } of sleepsAfter(before, nowMs)) expect(sleepsAfter(after, nowMs).map((one) => one.id)).not.toContain(id);
    if (spec.kind !== 'retry' || spec.branch !== null || before.paused !== null) continue;
    for (const { branch, op } of parkedIn(before)) if (/^(broken|sticky)/.test(branch)) expect(calls).toContain(`${branch} ${op}`);
  }
}

/** What an action must not reach. `members` and `everyone` are the states before it. */
function expectLimits(family: Family, spec: ActionSpec, members: readonly Transaction[], everyone: readonly Transaction[]): void {
  for (const before of everyone) {
    const at = members.findIndex(({ gid }) => gid === before.gid);
    const place = at < 0 ? 'elsewhere' : at === 0 ? 'named' : 'below';
    expectLeftAlone(spec, { before, after: family.stored(before.gid), place }, family.world.clock.databaseMs());
  }
  const all = family.all();
  const linked = all.flatMap(({ gid, definition: { rerunAs, code } }) => (rerunAs ? `${rerunAs} ${gid} ${code?.payload}` : []));
  expect(all.flatMap(({ gid, definition: { rerunOf, code } }) => (rerunOf ? `${gid} ${rerunOf} ${code?.payload}` : []))).toEqual(linked);
}

async function runAndCompare(family: Family, engine: Engine, spec: ActionSpec, preview: ActionPreview): Promise<void> {
  const { clock, branches } = family.world;
  const { gid } = preview.before;
  const [states, sentBefore, audited] = [family.membersOf(gid), branches.calls.length, family.applied()];
  const everyone = family.all();
  const end = await family.act(spec, gid, engine).then(
    ({ kind }) => kind,
    (error: EngineError) => error.code,
  );
  await family.settle();
  expect(end).toBe(preview.refusal?.code ?? (preview.unchanged === null ? 'done' : 'repeated'));
  expectLimits(family, spec, states, everyone);
  if (spec.kind === 'rerun') expect(end).toBe(outcomeOfRerun(states[0]!, everyone));
  if (spec.kind === 'rerun' && end === 'done')
    expect(preview.doubts?.map(({ name }) => name)).toEqual(expect.arrayContaining([...lastingStepsOf(states)]));
  const changed =
    preview.effect?.family?.flatMap(({ descendants }) => descendants).filter(({ treatment }) => treatment === 'changed') ?? [];
  const reached = new Set(family.applied().flatMap((row) => (audited.includes(row) ? [] : row.gid)));
  const promised = new Set(end === 'done' ? [gid, ...changed.map((one) => one.gid)] : []);
  if (spec.kind === 'rerun' && end === 'done') promised.add(family.stored(gid).definition.rerunAs!);
  // The compensation by its parent may abort a held child before the action reaches it.
  if (spec.kind === 'abort') expect([...promised]).toEqual(expect.arrayContaining([...reached]));
  else expect(reached).toEqual(promised);
  if (preview.refusal !== null) return;
  const sent = branches.calls.slice(sentBefore);
  const members = states.map((before) => {
    const calls = sent.filter((call) => call.gid === before.gid).map(({ branch, op }) => `${branch} ${op}`);
    return { before, after: family.stored(before.gid), calls };
  });
  const trial = { spec, preview, members, nowMs: clock.databaseMs() };
  expectAsPreviewed(trial);
  expectReach(trial);
}

const abortRule = { requiredApproval: async (actions: readonly string[]) => (actions.includes('abort') ? { ttlMs: 1 } : null) };

async function needsApproval(spec: ActionSpec, preview: ActionPreview): Promise<boolean> {
  return (await checkApproval(abortRule, { action: spec.kind, parameters: {} }, 'operator', async () => preview)).required !== null;
}

/** Previews every change of policy. It needs an approval if it may abort a saga, and never if the new policy cannot abort any. */
async function expectApprovalOfPolicies(family: Family, seen: Set<string>): Promise<void> {
  const members = family.membersOf('g');
  for (const policy of policiesOf(family)) {
    for (const reach of [{}, { children: true }] as const) {
      const spec = { kind: 'change-policy', policy, ...reach } as const;
      const isHarmless = policy.deadlineMs === null && policy.onExhausted === 'park';
      if (!isHarmless && !risksAbort(spec, members)) continue;
      const preview = await family.world.clock.settled(family.engine.previewAction('g', byHand(spec)));
      expect([policy.name, reach, await needsApproval(spec, preview)]).toEqual([policy.name, reach, !isHarmless]);
      if (!isHarmless) seen.add(risksAbort(spec, members.slice(0, 1)) ? `risk of ${policy.name}` : 'risk to children only');
    }
  }
}

/** With an even seed, nobody approves anything. The functions never abort by themselves, so no saga may then abort. */
async function tryFamily(seed: number, seen: Set<string>): Promise<void> {
  const random = new SeededRandom(seed);
  const pick: Pick = (items) => items[Math.floor(random.fraction() * items.length)]!;
  const family = await Family.settled(planOf(pick, 0, false));
  family.world.database.policies.push(...policiesOf(family).slice(family.policies.length));
  const engines = [family.engine, (await family.world.start('b')).engine];
  const running = family.membersOf('g').filter(({ status }) => !isFinal(status));
  if (seed % 3 === 0 && running.length > 0) await family.act({ kind: 'pause' }, pick(running).gid);
  const story: string[] = [];
  try {
    for (let turn = 0; turn < ACTIONS_PER_FAMILY; turn += 1) {
      const [gid, engine] = [pick(['g', pick(family.membersOf('g')).gid]), pick(engines)];
      const spec = await specOf(family, gid, pick);
      const preview = await family.world.clock.settled(engine.previewAction(gid, byHand(spec)));
      if (seed % 2 === 0 && (await needsApproval(spec, preview))) continue;
      story.push(
        `${gid} ${JSON.stringify(spec).slice(0, 120)}: ${preview.refusal?.code ?? describeAction(spec.kind, preview.effect).consequence}`,
      );
      await runAndCompare(family, engine, spec, preview);
      if (seed % 2 === 0)
        expect(
          family
            .membersOf('g')
            .filter(isAborted)
            .map(({ decision }) => decision),
        ).toEqual([]);
      seen.add(spec.kind);
      if (spec.kind === 'rerun') seen.add(`rerun ${preview.refusal?.code ?? (preview.unchanged === null ? 'done' : 'repeated')}`);
      for (const { treatment } of preview.effect?.family?.[0]?.descendants ?? []) seen.add(`${spec.kind} ${treatment}`);
    }
    await expectApprovalOfPolicies(family, seen);
  } catch (cause) {
    throw new Error(`Family ${seed}, after:\n${story.join('\n')}`, { cause });
  }
}

it('does to a family what the preview says, and aborts no saga without the approval that a rule requires', async () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= FAMILIES; seed += 1) await tryFamily(seed, seen);
  const passedOn = ['pause', 'resume', 'retry', 'abort', 'wake', 'change-policy'].map((action) => `${action} changed`);
  const reruns = ['done', 'repeated', 'not_rerunnable'].map((outcome) => `rerun ${outcome}`);
  const risks = ['risk of week', 'risk of aborts', 'risk to children only'];
  const cases = [...actionNames, ...passedOn, ...reruns, ...risks, 'abort follows', 'abort not_included', 'resume own_pause'];
  expect(cases.filter((one) => !seen.has(one))).toEqual([]);
}, 400_000);
