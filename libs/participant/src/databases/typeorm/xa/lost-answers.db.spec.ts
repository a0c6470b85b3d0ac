/** XA branches while the database's answers are lost, calls are repeated by two processes, and rollbacks overtake their prepare. */
import { describeOn, mysqlServer } from '../../../../../../test/support/databases.js';
import { aCall, effectOf, effectsOf } from '../../../../test/support/barriers.js';
import { newGid } from '../../../../test/support/running-service.js';
import { openProxiedXa, type ProxiedXa } from '../../../../test/support/xa.js';
import type { BarrierAnswer } from '../../../index.js';

const TRANSACTIONS = 60;
const IN_FLIGHT = 6;
const ANSWERED_WITHIN_MS = 60_000;

describeOn(mysqlServer, 'XA branches with lost answers', (server) => {
  let site: ProxiedXa;
  let calls = 0;

  beforeAll(async () => {
    site = await openProxiedXa(server);
  });
  afterAll(() => site.close());

  /** As a coordinator: repeats the call, at any process, until the answer is final. */
  async function call(gid: string, op: string): Promise<BarrierAnswer> {
    const deadline = performance.now() + ANSWERED_WITHIN_MS;
    while (performance.now() < deadline) {
      calls += 1;
      if (calls % 4 === 0) site.proxy.loseAcknowledgements(1, () => true);
      const made = aCall(op, gid, { remainingMs: () => 30_000 });
      const answer = await site.processes[calls % 2 === 0 ? 0 : 1].barrier.answer(made, effectOf(made)).catch(() => null);
      if (answer !== null && answer.kind !== 'busy') return answer;
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
    throw new Error(`${op} of ${gid} was never answered`);
  }

  /** Returns the ops that took effect, as the coordinator knows it. */
  async function run(gid: string, index: number): Promise<readonly string[]> {
    // Every fifth rollback does not wait for its prepare.
    if (index % 5 === 0) {
      const [prepared, rolledBack] = await Promise.all([call(gid, 'prepare'), call(gid, 'rollback')]);
      expect(rolledBack.kind).toBe('succeeded');
      if (prepared.kind === 'rejected') expect(prepared.code).toBe('rolled_back');
      expect((await call(gid, 'rollback')).kind).toBe('succeeded');
      return [];
    }
    expect(await call(gid, 'prepare')).toEqual({ kind: 'succeeded', result: null });
    const op = index % 3 === 0 ? 'rollback' : 'commit';
    expect(await call(gid, op)).toEqual({ kind: 'succeeded', result: null });
    return op === 'commit' ? ['prepare'] : [];
  }

  it('take effect exactly if they were committed, and none stays prepared', async () => {
    const gids = Array.from({ length: TRANSACTIONS }, newGid);
    const expected = new Map<string, readonly string[]>();
    const queue = [...gids.entries()];
    const worker = async () => {
      for (let next = queue.shift(); next !== undefined; next = queue.shift()) expected.set(next[1], await run(next[1], next[0]));
    };
    await Promise.all(Array.from({ length: IN_FLIGHT }, worker));
    expect(site.proxy.lostAcknowledgements).toBeGreaterThan(TRANSACTIONS / 4);
    for (const gid of gids) expect([gid, await effectsOf(site.dataSource, gid)]).toEqual([gid, expected.get(gid)]);
    expect(await site.processes[0].database.prepared()).toEqual([]);
  });
});
