/** During a rolling upgrade or downgrade, the requests of one TCC order reach released and current engines in any sequence. */
import { noHints } from '@assent/engine';
import { type Definition, noFailpoints } from '@assent/protocol';
import { commitPivot, triedOrder } from '../../libs/engine/test/commit-pivot.js';
import { RecordingMonitor } from '../../libs/engine/test/recording-monitor.js';
import { branch, initiatorTcc } from '../../libs/engine/test/requests.js';
import { aTroubledWorld, many, type TroubledWorld } from '../../libs/engine/test/troubled-world.js';
import { ProcessClock } from '../../libs/engine/test/virtual-clock.js';
import { type Build, currentBuild, hasRelease, releasedBuild } from '../sim/sagas/invariants/builds.js';

const releases = {
  '0.4.0': '30150dad',
  '0.5.0': '804ccf84',
  '0.6.0': '47625960',
  '0.7.0': 'fa48554d',
  '0.8.0': '86f81faf',
  '0.9.0': '1075dae7',
  '0.10.0': 'ed75a21b',
  '0.11.0': '2af92d61f',
};
const ids = ['order', 'stock', 'payment'];
const ages = ['old', 'new'] as const;
type Age = (typeof ages)[number];

/** Much shorter than a lease, so a request that needs a takeover fails. */
const PROMPTLY_MS = 1_500;

function routesOf(requests: number): Age[][] {
  return requests === 0 ? [[]] : routesOf(requests - 1).flatMap((route) => ages.map((age) => [...route, age]));
}

/** The nodes of the start, the three registrations and the decision. */
const mixedRoutes = routesOf(5).filter((route) => new Set(route).size === 2);

async function startNode(world: TroubledWorld, nodeName: Age, { Engine, MemoryTransactionStore }: Build) {
  const clock = new ProcessClock(world.clock);
  const ports = {
    store: new MemoryTransactionStore(world.database),
    invoker: world.branches.invokerFor(nodeName, clock),
    clock,
    random: world.random,
    monitor: new RecordingMonitor(),
    failpoints: noFailpoints,
    hints: noHints,
  };
  const engine = new Engine(ports, { nodeName });
  await world.clock.settled(engine.start());
  return { engine, crash: () => clock.stop() };
}

async function anOrder(released: Build, begunAt: Age, more: Partial<Definition> = {}) {
  const world = aTroubledWorld();
  const nodes = { old: await startNode(world, 'old', released), new: await startNode(world, 'new', currentBuild) };
  await world.clock.advance(1_000);
  const start = initiatorTcc('g');
  await world.clock.settled(nodes[begunAt].engine.begin({ ...start, definition: { ...start.definition, ...more } }));
  const register = (age: Age, id: string) => nodes[age].engine.register('g', { branch: branch(id, { hash: id }), waitMs: 30_000 });
  const promptly = <Value>(request: Promise<Value>) => world.clock.settled(request, PROMPTLY_MS);
  const decide = async (age: Age, op: 'confirm' | 'cancel', branches = ids) => {
    const { engine } = nodes[age];
    if (op === 'confirm') await promptly(engine.submit('g', { branches, by: 'local' }));
    else await promptly(engine.abort('g', { code: 'aborted_by_request', message: 'changed my mind', by: 'local' }));
    await world.allFinal(['g'], PROMPTLY_MS);
    return { status: world.statusOf('g'), calls: world.branches.sent.toSorted() };
  };
  return { world, nodes, register, promptly, decide };
}

function eachCalledOnce(op: 'confirm' | 'cancel', branches = ids) {
  const calls = branches.flatMap((id) => [`g ${id} try 1`, `g ${id} ${op} 1`]);
  return { status: op === 'confirm' ? 'committed' : 'aborted', calls: calls.sort() };
}

