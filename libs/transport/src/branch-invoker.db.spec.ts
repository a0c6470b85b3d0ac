/** Requirements for every transport. */
import type { BranchCall } from '@assent/engine';
import type { Outcome } from '@assent/protocol';
import { Webhook } from 'standardwebhooks';
import { describeOnNats, type NatsServer, startNats } from '../../../test/support/nats.js';
import { until } from '../../../test/support/until.js';
import { aCall, always, key, ManualClock, outcomeIn } from '../test/callers.js';
import { startHttpRig } from '../test/contract/http-rig.js';
import { startLocalRig } from '../test/contract/local-rig.js';
import { startNatsRig } from '../test/contract/nats-rig.js';
import { ENDED_BEFORE_MS, type Rig, type ScriptedAnswer, succeed } from '../test/contract/rig.js';

const answers: readonly (readonly [ScriptedAnswer, Outcome | { kind: 'unknown'; code: string }])[] = [
  [{ kind: 'succeeded' }, { kind: 'succeeded' }],
  [
    { kind: 'succeeded', result: { id: 7 } },
    { kind: 'succeeded', result: '{"id":7}' },
  ],
  [{ kind: 'succeeded', result: {} }, { kind: 'succeeded' }],
  [{ kind: 'succeeded', result: null }, { kind: 'succeeded' }],
  [
    { kind: 'succeeded', result: [1] },
    { kind: 'succeeded', result: '[1]' },
  ],
  [
    { kind: 'succeeded', result: 'x'.repeat(70_000) },
    { kind: 'unknown', code: 'result_not_kept' },
  ],
  [
    { kind: 'rejected', code: 'OUT_OF_STOCK', message: 'tea is\nsold out' },
    { kind: 'rejected', refusal: { code: 'OUT_OF_STOCK', message: 'tea is sold out' } },
  ],
  [
    { kind: 'rejected', code: ' ', message: 'no code' },
    { kind: 'unknown', code: 'malformed_refusal' },
  ],
  [{ kind: 'pending' }, { kind: 'pending' }],
  [{ kind: 'busy' }, { kind: 'pending', isBusy: true }],
  [
    { kind: 'pending', retryAfterMs: 2_000 },
    { kind: 'pending', retryAfterMs: 2_000 },
  ],
  [
    { kind: 'pending', retryAfterMs: 0 },
    { kind: 'pending', retryAfterMs: 100 },
  ],
  [
    { kind: 'pending', retryAfterMs: 86_400_000 },
    { kind: 'pending', retryAfterMs: 300_000 },
  ],
  [
    { kind: 'unsigned', code: 'clock_differs' },
    { kind: 'unknown', code: 'clock_differs' },
  ],
  [
    { kind: 'unsigned', code: 'signature_invalid' },
    { kind: 'unknown', code: 'signature_invalid' },
  ],
];

