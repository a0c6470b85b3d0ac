/** Calls to participants from the registry, over real connections. */

import { until } from '../../../test/support/until.js';
import { aCall, always, key, ManualClock, outcomeIn, realClock } from '../test/callers.js';
import { answer, ScriptedServer } from '../test/scripted-server.js';
import { type BranchTransport, EgressPolicy, HttpBranchInvoker, RegistryBranchInvoker } from './index.js';
import { unknown } from './outcomes.js';

describe('a participant with several instances', () => {
  let servers: ScriptedServer[];
  let endpoints: string[];
  let invoker: RegistryBranchInvoker;
  let clock: ManualClock;

  beforeEach(async () => {
    clock = new ManualClock();
    servers = [await ScriptedServer.start(), await ScriptedServer.start()];
    endpoints = servers.map(({ origin }) => origin);
    invoker = new RegistryBranchInvoker({
      participants: [{ name: 'inventory', key }],
      directory: { endpointsOf: (contract) => (contract === 'inventory.reserve' ? endpoints : []) },
      open: (participant, baseUrl) =>
        new HttpBranchInvoker({
          participants: [{ ...participant, baseUrl }],
          origins: [],
          egress: new EgressPolicy({ allowLoopback: true, allowedOrigins: [] }),
          clock,
          wallClockMs: Date.now,
        }),
      nats: null,
      clock,
    });
  });
  afterEach(async () => {
    await invoker.close(0);
    for (const server of servers) await server.stop();
  });

  const calls = (count: number) => Array.from({ length: count }, (_, at) => invoker.invoke(aCall({ attempt: at + 1 }), always));

  it('distributes calls among them evenly', async () => {
    for (const server of servers) server.script = (response) => void setTimeout(() => response.end(), 5);
    await Promise.all(calls(40));
    expect(servers.map((server) => server.calls.length)).toEqual([20, 20]);
  });

  it('gets repeated calls in turn, also at the busier instance', async () => {
    const first: { end?: () => void } = {};
    for (const server of servers)
      server.script = (response) => {
        if (first.end === undefined) first.end = () => void response.end();
        else response.end();
      };
    const long = invoker.invoke(aCall(), always);
    await until('the first call has ended', () => first.end !== undefined);
    for (let attempt = 2; attempt <= 11; attempt += 1) await invoker.invoke(aCall({ attempt }), always);
    first.end?.();
    await long;
    expect(servers.map((server) => server.calls.length).sort()).toEqual([5, 6]);
  });

  it('loses no call if one of them is killed', async () => {
    await Promise.all(calls(20));
    await servers[0]?.stop();
    const ends = await Promise.all(calls(40));
    const kinds = new Set(ends.map((end) => outcomeIn(end)).map((outcome) => (outcome.kind === 'unknown' ? outcome.code : outcome.kind)));
    // A call that was being sent on a connection that died may be unknown; a call that was never sent may not.
    expect([...kinds].filter((kind) => kind !== 'succeeded' && kind !== 'reset')).toEqual([]);
    const next = await Promise.all(calls(40));
    expect(next.map((end) => outcomeIn(end).kind)).toEqual(Array(40).fill('succeeded'));
  });

  it('is called at the responsive one while another hangs', async () => {
    const [hanging, healthy] = servers as [ScriptedServer, ScriptedServer];
    hanging.script = () => undefined;
    const stuck = Array.from({ length: 4 }, (_, at) => invoker.invoke(aCall({ attempt: at + 1, timeoutMs: 300 }), always));
    await until('the calls have arrived', () => hanging.calls.length === 2);
    clock.pass(300);
    await Promise.all(stuck);
    const before = hanging.calls.length;
    const ends = await Promise.all(calls(50));
    expect([ends.every((end) => outcomeIn(end).kind === 'succeeded'), hanging.calls.length - before]).toEqual([true, 0]);
    expect(healthy.calls.length).toBeGreaterThanOrEqual(50);
  });

  it('is unreachable if all of them are', async () => {
    await servers[0]?.stop();
    await servers[1]?.stop();
    const outcome = outcomeIn(await invoker.invoke(aCall(), always));
    expect(outcome).toMatchObject({ kind: 'unknown', code: 'connect_failed', message: 'none of 2 instances is reachable' });
  });

  it('follows arriving and leaving instances', async () => {
    const third = await ScriptedServer.start(answer(200, '{"third":true}'));
    endpoints = [third.origin];
    expect(outcomeIn(await invoker.invoke(aCall(), always))).toEqual({ kind: 'succeeded', result: '{"third":true}' });
    endpoints = [];
    expect(outcomeIn(await invoker.invoke(aCall(), always))).toMatchObject({ kind: 'unknown', code: 'contract_unserved' });
    await third.stop();
  });

  it('reports their load together', async () => {
    for (const server of servers) server.script = () => undefined;
    const open = calls(6);
    await until('the calls have arrived', () => servers.every((server) => server.calls.length === 3));
    expect(invoker.loads()).toEqual(new Map([['inventory', { inFlight: 6, queued: 0 }]]));
    await invoker.close(0);
    expect((await Promise.all(open)).map((end) => outcomeIn(end))).toEqual(
      Array(6).fill(expect.objectContaining({ code: 'shutting_down' })),
    );
  });
});

