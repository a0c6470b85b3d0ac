/** Which nodes may share a database (docs/internals/storage.md#rolling-updates). */
import { OLDEST_PEER_VERSION } from '@assent/protocol';
import { codeSaga, saga, tcc } from '../../test/requests.js';
import { aTroubledWorld } from '../../test/troubled-world.js';
import type { BeginRequest } from '../api.js';
import type { BranchCall } from '../ports.js';

async function besideNodeOf(stateMachineVersion: number) {
  const world = aTroubledWorld();
  world.database.nodes.set('7', { incarnation: '7', name: 'old', state: 'alive', flushes: 0, stateMachineVersion });
  const { engine } = await world.start('new');
  return { world, begin: (request: BeginRequest) => world.clock.settled(engine.begin(request)) };
}

describe.each([
  ['a list of steps', saga('g', 'stock')],
  ['a TCC transaction', tcc('g', 'stock')],
  ['a saga as code', codeSaga('g')],
])('%s', (_kind, request) => {
  it('is refused until a node below the oldest permitted version is dead', async () => {
    const { world, begin } = await besideNodeOf(OLDEST_PEER_VERSION - 1);
    await expect(begin(request)).rejects.toMatchObject({ code: 'older_node_alive', retryAfterMs: 5_000 });
    await world.clock.until('the old node is declared dead', () => world.database.nodes.get('7')?.state === 'dead', 20_000);
    await world.clock.advance(1_000);
    await begin(request);
    await world.allFinal(['g'], 5_000);
    expect(world.statusOf('g')).toBe('committed');
  });

  it('is accepted beside a node of the oldest permitted version', async () => {
    const { begin } = await besideNodeOf(OLDEST_PEER_VERSION);
    expect(await begin(request)).toMatchObject({ kind: 'accepted' });
  });
});

const dialect = { type: 'saga', protocol: 'http', headers: {} };

/** A saga of a client of dtm. */
function dtmSaga(gid: string): BeginRequest {
  const request = saga(gid, 'stock');
  return { ...request, definition: { ...request.definition, dialect, policy: { name: 'dtm.0.10.3.0', version: 1 } } };
}

it('calls branches in their form also after another node has taken over', async () => {
  const world = aTroubledWorld();
  const calls: BranchCall[] = [];
  world.branches.otherwise((call) => {
    calls.push(call);
    return calls.length === 1 ? { kind: 'lost' } : { kind: 'succeeds' };
  });
  const first = await world.start('first');
  await world.clock.settled(first.engine.begin(dtmSaga('g')));
  await world.clock.until('it is called', () => calls.length === 1);
  world.crash(first);
  await world.start('second');
  await world.allFinal(['g'], 60_000);
  expect(calls.map((call) => call.dialect)).toEqual([dialect, dialect]);
});