/** A local call has neither an address nor headers, and the coordinator routes only the application's own calls to its invoker. */
function callsOver(start: () => Promise<Rig>, way: 'network' | 'local' = 'network'): void {
  const overNetwork = way === 'network' ? it : it.skip;
  let rig: Rig;
  beforeAll(async () => {
    rig = await start();
  });
  afterAll(() => rig.stop());
  beforeEach(() => {
    rig.script = succeed;
    rig.calls.length = 0;
  });

  const callOnce = async (of: Partial<BranchCall> = {}) => {
    const invoker = rig.invoker();
    const outcome = outcomeIn(await invoker.invoke(aCall(of), always));
    await invoker.close(0);
    return outcome;
  };

  it.each(answers.map((row) => [JSON.stringify(row[0]).slice(0, 60), ...row] as const))(
    'with the response %s is classified',
    async (_what, scripted, outcome) => {
      rig.script = (say) => say(scripted);
      expect(await callOnce()).toMatchObject(outcome);
    },
  );

  it('to the function of a code saga returns the steps that it names, also if they are long', async () => {
    const steps = { amount: { value: 'x'.repeat(200_000) }, hold: { contract: 'inventory.deduct', payload: { price: 1.5 } } };
    rig.script = (say) => say({ kind: 'pending', steps });
    const outcome = await callOnce({ op: 'next' });
    expect(outcome.kind === 'pending' && JSON.parse(outcome.named ?? '{}')).toMatchObject({ steps });
    rig.script = (say) => say({ kind: 'pending' });
    expect(await callOnce({ op: 'next' })).toEqual({ kind: 'pending' });
  });

  overNetwork('is known to be impossible for an unknown participant', async () => {
    const invoker = rig.invoker();
    const problems = ['inventory.deduct', 'nobody.deduct'].map((contract) => invoker.problemOf({ contract }));
    await invoker.close(0);
    expect(problems).toEqual([null, expect.stringContaining('Participant "nobody"')]);
  });

  it('to a failing participant has an unknown outcome, and an overloaded one sends a retry time', async () => {
    rig.script = (say) => say({ kind: 'failed' });
    expect(await callOnce()).toMatchObject({ kind: 'unknown' });
    rig.script = (say) => say({ kind: 'overloaded', retryAfterMs: 3_000 });
    expect(await callOnce()).toMatchObject({ kind: 'unknown', retryAfterMs: 3_000 });
  });

  it('carries the trace of its transaction, and none if there is none, so that participants decide by themselves what to record', async () => {
    const trace = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00';
    await callOnce();
    await callOnce({ trace });
    expect(rig.calls.map(({ headers }) => headers.traceparent)).toEqual([undefined, trace]);
  });

  overNetwork('carries its exact payload, its times, and a signature over message id and payload', async () => {
    const payload = '{ "price": 1.0,\n"name": "tü}" }';
    await callOnce({ op: 'seal-confirm', attempt: 3, payload });
    const [heard] = rig.calls;
    expect(heard).toMatchObject({
      contract: 'inventory.reserve',
      op: 'seal-confirm',
      body: payload,
      headers: {
        'webhook-id': '0199c2f0-0000-7000-8000-000000000001/stock/inventory:reserve/seal-confirm/3',
        'assent-begun': '1700000000000',
      },
    });
    expect(Number(heard?.headers['assent-timeout-ms'])).toBeLessThanOrEqual(60_000);
    const verify = (body: string) => new Webhook(key).verify(body, { ...heard?.headers });
    expect(verify(payload)).toEqual({ price: 1, name: 'tü}' });
    expect(() => verify(payload.replace('1.0', '2.0'))).toThrow();
  });

  overNetwork('carries the time of ended transactions with its own signature, valid for every Standard Webhooks library', async () => {
    await callOnce();
    const [ms, timestamp, signature] = rig.calls[0]?.headers['assent-ended-before']?.split(' ') ?? [];
    const verify = (text: string, id: string) =>
      new Webhook(key).verify(text, { 'webhook-id': id, 'webhook-timestamp': timestamp ?? '', 'webhook-signature': signature ?? '' });
    expect(ms).toBe(String(ENDED_BEFORE_MS));
    expect(verify(String(ENDED_BEFORE_MS), 'assent-ended-before')).toBe(ENDED_BEFORE_MS);
    expect(() => verify(String(ENDED_BEFORE_MS + 1), 'assent-ended-before')).toThrow();
  });

  it('carries an empty object for an empty payload', async () => {
    await callOnce({ payload: '' });
    expect(rig.calls[0]?.body).toBe('{}');
  });

  it('times out without a response', async () => {
    const clock = new ManualClock();
    const invoker = rig.invoker({ clock });
    rig.script = () => undefined;
    const end = jest.fn();
    const call = invoker.invoke(aCall({ timeoutMs: 150 }), always).then(end);
    await until('the call has arrived', () => rig.calls.length === 1);
    clock.pass(149);
    await new Promise(setImmediate);
    expect(end).not.toHaveBeenCalled();
    clock.pass(1);
    await call;
    await invoker.close(0);
    const outcome = { kind: 'unknown', code: 'timeout', message: expect.any(String) as string };
    expect(end).toHaveBeenCalledWith({ kind: 'ended', outcome, durationMs: 150 });
  });

  it('ignores a response after its timeout', async () => {
    let late: (scripted: ScriptedAnswer) => void = () => undefined;
    rig.script = (say) => {
      late = say;
    };
    const clock = new ManualClock();
    const invoker = rig.invoker({ clock });
    const call = invoker.invoke(aCall({ timeoutMs: 300 }), always);
    await until('the call has arrived', () => rig.calls.length === 1);
    clock.pass(300);
    const first = outcomeIn(await call);
    late({ kind: 'succeeded', result: { late: true } });
    rig.script = (say) => say({ kind: 'succeeded', result: { late: false } });
    const second = outcomeIn(await invoker.invoke(aCall({ attempt: 2 }), always));
    await invoker.close(0);
    expect([first, second]).toMatchObject([{ code: 'timeout' }, { result: '{"late":false}' }]);
  });

  it('waits in order while the participant is at its limit, without using its own time', async () => {
    const held: ((scripted: ScriptedAnswer) => void)[] = [];
    rig.script = (say) => void held.push(say);
    const clock = new ManualClock();
    const invoker = rig.invoker({ concurrency: 3, clock });
    const calls = Array.from({ length: 6 }, (_, at) => invoker.invoke(aCall({ attempt: at + 1, timeoutMs: at < 2 ? 5_000 : 400 }), always));
    await until('the calls are held', () => held.length === 2);
    expect(invoker.loads().get('inventory')).toEqual({ inFlight: 2, queued: 4 });
    clock.pass(450);
    rig.script = succeed;
    for (const say of held) say({ kind: 'succeeded' });
    const ends = await Promise.all(calls);
    await invoker.close(0);
    expect(ends.map((end) => outcomeIn(end).kind)).toEqual(Array(6).fill('succeeded'));
    const attempts = rig.calls.map((call) => Number(call.headers['webhook-id']?.split('/')[4]));
    expect(attempts.slice(0, 2).sort()).toEqual([1, 2]);
    expect(attempts.slice(2).sort()).toEqual([3, 4, 5, 6]);
  });

  it('is withdrawn if it is no longer permitted when its turn comes', async () => {
    const invoker = rig.invoker({ concurrency: 1 });
    const held: ((scripted: ScriptedAnswer) => void)[] = [];
    rig.script = (say) => void held.push(say);
    const first = invoker.invoke(aCall(), always);
    await until('the call is held', () => held.length === 1);
    let permitted = true;
    const others = Array.from({ length: 5_000 }, (_, at) => invoker.invoke(aCall({ attempt: at + 2 }), () => permitted));
    permitted = false;
    held[0]?.({ kind: 'succeeded' });
    const ends = await Promise.all([first, ...others]);
    await invoker.close(0);
    expect([ends.filter((end) => end.kind === 'withdrawn').length, rig.calls.length]).toEqual([5_000, 1]);
  });

  overNetwork('is not delayed by another participant', async () => {
    rig.script = () => undefined;
    const invoker = rig.invoker({ concurrency: 1, withPayment: true });
    const stuck = [1, 2].map((attempt) => invoker.invoke(aCall({ attempt }), always));
    const quick = await invoker.invoke(aCall({ endpoint: { contract: 'payment.charge' } }), always);
    await until('the call has arrived', () => rig.calls.length === 1);
    await invoker.close(0);
    await Promise.all(stuck);
    expect(outcomeIn(quick).kind).toBe('succeeded');
  });

  it('is rejected if the queue is full', async () => {
    rig.script = () => undefined;
    const invoker = rig.invoker({ concurrency: 1, limits: { maxQueued: 2 } });
    const calls = Array.from({ length: 4 }, (_, at) => invoker.invoke(aCall({ attempt: at + 1 }), always));
    const last = await calls[3];
    await until('the call has arrived', () => rig.calls.length === 1);
    await invoker.close(0);
    await Promise.all(calls);
    expect(last).toMatchObject({ outcome: { kind: 'unknown', code: 'queue_full' } });
  });

  it('can complete while the invoker closes, but no new call is sent', async () => {
    const held: ((scripted: ScriptedAnswer) => void)[] = [];
    rig.script = (say) => void held.push(say);
    const invoker = rig.invoker({ concurrency: 1 });
    const first = invoker.invoke(aCall(), always);
    const waiting = invoker.invoke(aCall({ attempt: 2 }), always);
    await until('the call is held', () => held.length === 1);
    const closed = invoker.close(5_000);
    const late = await invoker.invoke(aCall({ attempt: 3 }), always);
    held[0]?.({ kind: 'succeeded' });
    const ends = await Promise.all([first, waiting]);
    await closed;
    expect([outcomeIn(ends[0]).kind, outcomeIn(ends[1]), outcomeIn(late), rig.calls.length]).toEqual([
      'succeeded',
      expect.objectContaining({ code: 'shutting_down' }),
      expect.objectContaining({ code: 'shutting_down' }),
      1,
    ]);
  });

  overNetwork.each([
    ['an unknown participant', { contract: 'warehouse.reserve' }, 'participant_unknown'],
    ['a contract that is a path', { contract: 'inventory./../../admin' }, 'participant_unknown'],
    ['a contract that is a wildcard', { contract: 'inventory.*' }, 'participant_unknown'],
    ['a contract without a participant', { contract: '.reserve' }, 'participant_unknown'],
  ])('is not sent for %s', async (_what, endpoint, code) => {
    expect([await callOnce({ endpoint }), rig.calls.length]).toEqual([expect.objectContaining({ kind: 'unknown', code }), 0]);
  });

  overNetwork('is not changed by an id that contains headers', async () => {
    expect([await callOnce({ branch: 'a\r\nx-admin: 1' }), rig.calls.length]).toEqual([
      expect.objectContaining({ kind: 'unknown', code: 'bad_call' }),
      0,
    ]);
  });

  it('belongs to the participant named before the first dot', () => {
    const invoker = rig.invoker();
    const names = [{ contract: 'inventory.reserve.v2' }, { contract: 'solo' }, { urls: {} }].map((endpoint) =>
      invoker.participantOf(endpoint),
    );
    void invoker.close(0);
    expect(names).toEqual(['inventory', 'solo', '-']);
  });
}

describe('a call over HTTP', () => callsOver(startHttpRig));

describe('a call within the process', () => callsOver(startLocalRig, 'local'));

describeOnNats('a call over NATS', () => {
  let server: NatsServer;
  beforeAll(async () => {
    server = await startNats();
  });
  afterAll(() => server.stop());
  callsOver(() => startNatsRig(server.url));
});
