import type { BranchDecision, DecisionsRequest } from '@assent/protocol';
import type { BarrierCall, BranchKey } from '../../../core/barrier/index.js';
import { InDoubtResolver, XaMetrics } from './in-doubt-resolver.js';
import { xidText } from './mysql-xa.js';

const bank = 7;

/** A database with prepared branches, and a coordinator that follows a script. */
function aSite(decisions: Readonly<Record<string, BranchDecision>>, formerly: readonly string[] = []) {
  const site = {
    nowMs: 0,
    isUnavailable: false,
    isSigned: true,
    /** A branch that the database does not end. */
    stuck: '',
    /** By gid, the former name of the participant that the branch belongs to. */
    former: {} as Record<string, string>,
    prepared: Object.keys(decisions),
    ended: [] as string[],
    warnings: [] as string[],
    asked: 0,
  };
  const end = (key: BranchKey, op: string) => {
    site.prepared = site.prepared.filter((gid) => gid !== key.gid);
    site.ended.push(`${op} ${key.gid}`);
  };
  const metrics = new XaMetrics('bank');
  const resolver = new InDoubtResolver({
    participant: 'bank',
    formerly,
    keys: ['bank', ...formerly].map((name) => `key of ${name}`),
    metrics,
    database: {
      prepared: async () => site.prepared.map((gid) => ({ gid, branch: 'debit' })),
      rollBack: async (key) => end(key, 'rollback'),
      xid: (key) => xidText(key, bank),
    },
    barrier: {
      answer: async (call: BarrierCall) => {
        if (call.gid === site.stuck) throw new Error('try again later');
        end(call, call.op);
        return { kind: 'succeeded', result: null };
      },
    },
    coordinator: {
      sendSigned: async (_route, body, _timeoutMs, read, key = 'key of bank') => {
        site.asked += 1;
        if (site.isUnavailable) throw new Error('no answer');
        const { participant, branches } = body as DecisionsRequest;
        if (key !== `key of ${participant}`) return read({ status: 401, body: { code: 'announcement_not_signed' }, isSigned: false });
        const known = branches.map(({ gid }) => ((site.former[gid] ?? 'bank') === participant ? decisions[gid] : 'unknown'));
        return read({ status: 200, body: { decisions: known }, isSigned: site.isSigned });
      },
    },
    warn: (message) => site.warnings.push(message),
    monotonicMs: () => site.nowMs,
  });
  const after = async (ms: number) => {
    site.nowMs += ms;
    await resolver.resolve();
  };
  return { site, metrics, resolver, after };
}

describe('the resolver of prepared branches', () => {
  it('does what was decided, after the coordinator had time to do it itself', async () => {
    const { site, after } = aSite({ g1: 'commit', g2: 'abort', g3: 'undecided' });
    await after(0);
    await after(3_999);
    expect(site.asked).toBe(0);
    await after(1);
    expect(site.ended).toEqual(['commit g1', 'rollback g2']);
    expect(site.prepared).toEqual(['g3']);
  });

  it.each([0, 4_500, 60_000])(
    'ends a branch within eight seconds of its decision, if that comes %i ms after its vote and no call arrives',
    async (decidedAfterMs) => {
      jest.useFakeTimers();
      const decisions: Record<string, BranchDecision> = { g1: 'undecided' };
      const { site, resolver } = aSite(decisions);
      const pass = async (ms: number) => {
        for (let passed = 0; passed < ms; passed += 100) {
          site.nowMs += 100;
          await jest.advanceTimersByTimeAsync(100);
        }
      };
      site.prepared = [];
      resolver.start();
      // The worst moment for a vote is just after a round.
      await pass(2_100);
      site.prepared = ['g1'];
      await pass(decidedAfterMs);
      decisions.g1 = 'commit';
      await pass(8_000);
      expect(site.ended).toEqual(['commit g1']);
      await resolver.stop();
      jest.useRealTimers();
    },
  );

  it('never touches a branch of an unknown transaction, and reports it once with both statements', async () => {
    const { site, metrics, after } = aSite({ g1: 'unknown', g2: 'by_hand' });
    await after(0);
    await after(4_000);
    await after(2_000);
    expect(site.ended).toEqual([]);
    expect(metrics).toMatchObject({ prepared: 2, oldestMs: 6_000, orphans: 2 });
    expect(site.warnings).toHaveLength(2);
    expect(site.warnings[0]).toMatch(
      /^Prepared XA branch g1\/debit .*gid 'g1'.* XA COMMIT 'g1','debit',7 or XA ROLLBACK 'g1','debit',7\.$/,
    );
    site.prepared = [];
    await after(2_000);
    expect(metrics).toMatchObject({ prepared: 0, oldestMs: 0, orphans: 0 });
  });

  it('ends what it has prepared under former names, and reports what belongs to none', async () => {
    const { site, after } = aSite({ g1: 'commit', g2: 'abort', g3: 'commit', g4: 'unknown' }, ['till', 'desk']);
    site.former = { g1: 'till', g2: 'desk' };
    await after(0);
    await after(4_000);
    expect(site.ended.sort()).toEqual(['commit g1', 'commit g3', 'rollback g2']);
    expect(site.warnings).toEqual([expect.stringMatching(/^Prepared XA branch g4/)]);
  });

  it('tries again while the coordinator is away, and says so once', async () => {
    const { site, after } = aSite({ g1: 'commit' });
    site.isUnavailable = true;
    for (const ms of [0, 4_000, 2_000, 2_000]) await after(ms);
    expect(site.warnings).toEqual(['Prepared XA branches cannot be resolved, retrying: no answer']);
    site.isUnavailable = false;
    await after(2_000);
    expect(site.ended).toEqual(['commit g1']);
  });

  it('ends the other branches if one cannot be ended', async () => {
    const { site, after } = aSite({ g1: 'abort', g2: 'commit' });
    site.stuck = 'g1';
    await after(0);
    await after(4_000);
    expect(site.ended).toEqual(['commit g2']);
    expect(site.warnings).toEqual(['Prepared XA branches cannot be resolved, retrying: try again later']);
  });

  it('obeys no answer without a valid signature', async () => {
    const { site, after } = aSite({ g1: 'abort' });
    site.isSigned = false;
    for (const ms of [0, 4_000]) await after(ms);
    expect([site.asked, site.ended]).toEqual([1, []]);
    expect(site.warnings[0]).toMatch(/the answer is not signed/);
  });

  it('rolls back the check of an instance that was killed at its boot, without asking', async () => {
    const gid = 'assent-boot-check.1';
    const { site, after } = aSite({ [gid]: 'unknown' });
    await after(0);
    await after(4_000);
    expect([site.ended, site.asked]).toEqual([[`rollback ${gid}`], 0]);
  });
});
