/** Sagas without a policy, and busy steps, while nodes of 0.11.0 and current ones take over from each other. */
import { type BeginRequest, noHints } from '@assent/engine';
import { noFailpoints, shippedPolicies } from '@assent/protocol';
import * as currentApi from '@assent/transport/api';
import { RecordingMonitor } from '../../libs/engine/test/recording-monitor.js';
import { byHand, responds, step } from '../../libs/engine/test/sagas.js';
import type { Answer } from '../../libs/engine/test/scripted-branches.js';
import { aTroubledWorld } from '../../libs/engine/test/troubled-world.js';
import { ProcessClock } from '../../libs/engine/test/virtual-clock.js';
import { type Build, currentBuild, hasRelease, releasedExports } from '../sim/sagas/invariants/builds.js';

type Coordinator = Pick<Build, 'Engine' | 'MemoryTransactionStore'> & typeof currentApi;

const ENTRY = `
  export * from './libs/transport/src/api/index.js';
  export { Engine } from './libs/engine/src/index.js';
  export { MemoryTransactionStore } from './libs/testing/src/memory/index.js';`;
const MINUTE_MS = 60_000;
const ALLOWED = { limits: { branches: 10, payloadBytes: 1_000 }, checkContract: () => undefined, checkUrl: () => null };
const STARTS = { list: { branches: [{ id: 'pay', contract: 'payment.work' }] }, function: { code: { contract: 'order.checkout' } } };
const FAILS = { kind: 'fails' } as const;

/** What the API of a build makes of a start without a policy. */
function requestOf(api: Coordinator, start: object): BeginRequest {
  const body = api.readBegin({ gid: 'g', pattern: 'saga', ...start });
  const policy = shippedPolicies.find(({ name }) => name === api.DEFAULT_POLICIES.saga)!;
  const [contentHash, definition] = [api.contentHash(api.contentOfBegin(body)), api.definitionOf(body, policy, ALLOWED)];
  return { gid: 'g', name: 'checkout', businessKey: null, createdBy: 'local', contentHash, definition };
}

/** One database, whose node can be replaced. The function declares `limits` and requests the step `pay`. */
function aShop(limits?: object) {
  const world = aTroubledWorld();
  const service: { pay: Answer; isFunctionDown: boolean } = { pay: FAILS, isFunctionDown: false };
  world.branches.otherwise(({ op, payload }) => {
    if (op !== 'next') return op === 'action' ? service.pay : { kind: 'succeeds' };
    if (service.isFunctionDown) return FAILS;
    return responds(payload.includes('"pay"') ? { end: {} } : { steps: { pay: step('payment') }, limits });
  });
  let clock: ProcessClock | undefined;
  const deploy = async (build: Coordinator) => {
    clock?.stop();
    clock = new ProcessClock(world.clock);
    const [store, invoker] = [new build.MemoryTransactionStore(world.database), world.branches.invokerFor('only', clock)];
    const ports = {
      store,
      invoker,
      clock,
      random: world.random,
      monitor: new RecordingMonitor(),
      failpoints: noFailpoints,
      hints: noHints,
    };
    const engine = new build.Engine(ports, { nodeName: 'only' });
    await world.clock.settled(engine.start());
    const begin = async (start: object) => {
      const result = await world.clock.settled(engine.begin(requestOf(build, start)));
      await world.clock.advance(2_000);
      return result;
    };
    const ended = async () => {
      await world.allFinal(['g'], 20 * MINUTE_MS);
      return world.clock.settled(engine.get('g'));
    };
    return { engine, begin, ended };
  };
  return { world, service, deploy };
}

(hasRelease() ? describe : describe.skip)('a node of 0.11.0 and a current one', () => {
  const current: Coordinator = { ...currentBuild, ...currentApi };
  let released: Coordinator;
  beforeAll(() => {
    released = releasedExports(ENTRY);
  });

  describe.each(Object.entries(STARTS))('with a %s', (_kind, start) => {
    it.each([
      ['commits', { kind: 'succeeds' }, 'committed'],
      ['aborts at its deadline', FAILS, 'aborted'],
    ] as const)('a stored saga keeps standard and %s, and its start can be repeated', async (_what, pay, status) => {
      const { service, deploy } = aShop();
      await (await deploy(released)).begin(start);
      const upgraded = await deploy(current);
      service.pay = pay;
      expect(await upgraded.begin(start)).toMatchObject({ kind: 'repeated' });
      expect(await upgraded.ended()).toMatchObject({ status, policy: { name: 'standard' } });
    });

    it('the old node takes over a new saga, which outlasts an outage, and repeats its start', async () => {
      const { world, service, deploy } = aShop();
      await (await deploy(current)).begin(start);
      const old = await deploy(released);
      await world.clock.advance(2 * MINUTE_MS);
      service.pay = { kind: 'succeeds' };
      expect(await old.begin(start)).toMatchObject({ kind: 'repeated' });
      expect(await old.ended()).toMatchObject({ status: 'committed', policy: { name: 'patient' } });
    });
  });

  it('the old node enforces the limits that a saga has adopted', async () => {
    const { deploy } = aShop({ policy: 'endless', deadlineMs: MINUTE_MS });
    await (await deploy(current)).begin(STARTS.function);
    const ended = await (await deploy(released)).ended();
    expect(ended).toMatchObject({ status: 'aborted', policy: { name: 'endless' }, decision: { reason: { code: 'deadline' } } });
  });

  it('the old node ignores the limits that an upgraded service declares', async () => {
    const { service, deploy } = aShop({ policy: 'endless' });
    service.pay = { kind: 'succeeds' };
    const old = await deploy(released);
    await old.begin(STARTS.function);
    expect(await old.ended()).toMatchObject({ status: 'committed', policy: { name: 'standard' } });
  });

  it('a stored saga keeps standard although its function first responds after the upgrade', async () => {
    const { service, deploy } = aShop({ policy: 'endless' });
    service.isFunctionDown = true;
    await (await deploy(released)).begin(STARTS.function);
    const upgraded = await deploy(current);
    Object.assign(service, { isFunctionDown: false, pay: { kind: 'succeeds' } });
    expect(await upgraded.ended()).toMatchObject({ status: 'committed', policy: { name: 'standard' } });
  });

  it('a policy that an operator has chosen at the old node wins over the declared one', async () => {
    const { world, service, deploy } = aShop({ policy: 'standard' });
    service.isFunctionDown = true;
    await (await deploy(current)).begin(STARTS.function);
    const old = await deploy(released);
    await world.clock.advance(MINUTE_MS);
    const policy = world.database.policies.find(({ name }) => name === 'endless')!;
    await world.clock.settled(old.engine.runAction('g', byHand({ kind: 'change-policy', policy })));
    const upgraded = await deploy(current);
    Object.assign(service, { isFunctionDown: false, pay: { kind: 'succeeds' } });
    expect(await upgraded.ended()).toMatchObject({ status: 'committed', policy: { name: 'endless' } });
  });

  it.each(['current', 'released'] as const)('a step that was busy at the %s node finishes at the other', async (first) => {
    const { world, service, deploy } = aShop();
    const [before, after] = first === 'current' ? [current, released] : [released, current];
    service.pay = { kind: 'still_running' };
    await (await deploy(before)).begin(STARTS.list);
    expect(world.row('g').progress.includes('"busy":true')).toBe(first === 'current');
    const next = await deploy(after);
    service.pay = { kind: 'succeeds' };
    expect(await next.ended()).toMatchObject({ status: 'committed' });
  });
});
