/** When the relay polls, retries and logs start requests. It runs in virtual time, on rows in memory. */
import { Timeline } from '../../../../../test/sim/simulator/kernel/index.js';
import { aSignal, aStart, notSent, SENT, upTo } from '../../../test/support/outbox-messages.js';
import type { DeliveredMessage, StartDelivery, StartMessage } from './start-message.js';
import { TransactionRelay } from './transaction-relay.js';

function relayOf(messages: StartMessage[] = [], answer = (_message: StartMessage): StartDelivery => SENT) {
  const timeline = new Timeline();
  const clock = { monotonicMs: () => timeline.nowMs, after: timeline.after.bind(timeline) };
  const waiting = new Set(messages);
  const rows = {
    find: jest.fn(async (ids: readonly string[]) => [...waiting].filter(({ id }) => ids.includes(id))),
    waiting: jest.fn(async (ageMs: number, afterSeq: number, limit: number) =>
      [...waiting].filter(({ seq }) => seq > afterSeq && timeline.nowMs >= ageMs).slice(0, limit),
    ),
    oldestSignals: async () => [...waiting].slice(0, 64),
    offerAgain: jest.fn(async () => undefined),
    storeOutcomes: jest.fn(async (delivered: readonly DeliveredMessage[]) => {
      for (const { message, delivery } of delivered) if (['sent', 'failed'].includes(delivery.kind)) waiting.delete(message);
    }),
  };
  const lines: string[] = [];
  const note =
    (what: string) =>
    ({ id }: { id: string }) =>
      lines.push(`${what} ${id}`);
  const log = {
    waiting: (problem: string) => lines.push(`waiting: ${problem}`),
    recovered: () => lines.push('recovered'),
    sent: note('sent'),
    held: note('held'),
    failed: note('failed'),
    repeated: note('repeated'),
  };
  const begin = jest.fn(async (message: StartMessage) => answer(message));
  const relay = new TransactionRelay({ rows, begin, clock, log });
  const commit = (...fresh: StartMessage[]) => {
    for (const message of fresh) waiting.add(message);
    relay.send(fresh.map(({ id }) => id));
  };
  const start = (forMs: number) => {
    relay.start();
    return timeline.run(forMs);
  };
  const roundSizes = () => rows.storeOutcomes.mock.calls.map(([delivered]) => delivered.length);
  return { relay, rows, log, lines, begin, waiting, commit, start, roundSizes, timeline };
}

const starts = (count: number) => upTo(count).map((seq) => aStart(seq));

it('polls every second and offers rejected starts every minute while it is idle, until it stops', async () => {
  const { relay, rows, start, timeline } = relayOf();
  await start(61_500);
  await relay.stop(0);
  await timeline.run(5_000);
  expect(rows.waiting.mock.calls).toEqual([[0, 0, 32], ...upTo(61).map(() => [5_000, 0, 32])]);
  expect(rows.offerAgain).toHaveBeenCalledTimes(2);
  expect(rows.find).not.toHaveBeenCalled();
  expect(rows.storeOutcomes).not.toHaveBeenCalled();
});

it('pages through the starts that the previous process has left, even if they stay', async () => {
  const { rows, start, roundSizes } = relayOf(starts(70), () => notSent('early'));
  await start(100);
  expect(rows.waiting.mock.calls.map(([, afterSeq]) => afterSeq)).toEqual([0, 32, 64]);
  expect(roundSizes()).toEqual([32, 32, 6]);
});

it('has at most 64 requests in flight, and sends a start once that is both late and just committed', async () => {
  const { commit, start, roundSizes } = relayOf();
  commit(...starts(100));
  await start(100);
  expect(roundSizes()).toEqual([64, 36]);
});

it('looks up at most 10,000 committed gids, without pausing for those that were rolled back', async () => {
  const { relay, rows, start } = relayOf();
  relay.send(upTo(10_001).map(String));
  await start(100);
  expect(rows.find.mock.calls.flat(2)).toHaveLength(10_000);
});

