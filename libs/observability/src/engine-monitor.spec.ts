import { aCall, aView, monitorAt } from '../test/views.js';

describe('the log of a coordinator', () => {
  it.each([true, false])('warns once that locks are shared, if all services are one principal: %s', (hasOnePrincipal) => {
    const { monitor, lines } = monitorAt('info', null, { hasOnePrincipal });
    monitor.locking();
    monitor.locking();
    expect(lines).toMatchObject(hasOnePrincipal ? [{ level: 'warn', code: 'lock_scope' }] : []);
  });

  it('has one line per finished transaction, with the reason of an abort', () => {
    const { monitor, lines } = monitorAt('info');
    monitor.finished(
      aView({
        status: 'aborted',
        decision: {
          kind: 'abort',
          atMs: 1_020,
          reason: { branch: 'payment.freeze', code: 'INSUFFICIENT_FUNDS', message: 'balance 12.00' },
        },
      }),
      1_020,
    );
    expect(lines).toEqual([
      {
        level: 'info',
        time: expect.stringMatching(/^\d{4}-\d\d-\d\dT.*Z$/),
        name: 'coordinator',
        pid: process.pid,
        gid: 'g-1',
        traceId: 'trace of g-1',
        transaction: 'checkout',
        pattern: 'tcc',
        status: 'aborted',
        durationMs: 41,
        code: 'INSUFFICIENT_FUNDS',
        branch: 'payment.freeze',
        msg: 'Transaction finished',
      },
    ]);
  });

  it('warns of a bound saga that has passed the standard deadline', () => {
    const { monitor, lines } = monitorAt('info');
    monitor.overdue(aView());
    expect(lines).toMatchObject([{ level: 'warn', code: 'saga_overdue', gid: 'g-1', transaction: 'checkout' }]);
    expect(lines[0]).toMatchObject({ detail: expect.stringContaining('throw a BusinessRejection after the last') });
  });

  it('warns of each missed signal once, and still does so after ten thousand others', () => {
    const { monitor, lines } = monitorAt('info');
    const ids = Array.from({ length: 10_001 }, (_, index) => `event-${index}`);
    for (const id of [...ids, ids.at(-1)!]) monitor.missedSignal(aView(), { id, name: 'paid' });
    monitor.missedSignal(aView({ gid: 'g-2' }), { id: ids.at(-1)!, name: 'paid' });
    expect(lines).toHaveLength(10_002);
    expect(lines.at(-1)).toMatchObject({ level: 'warn', code: 'signal_missed', gid: 'g-2', signal: 'paid', id: 'event-10000' });
  });

  it('reports mixed outcomes', () => {
    const { monitor, lines } = monitorAt('info');
    monitor.finished(aView({ mixed: true }), 1_020);
    expect(lines[0]).toMatchObject({ mixed: true });
  });

  it('contains alarms as warnings, once each', () => {
    const { monitor, lines } = monitorAt('info');
    monitor.alarm('store_unavailable', 'connect ECONNREFUSED');
    const alarm = { level: 'warn', code: 'store_unavailable', detail: 'connect ECONNREFUSED' };
    expect(lines).toMatchObject([{ ...alarm, msg: 'Alarm raised' }]);
  });

  it('contains gid and trace id in every line about a transaction', () => {
    const { monitor, lines } = monitorAt('debug');
    const trace = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01';
    monitor.alarm('branch_parked', 'g-1: stock/parked/http_500', { gid: 'g-1', branch: 'stock', trace });
    monitor.called({ ...aCall, trace }, 'inventory', { kind: 'succeeded' }, 5);
    monitor.called(aCall, 'inventory', { kind: 'succeeded' }, 5);
    monitor.finished(aView({ trace }), 1_020);
    const traceId = '0af7651916cd43dd8448eb211c80319c';
    expect(lines).toMatchObject([
      { msg: 'Alarm raised', gid: 'g-1', branch: 'stock', traceId },
      { msg: 'Branch call ended', gid: 'g-1', branch: 'stock', op: 'try', traceId },
      { msg: 'Branch call ended', gid: 'g-1', branch: 'stock', op: 'try', traceId: 'trace of g-1' },
      { msg: 'Transaction finished', gid: 'g-1', traceId },
    ]);
    for (const line of lines) expect(line).not.toHaveProperty('trace');
  });

  it('warns once if a participant rejects the signature of its calls, with the reason', () => {
    const { monitor, lines } = monitorAt('info');
    const unsigned = { kind: 'unknown', code: 'clock_differs', message: 'the clocks differ' } as const;
    for (const participant of ['inventory', 'inventory', 'payment']) monitor.called(aCall, participant, unsigned, 5);
    const warning = { level: 'warn', code: 'clock_differs', detail: 'the clocks differ' };
    expect(lines).toMatchObject([
      { ...warning, participant: 'inventory' },
      { ...warning, participant: 'payment' },
    ]);
  });

  it('warns once for each cause of refused transactions, and counts them all', async () => {
    const { monitor, metrics, lines } = monitorAt('info');
    monitor.called(aCall, 'inventory', { kind: 'succeeded' }, 5);
    for (const participant of ['payment', 'payment', null]) monitor.refused(participant, 'busy');
    expect(lines).toMatchObject([
      { level: 'warn', msg: 'New transactions refused', participant: 'payment' },
      { level: 'warn', participant: null },
    ]);
    const scraped = await metrics.registry.metrics();
    expect(scraped).toContain('assent_participant_refused_transactions_total{participant="payment"} 2');
    expect(scraped).toContain('assent_participant_refused_transactions_total{participant="inventory"} 0');
  });

  it('contains single calls only at the level debug', () => {
    const refused = { kind: 'rejected', refusal: { code: 'OUT_OF_STOCK', message: 'tea' } } as const;
    const lost = { kind: 'unknown', code: 'timeout', message: 'no answer' } as const;
    const { monitor: quiet, lines: none } = monitorAt('info');
    const { monitor: talkative, lines } = monitorAt('debug');
    for (const monitor of [quiet, talkative]) {
      monitor.called(aCall, 'inventory', { kind: 'succeeded', result: '{}' }, 5);
      monitor.called(aCall, 'inventory', refused, 5);
      monitor.called(aCall, 'inventory', lost, 3_000);
    }
    expect(none).toEqual([]);
    expect(lines).toMatchObject([
      { level: 'debug', outcome: 'succeeded', durationMs: 5, msg: 'Branch call ended' },
      {
        level: 'debug',
        gid: 'g-1',
        branch: 'stock',
        op: 'try',
        attempt: 2,
        participant: 'inventory',
        outcome: 'rejected',
        code: 'OUT_OF_STOCK',
      },
      { level: 'debug', outcome: 'unknown', code: 'timeout', detail: 'no answer', durationMs: 3_000 },
    ]);
  });

  it('never contains payloads, results or texts of participants, which may quote them', () => {
    const { monitor, lines } = monitorAt('debug');
    monitor.called(aCall, 'inventory', { kind: 'unknown', code: 'http_500', message: 'answered 500: BROKEN no such card 4111-1111' }, 5);
    monitor.called(aCall, 'inventory', { kind: 'unknown', code: 'error_answer', message: 'no such card 4111-1111' }, 5);
    monitor.called(aCall, 'inventory', { kind: 'rejected', refusal: { code: 'NO_SUCH_CARD', message: '4111-1111' } }, 5);
    const forward = { op: 'try', outcome: 'succeeded', attempts: 1, result: { card: '4111-1111' } } as const;
    const branch = { id: 'stock', after: [], pivot: false, run: 'coordinator', forward, end: null, attention: 'none' } as const;
    monitor.finished(aView({ branches: [branch] }), 1_020);
    expect(lines.map(({ code }) => code)).toEqual(['http_500', 'error_answer', 'NO_SUCH_CARD', undefined]);
    expect(JSON.stringify(lines)).not.toContain('4111-1111');
  });

  it('contains the messages of the engine', () => {
    const { monitor, lines } = monitorAt('info');
    monitor.info('Group commits resumed', { incarnation: '42' });
    monitor.info('Transaction taken over by another node', { version: 3 }, { gid: 'g-1' });
    expect(lines).toMatchObject([
      { level: 'info', msg: 'Group commits resumed', incarnation: '42' },
      { level: 'info', version: 3, gid: 'g-1', traceId: 'trace of g-1' },
    ]);
  });
});