for (const [version, commit] of Object.entries(releases)) {
  (hasRelease(commit) ? describe : describe.skip)(`a node of ${version} and a current one`, () => {
    let released: Build;
    beforeAll(() => {
      released = releasedBuild(commit);
    });

    it.each(['confirm', 'cancel'] as const)('try and %s each branch once, whichever of them gets each request', async (op) => {
      for (const route of mixedRoutes) {
        const { register, promptly, decide } = await anOrder(released, route[0]!);
        for (const [index, id] of ids.entries()) {
          const { forward } = await promptly(register(route[index + 1]!, id));
          expect({ route, outcome: forward?.outcome }).toEqual({ route, outcome: 'succeeded' });
        }
        const end = await decide(route[4]!, op);
        expect({ route, ...end }).toEqual({ route, ...eachCalledOnce(op) });
      }
    });

    it.each(ages)('share twelve concurrent branches of an order of the %s node', async (age) => {
      const { register, promptly, decide } = await anOrder(released, age);
      const twelve = many(12, 'b');
      await promptly(Promise.all(twelve.map((id, index) => register(ages[index % 2]!, id))));
      const end = await decide(age, 'confirm', twelve);
      expect(end).toEqual(eachCalledOnce('confirm', twelve));
    });

    it('keep the tags of an order whose branches and decision go to the old one', async () => {
      const { world, register, promptly, decide } = await anOrder(released, 'new', { tags: ['customer:ada'] });
      for (const id of ids) await promptly(register('old', id));
      const end = await decide('old', 'confirm');
      expect(end).toEqual(eachCalledOnce('confirm'));
      expect(JSON.parse(world.row('g').definition)).toMatchObject({ tags: ['customer:ada'] });
    });

    it('need no takeover if the current one dies between two tries', async () => {
      const { world, nodes, register, promptly, decide } = await anOrder(released, 'new');
      await promptly(register('new', 'order'));
      await world.clock.until('it is handed back', () => world.row('g').owner === null, 50);
      nodes.new.crash();
      for (const id of ids) await promptly(register('old', id));
      const end = await decide('old', 'confirm');
      expect(end).toEqual(eachCalledOnce('confirm'));
    });
  });
}

(hasRelease('fa48554d') ? describe : describe.skip)("a node of 0.7.0 and the initiator's pivot", () => {
  let released: Build;
  beforeAll(() => {
    released = releasedBuild('fa48554d');
  });

  it.each([
    [{ kind: 'succeeds' }, 'committed', 'confirm'],
    [{ kind: 'refuses', code: 'rolled_back' }, 'aborted', 'cancel'],
  ] as const)('takes it over, ignores the deadline and an abort, and follows the answer %j', async (answer, status, op) => {
    const { world, nodes, promptly } = await anOrder(released, 'new');
    await triedOrder(world, nodes.new.engine, 'g');
    await promptly(nodes.new.engine.register('g', commitPivot()));
    world.branches.otherwise(() => ({ kind: 'fails' }));
    nodes.new.crash();
    await world.clock.advance(60_000);
    const aborting = promptly(nodes.old.engine.abort('g', { code: 'aborted_by_request', message: '', by: 'local' }));
    await expect(aborting).rejects.toMatchObject({ code: 'past_pivot' });

    world.branches.otherwise((call) => (call.op === 'try' ? answer : { kind: 'succeeds' }));
    await world.allFinal(['g'], 60_000);
    expect(world.statusOf('g')).toBe(status);
    expect(world.branches.sent.filter((line) => line.includes('stock'))).toEqual(['g stock try 1', `g stock ${op} 1`]);
  });

  it('leaves a pivot that is forwarded to it unacknowledged', async () => {
    const { world, nodes } = await anOrder(released, 'old');
    world.branches.script('stock', 'try', { kind: 'held' });
    await triedOrder(world, nodes.old.engine, 'g');
    const registering = world.clock.settled(nodes.new.engine.register('g', commitPivot()));
    await expect(registering).rejects.toMatchObject({ code: 'outcome_unknown' });
    expect(world.row('g').definition).not.toContain('_commit');
  });
});