it.each<[StartDelivery, number, string[]]>([
  [SENT, 0, ['sent g1']],
  [{ kind: 'sent', problem: 'it exists' }, 0, ['sent g1', 'repeated g1']],
  [notSent('failed'), 0, ['failed g1']],
  [notSent('held'), 0, ['held g1']],
  [notSent('held'), 1, []],
  [notSent('held'), 2, ['failed g1']],
  [notSent('held'), 3, []],
  [notSent('early'), 0, []],
  [notSent('busy'), 0, ['waiting: busy']],
  [notSent('away'), 0, ['waiting: away']],
])('logs %j after %d rejections as %j', async (delivery, attempts, expected) => {
  const { lines, start } = relayOf([aStart(1, { attempts })], () => delivery);
  await start(500);
  expect(lines).toEqual(expected);
});

it('works with a log that ignores repeated starts', async () => {
  const { log, lines, start } = relayOf(starts(1), () => ({ kind: 'sent', problem: 'it exists' }));
  Object.assign(log, { repeated: undefined });
  await start(50);
  expect(lines).toEqual(['sent g1']);
});

it.each([
  ['held', 4],
  ['busy', 4],
  ['early', 8],
] as const)('after a start that was %s, polls %d times in 7.5 seconds', async (kind, polls) => {
  const { rows, begin, start } = relayOf(starts(1));
  begin.mockResolvedValueOnce(notSent(kind));
  await start(7_500);
  expect(rows.waiting).toHaveBeenCalledTimes(polls);
});

it('reports the end of an overload only when no start is left', async () => {
  const { lines, begin, start, timeline } = relayOf(starts(1));
  begin.mockResolvedValueOnce(notSent('busy'));
  await start(6_500);
  expect(lines).toEqual(['waiting: busy', 'sent g1']);
  await timeline.run(1_000);
  expect(lines.at(-1)).toBe('recovered');
});

it('retries after the backoff if the coordinator was down', async () => {
  const { lines, begin, start } = relayOf(starts(1));
  begin.mockResolvedValueOnce(notSent('away'));
  await start(150);
  expect(lines).toEqual(['waiting: away', 'sent g1', 'recovered']);
});

it('reports no outage while the coordinator accepts other starts', async () => {
  const { lines, start } = relayOf(starts(2), ({ seq }) => (seq === 1 ? notSent('away') : SENT));
  await start(500);
  expect(lines).toEqual(['sent g2']);
});

it('reports an outage of the database, and continues after it', async () => {
  const { rows, lines, start } = relayOf(starts(1));
  rows.waiting.mockRejectedValueOnce(new Error('no database'));
  await start(150);
  expect(lines).toEqual(['waiting: the outbox cannot be read: no database', 'sent g1', 'recovered']);
});

it('sends starts before signals', async () => {
  const { begin, start } = relayOf([aSignal(1), aStart(2, { lockKey: 'lock' })]);
  await start(50);
  expect(begin.mock.calls.map(([{ seq }]) => seq)).toEqual([2, 1]);
});

it('sends the older signals of other instances before its own, in as many rounds as that takes', async () => {
  const { begin, waiting, commit, start, timeline } = relayOf();
  await start(300);
  for (const seq of upTo(99)) waiting.add(aSignal(seq));
  commit(aSignal(100));
  await timeline.run(50);
  expect(begin.mock.calls.map(([{ seq }]) => seq)).toEqual(upTo(100));
});

it('reports no outage if another instance has sent its signal during a slow round', async () => {
  const { rows, lines, start, timeline } = relayOf();
  rows.waiting.mockImplementationOnce(() => timeline.pause(300).then(() => [aSignal(1)]));
  await start(500);
  expect(lines).toEqual([]);
});

it('flushes all pages, drops refused signals, and returns the problems of the messages that stay', async () => {
  const answers = [notSent('failed', '409 gid_conflict'), notSent('failed', '409 signal_refused')];
  const { relay, waiting, lines } = relayOf(starts(65), ({ seq }) => answers[seq - 1] ?? SENT);
  expect(await relay.flush()).toEqual(['409 gid_conflict']);
  expect([...waiting]).toEqual([aStart(1)]);
  expect(lines).toHaveLength(63);
});
