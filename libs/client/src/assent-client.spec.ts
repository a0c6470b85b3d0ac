import type { Contract } from '@assent/context';
import { BusinessRejection } from '@assent/context';
import { aBranch, aProblem, aTransaction, ScriptedCoordinator } from '../../../test/support/coordinator/scripted-coordinator.js';
import { captureWarnings } from '../../../test/support/warnings.js';
import { JumpingClock } from '../test/jumping-clock.js';
import { AssentClient } from './assent-client.js';
import { AssentRequestError, AssentUnavailableError, BranchRejectedError, BranchUndecidedError } from './errors.js';

captureWarnings('has no database that Assent can see', 'PropagationError');

type Shop = {
  'inventory.reserve': Contract<{ lines: { sku: string; quantity: number }[] }, { reserved: number }>;
  'payment.freeze': Contract<{ account: string; amount: number }>;
};

describe('the client', () => {
  let coordinator: ScriptedCoordinator;
  let baseUrl: string;
  let clock: JumpingClock;
  let assent: AssentClient<Shop>;
  const lines = [{ sku: 'tea', quantity: 2 }];
  const uuidv7 = /^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/;

  beforeEach(async () => {
    coordinator = new ScriptedCoordinator();
    clock = new JumpingClock();
    baseUrl = await coordinator.start();
    assent = new AssentClient<Shop>({ baseUrl, environment: clock });
  });

  afterEach(async () => {
    await coordinator.stop();
    await assent.close();
  });

  it('begins a TCC with a generated gid and returns the decision', async () => {
    coordinator.willAnswer({ status: 200, body: aTransaction('committing') });
    const result = await assent
      .tcc('checkout', { policy: 'flash-sale', key: 'order-77' })
      .branch('inventory.reserve', { lines })
      .branch('payment.freeze', { account: 'a1', amount: 1200 })
      .run({ wait: 'decided', timeoutMs: 2_000 });

    expect(result.status).toBe('committing');
    expect(coordinator.asked).toEqual([
      {
        method: 'POST',
        path: '/v1/transactions',
        body: {
          gid: expect.stringMatching(uuidv7),
          name: 'checkout',
          pattern: 'tcc',
          policy: 'flash-sale',
          key: 'order-77',
          branches: [
            { id: 'inventory.reserve', contract: 'inventory.reserve', payload: { lines } },
            { id: 'payment.freeze', contract: 'payment.freeze', payload: { account: 'a1', amount: 1200 } },
          ],
          wait: 'decided',
          timeoutMs: 2_000,
        },
      },
    ]);
  });

  it('begins an XA transaction with the builder of a TCC', async () => {
    coordinator.willAnswer({ status: 200, body: aTransaction('committed') });
    await assent.xa('transfer', { gid: 'g1' }).branch('inventory.reserve', { lines }).run();
    const branches = [{ id: 'inventory.reserve', contract: 'inventory.reserve', payload: { lines } }];
    expect(coordinator.asked).toMatchObject([{ body: { gid: 'g1', name: 'transfer', pattern: 'xa', branches } }]);
  });

  it('begins a message, and the same transaction however often a builder runs', async () => {
    coordinator.willAnswerFromNowOn({ status: 200, body: aTransaction('committing') });
    for (const builder of [
      assent.message('receipt', { delayMs: 900_000 }).deliver('inventory.reserve', { lines }),
      assent.saga('checkout').step('inventory.reserve', { lines }),
      assent.tcc('checkout').branch('inventory.reserve', { lines }),
    ]) {
      const before = coordinator.asked.length;
      await builder.run();
      await builder.run();
      const [first, second] = coordinator.asked.slice(before);
      expect(second).toEqual(first);
    }
    expect(coordinator.asked[0]?.body).toMatchObject({
      pattern: 'message',
      delayMs: 900_000,
      branches: [{ contract: 'inventory.reserve' }],
    });
  });

  it('sends a saga with its graph, its pivot and its steps without compensation', async () => {
    coordinator.willAnswer({ status: 202, body: aTransaction('active') });
    await assent
      .saga('checkout', { gid: 'g1', stepwise: true })
      .step('inventory.reserve', { lines }, { id: 'stock', after: [] })
      .step('payment.freeze', { account: 'a1', amount: 5 }, { after: ['stock'], pivot: true })
      .step('payment.freeze', { account: 'a2', amount: 5 }, { id: 'mail', compensate: 'none' })
      .run();

    expect(coordinator.asked[0]?.body).toEqual({
      gid: 'g1',
      name: 'checkout',
      pattern: 'saga',
      stepwise: true,
      branches: [
        { id: 'stock', contract: 'inventory.reserve', payload: { lines }, after: [] },
        { id: 'payment.freeze', contract: 'payment.freeze', payload: { account: 'a1', amount: 5 }, after: ['stock'], pivot: true },
        { id: 'mail', contract: 'payment.freeze', payload: { account: 'a2', amount: 5 }, compensate: 'none' },
      ],
    });
  });

  it('reports which branch refused and why, and the results of the others', async () => {
    const reason = { branch: 'payment.freeze', code: 'INSUFFICIENT_FUNDS', message: 'balance 12.00, requested 40.00' };
    coordinator.willAnswer({
      status: 200,
      body: aTransaction('aborted', {
        decision: { kind: 'abort', at: '2026-11-22T08:00:00.041Z', reason },
        finishedAt: '2026-11-22T08:00:00.100Z',
        branches: [aBranch('inventory.reserve', 'succeeded', { result: { reserved: 2 } }), aBranch('payment.freeze', 'rejected')],
      }),
    });
    const result = await assent.tcc('checkout', { gid: 'g1' }).branch('inventory.reserve', { lines }).run({ wait: 'final' });

    expect(result.rejection).toEqual(reason);
    expect(result.results).toEqual({ 'inventory.reserve': { reserved: 2 } });
    expect(result.decision?.atMs).toBe(Date.parse('2026-11-22T08:00:00.041Z'));
    expect(result.finishedAtMs).toBe(Date.parse('2026-11-22T08:00:00.100Z'));
  });

  it('reports no rejection if the deadline aborted the transaction', async () => {
    const decision = { kind: 'abort', at: '2026-11-22T08:00:00.041Z', reason: { code: 'deadline', message: 'too late' } };
    coordinator.willAnswer({ status: 200, body: aTransaction('aborted', { decision }) });
    const result = await assent.tcc('checkout', { gid: 'g1' }).branch('inventory.reserve', { lines }).run({ wait: 'final' });
    expect(result).not.toHaveProperty('rejection');
    expect(result.decision?.reason?.code).toBe('deadline');
  });

  it('continues to wait after an early response, and returns the current state at the timeout', async () => {
    const still = { status: 202, body: aTransaction('active') };
    coordinator.willAnswer(still, still, still, still);
    const result = await assent
      .tcc('checkout', { gid: 'g1' })
      .branch('inventory.reserve', { lines })
      .run({ wait: 'decided', timeoutMs: 250 });
    expect(result.status).toBe('active');
    expect(coordinator.asked.map(({ path }) => path)).toEqual([
      '/v1/transactions',
      '/v1/transactions/g1/wait?until=decided&timeoutMs=150',
      '/v1/transactions/g1/wait?until=decided&timeoutMs=50',
      '/v1/transactions/g1/wait?until=decided&timeoutMs=0',
    ]);
  });

  it('repeats a begin with the same gid after a broken connection, an unknown outcome or an overload', async () => {
    coordinator.willAnswer('reset', aProblem(503, 'outcome_unknown'), aProblem(429, 'overloaded'), {
      status: 202,
      body: aTransaction('active'),
    });
    const transaction = assent.tcc('checkout').branch('inventory.reserve', { lines });
    await transaction.run();
    expect(coordinator.asked.map(({ body }) => body?.gid)).toEqual(new Array(4).fill(transaction.gid));
    expect(clock.pauses).toEqual([50, 100, 200]);
  });

  it('repeats a begin whose response was too slow', async () => {
    coordinator.willAnswer(aProblem(408, 'request_timeout'), { status: 202, body: aTransaction('active') });
    await assent.tcc('checkout').branch('inventory.reserve', { lines }).run();
    expect(new Set(coordinator.asked.map(({ body }) => body?.gid)).size).toBe(1);
    expect(coordinator.asked).toHaveLength(2);
  });

  it('does not take its own lost request for an earlier one', async () => {
    const resumed = { status: 200, body: { ...aTransaction('active'), resumed: true } };
    coordinator.willAnswer('reset', resumed, resumed);
    const checkout = assent.saga('checkout').step('inventory.reserve', { lines });
    expect([(await checkout.run()).resumed, (await checkout.run()).resumed]).toEqual([undefined, true]);
  });

  it('honours Retry-After', async () => {
    coordinator.willAnswer(
      { status: 503, body: { code: 'draining' }, headers: { 'retry-after': '2' } },
      { status: 202, body: aTransaction('active') },
    );
    await assent.tcc('checkout').branch('inventory.reserve', { lines }).run();
    expect(clock.pauses).toEqual([2_000]);
  });

  it.each([1n, Number.NaN, Number.POSITIVE_INFINITY])(
    'rejects a payload with %s before sending, because JSON cannot represent it',
    async (quantity) => {
      const branches = [{ contract: 'inventory.reserve', payload: { quantity, nothing: null } }];
      await expect(assent.begin({ name: 'checkout', pattern: 'tcc', branches })).rejects.toThrow(TypeError);
      expect([coordinator.asked, clock.pauses]).toEqual([[], []]);
    },
  );

  it('stops retrying at its limits, and names the gid for a later retry', async () => {
    coordinator.willAnswer(...Array.from({ length: 20 }, () => aProblem(503, 'store_unavailable')));
    const failure = await assent
      .tcc('checkout', { gid: 'g1' })
      .branch('inventory.reserve', { lines })
      .run()
      .catch((error) => error);
    expect(failure).toBeInstanceOf(AssentUnavailableError);
    expect(failure).toMatchObject({ gid: 'g1', code: 'store_unavailable' });
    expect(coordinator.asked).toHaveLength(8);
    expect(clock.pauses.reduce((sum, pause) => sum + pause)).toBeLessThanOrEqual(5_000);
  });

  it('does not wait if Retry-After exceeds the remaining time', async () => {
    coordinator.willAnswer({ status: 429, body: { code: 'overloaded' }, headers: { 'retry-after': '60' } });
    const failure = await assent.begin({ name: 'checkout', pattern: 'tcc', branches: [] }).catch((error) => error);
    expect(failure).toMatchObject({ name: 'AssentUnavailableError', code: 'overloaded', retryAfterMs: 60_000 });
    expect(failure.message).toMatch(/^The coordinator is overloaded, .* with the same gid after 60 s\.$/);
    expect(clock.pauses).toEqual([]);
  });

  it.each([
    ['a lost response', 'reset' as const],
    ['an unknown outcome', aProblem(503, 'outcome_unknown')],
  ])('does not report that nothing was stored if an overload follows %s', async (_, first) => {
    coordinator.willAnswer(first, { status: 429, body: { code: 'overloaded' }, headers: { 'retry-after': '60' } });
    const failure = await assent.begin({ name: 'checkout', pattern: 'tcc', branches: [] }).catch((error) => error);
    expect(failure).toMatchObject({ name: 'AssentUnavailableError', code: 'outcome_unknown', retryAfterMs: 60_000 });
  });

  it('times out if the coordinator never responds', async () => {
    await assent.close();
    assent = new AssentClient<Shop>({ baseUrl, environment: clock, requestTimeoutMs: 2_000 });
    coordinator.willAnswer('silence', { status: 202, body: aTransaction('active') });
    const result = await assent.begin({ name: 'checkout', pattern: 'tcc', branches: [] });
    expect(result.status).toBe('active');
    expect(coordinator.asked).toHaveLength(2);
  });

  it('reports an unavailable coordinator if no server listens', async () => {
    const away = new AssentClient({ baseUrl: 'http://127.0.0.1:9', environment: clock });
    const failure = await away.get('g1').catch((error) => error);
    await away.close();
    expect(failure).toMatchObject({ name: 'AssentUnavailableError', gid: 'g1', code: 'connect_failed' });
    expect(failure.message).toContain('unavailable (connect_failed: connect ECONNREFUSED 127.0.0.1:9). It is safe to retry');
  });

  it('ignores the response of another server', async () => {
    coordinator.willAnswer({ status: 200, body: { hello: 'from a proxy' } });
    await expect(assent.submit('g1', [])).rejects.toMatchObject({ name: 'AssentUnavailableError', code: 'bad_answer' });
    coordinator.willAnswer({ status: 404, body: { statusCode: 404, message: 'Cannot POST' } });
    await expect(assent.submit('g1', [])).rejects.toThrow('http_404: HTTP status 404, but not as a coordinator answers. Check baseUrl');
  });

  it('throws an error of the coordinator at once, with code, detail and pointer', async () => {
    coordinator.willAnswer(aProblem(422, 'pivot_not_alone', { pointer: '/branches/3' }));
    const failure = await assent
      .saga('checkout', { gid: 'g1' })
      .step('inventory.reserve', { lines })
      .run()
      .catch((error) => error);
    expect(failure).toBeInstanceOf(AssentRequestError);
    expect(failure).toMatchObject({
      gid: 'g1',
      status: 422,
      code: 'pivot_not_alone',
      detail: 'Detail of pivot_not_alone.',
      pointer: '/branches/3',
    });
    expect(coordinator.asked).toHaveLength(1);
  });

  it('includes the state of the transaction if a command came too late', async () => {
    coordinator.willAnswer(aProblem(409, 'already_aborting', { transaction: aTransaction('aborting') }));
    const failure = await assent.submit('g1', []).catch((error) => error);
    expect(failure).toMatchObject({ code: 'already_aborting', transaction: { gid: 'g1', status: 'aborting' } });
  });

  it('returns null for an unknown gid', async () => {
    coordinator.willAnswer(aProblem(404, 'not_found'), aProblem(404, 'route_not_found'));
    expect(await assent.get('g/1')).toBeNull();
    expect(coordinator.asked[0]?.path).toBe('/v1/transactions/g%2F1');
    await expect(assent.get('g1')).rejects.toMatchObject({ code: 'route_not_found' });
  });

  it('returns the last known state if the coordinator fails during a wait', async () => {
    coordinator.willAnswer({ status: 202, body: aTransaction('active') }, ...Array.from({ length: 8 }, () => 'reset' as const));
    const result = await assent
      .tcc('checkout', { gid: 'g1' })
      .branch('inventory.reserve', { lines })
      .run({ wait: 'final', timeoutMs: 20_000 });
    expect(result.status).toBe('active');
  });

  describe('driving a global transaction', () => {
    const begun = { status: 202, body: aTransaction('active', { mode: 'development' }) };

    it('submits the successful branches when the function returns', async () => {
      coordinator.willAnswer(
        begun,
        { status: 201, body: { branch: aBranch('inventory.reserve', 'succeeded', { result: { reserved: 2 } }) } },
        { status: 201, body: { branch: aBranch('mine', 'none') } },
        { status: 202, body: aTransaction('committing') },
        { status: 200, body: aTransaction('committed') },
      );
      const { value, transaction } = await assent.globalTransaction(
        'checkout',
        async (tx) => {
          const { reserved } = await tx.try('inventory.reserve', { lines });
          await tx.register('payment.freeze', { account: 'a1', amount: 5 }, { id: 'mine' });
          return reserved;
        },
        { gid: 'g1', wait: 'final', timeoutMs: 1_000 },
      );
      expect(value).toBe(2);
      expect(transaction.status).toBe('committed');
      expect(coordinator.asked.map(({ path }) => path)).toEqual([
        '/v1/transactions',
        '/v1/transactions/g1/branches',
        '/v1/transactions/g1/branches',
        '/v1/transactions/g1/submit',
        '/v1/transactions/g1/wait?until=final&timeoutMs=900',
      ]);
      expect(coordinator.asked[0]?.body).toMatchObject({ pattern: 'tcc', driver: 'initiator', branches: [] });
      expect(coordinator.asked[1]?.body).toMatchObject({ id: 'inventory.reserve', run: 'coordinator', payload: { lines } });
      expect(coordinator.asked[2]?.body).toEqual({
        id: 'mine',
        contract: 'payment.freeze',
        payload: { account: 'a1', amount: 5 },
        run: 'self',
      });
      expect(coordinator.asked[3]?.body).toEqual({ branches: ['inventory.reserve', 'mine'], wait: 'final', timeoutMs: 1_000 });
    });

    it('registers a branch for each try, also for equal ones, and repeats only unanswered ones', async () => {
      const tried = { status: 201, body: { branch: aBranch('any', 'succeeded') } };
      const running = { status: 202, body: { branch: aBranch('any', 'in_flight') } };
      coordinator.willAnswer(begun, tried, tried, running, tried, tried, { status: 202, body: aTransaction('committing') });
      await assent.globalTransaction('checkout', async (tx) => {
        await tx.try('inventory.reserve', { lines });
        await tx.try('inventory.reserve', { lines });
        const undecided = tx.try('inventory.reserve', { lines }, { timeoutMs: 1 });
        await expect(undecided).rejects.toBeInstanceOf(BranchUndecidedError);
        await tx.try('inventory.reserve', { lines });
        await tx.try('inventory.reserve', { lines });
      });
      const ids = coordinator.asked.slice(1, -1).map(({ body }) => body?.id);
      const names = ['inventory.reserve', 'inventory.reserve-2', 'inventory.reserve-3', 'inventory.reserve-4'];
      expect(ids).toEqual([names[0], names[1], names[2], names[2], names[3]]);
      expect(coordinator.asked.at(-1)?.body).toEqual({ branches: names });
    });

    it('aborts if a try is refused, and rethrows the refusal', async () => {
      const problem = { code: 'OUT_OF_STOCK', message: 'tea is sold out' };
      coordinator.willAnswer(
        begun,
        { status: 201, body: { branch: aBranch('inventory.reserve', 'rejected', { problem }) } },
        { status: 200, body: aTransaction('aborting') },
      );
      const failure = await assent.globalTransaction('checkout', (tx) => tx.try('inventory.reserve', { lines })).catch((error) => error);
      expect(failure).toBeInstanceOf(BranchRejectedError);
      expect(failure).toMatchObject({ branch: 'inventory.reserve', code: 'OUT_OF_STOCK', message: 'tea is sold out' });
      expect(coordinator.asked[2]).toMatchObject({ path: '/v1/transactions/g1/abort', body: { reason: 'tea is sold out' } });
    });

    it('polls a pending try, and aborts at its timeout', async () => {
      const running = { status: 202, body: { branch: aBranch('inventory.reserve', 'in_flight') } };
      coordinator.willAnswer(begun, running, running, { status: 200, body: aTransaction('aborting') });
      const failure = await assent
        .globalTransaction('checkout', (tx) => tx.try('inventory.reserve', { lines }, { timeoutMs: 100 }))
        .catch((error) => error);
      expect(failure).toBeInstanceOf(BranchUndecidedError);
      expect(coordinator.asked.map(({ path }) => path.split('/').at(-1))).toEqual(['transactions', 'branches', 'branches', 'abort']);
    });

    it('converts an invalid abort reason to a valid one', async () => {
      coordinator.willAnswer(begun, { status: 200, body: aTransaction('aborting') });
      const odd = new BusinessRejection('ODD', `\u0000\ud800${'x'.repeat(300)}`);
      await expect(assent.globalTransaction('checkout', () => Promise.reject(odd))).rejects.toBe(odd);
      expect(coordinator.asked[1]?.body).toEqual({ kind: 'rejection', reason: 'x'.repeat(198) });
    });

    it('throws the error of the function even if the abort fails', async () => {
      coordinator.willAnswer(begun, ...Array.from({ length: 8 }, () => 'reset' as const));
      const broken = new Error('my own bug');
      await expect(assent.globalTransaction('checkout', () => Promise.reject(broken))).rejects.toBe(broken);
    });

    it('does not abort after a submit with an unknown outcome', async () => {
      coordinator.willAnswer(begun, ...Array.from({ length: 8 }, () => aProblem(503, 'outcome_unknown')));
      await expect(assent.globalTransaction('checkout', async () => 1)).rejects.toBeInstanceOf(AssentUnavailableError);
      expect(coordinator.asked.filter(({ path }) => path.endsWith('/abort'))).toEqual([]);
    });

    it('aborts if the coordinator rejects the submit', async () => {
      coordinator.willAnswer(begun, aProblem(409, 'branches_differ'), { status: 200, body: aTransaction('aborting') });
      await expect(assent.globalTransaction('checkout', async () => 1)).rejects.toMatchObject({ cause: { code: 'branches_differ' } });
      expect(coordinator.asked.at(-1)?.path).toBe('/v1/transactions/g1/abort');
    });
  });
});