describe('calls to announced instances', () => {
  const transportOf = (parts: Partial<BranchTransport>): BranchTransport => ({
    invoke: () => Promise.resolve({ kind: 'ended', outcome: { kind: 'succeeded' }, durationMs: 1 }),
    participantOf: () => 'inventory',
    problemOf: () => null,
    loads: () => new Map(),
    close: () => Promise.resolve(),
    ...parts,
  });

  it('try the next instance after a long wait in the queue of one that is away', async () => {
    let nowMs = 0;
    const timeoutsMs: number[] = [];
    const refusing = transportOf({
      invoke: (call) => {
        timeoutsMs.push(call.timeoutMs);
        nowMs += 10_000;
        return Promise.resolve({ kind: 'ended', outcome: unknown('connect_failed', 'refused'), durationMs: 400 });
      },
    });
    const invoker = new RegistryBranchInvoker({
      participants: [{ name: 'inventory', key }],
      directory: { endpointsOf: () => ['http://a', 'http://b', 'http://c'] },
      open: (_participant, baseUrl) => (baseUrl === 'http://c' ? transportOf({}) : refusing),
      nats: null,
      clock: { ...realClock, monotonicMs: () => nowMs },
    });
    expect(outcomeIn(await invoker.invoke(aCall({ timeoutMs: 2_000 }), always))).toEqual({ kind: 'succeeded' });
    expect(timeoutsMs).toEqual([2_000, 1_600]);
  });

  it('close idle connections if there are too many instances, but not the one to a new instance while all others are busy', async () => {
    const endpoints = Array.from({ length: 17 }, (_, at) => `http://${at}`);
    const closed: string[] = [];
    const invoker = new RegistryBranchInvoker({
      participants: [{ name: 'inventory', key }],
      directory: { endpointsOf: () => endpoints },
      open: (_participant, baseUrl) =>
        transportOf({
          ...(baseUrl === 'http://0' ? {} : { invoke: () => new Promise(() => undefined) }),
          close: async () => void closed.push(baseUrl),
        }),
      nats: null,
      clock: realClock,
    });
    const [first] = endpoints.map(() => invoker.invoke(aCall(), always));
    expect(closed).toEqual([]);
    await first;
    endpoints.unshift('http://new');
    void invoker.invoke(aCall(), always);
    expect(closed).toEqual(['http://0']);
  });

  it('are counted once if several participants are behind NATS', async () => {
    const loads = new Map(['inventory', 'payment'].map((name) => [name, { inFlight: 2, queued: 1 }]));
    const invoker = new RegistryBranchInvoker({
      participants: [...loads.keys()].map((name) => ({ name, key })),
      directory: { endpointsOf: () => ['nats:'] },
      open: () => transportOf({}),
      nats: transportOf({ loads: () => loads }),
      clock: realClock,
    });
    for (const name of loads.keys()) await invoker.invoke(aCall({ endpoint: { contract: `${name}.reserve` } }), always);
    expect(invoker.loads()).toEqual(loads);
  });
});
