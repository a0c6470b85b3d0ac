/** When the relay renews its lease, reads, retries and logs. It runs in virtual time, on rows in memory. */
import { SimProcess, SimRandom, Timeline } from '../../../../../test/sim/simulator/kernel/index.js';
import { defaultEventRelayOptions, EventRelay } from './event-relay.js';
import type { OutboxEvent, PublishedEvent } from './event-rows.js';
import type { Delivery } from './message.js';

/** A started relay whose broker answers after `ackMs`. */
function relayOf({ ackMs = 1, answer = (_event: OutboxEvent): Delivery => ({ kind: 'sent' }) } = {}) {
  const timeline = new Timeline();
  const clock = new SimProcess(timeline, 'relay', new SimRandom(1));
  const state = { waiting: [] as OutboxEvent[], isLeaseFree: true, isAway: false, appended: 0 };
  const [calls, lines, sentAtMs] = [[] as string[], [] as string[], new Map<string, number>()];
  const call = async (name: string) => {
    if (state.isAway) throw new Error('no database');
    calls.push(name);
  };
  const store = (published: readonly PublishedEvent[]) => {
    const ended = published.filter(({ delivery }) => delivery.kind !== 'busy' && delivery.kind !== 'away');
    state.waiting = state.waiting.filter(({ seq }) => ended.every(({ event }) => event.seq !== seq));
  };
  const relay = new EventRelay({
    holder: 'me',
    clock,
    rows: {
      takeLease: () => call('lease').then(() => state.isLeaseFree),
      releaseLease: () => call('release'),
      offerAgain: () => call('offer'),
      unblockKeys: () => call('unblock'),
      readAhead: () => call('ahead').then(() => []),
      storeOutcomes: (published) => call('store').then(() => store(published)),
      read: async (limit, except = [], keys = []) => {
        await call(keys.length === 0 ? 'read' : 'search');
        return state.waiting.filter((event) => !except.includes(event) && !keys.includes(event.key ?? '')).slice(0, limit);
      },
    },
    publish: (event) =>
      new Promise((resolve) =>
        clock.after(ackMs, () => {
          sentAtMs.set(event.id, timeline.nowMs);
          resolve(answer(event));
        }),
      ),
    log: {
      sent: () => undefined,
      waiting: (problem) => lines.push(`waiting: ${problem}`),
      recovered: () => lines.push('recovered'),
      held: ({ id }) => lines.push(`held ${id}`),
      failed: ({ id }) => lines.push(`failed ${id}`),
    },
  });
  relay.start();
  const append = (count: number, fields: Partial<OutboxEvent> = {}) => {
    for (let at = 0; at < count; at += 1) {
      state.appended += 1;
      state.waiting.push({
        seq: state.appended,
        id: `e${state.appended}`,
        key: null,
        attempts: 0,
        isBehind: false,
        ...fields,
      } as OutboxEvent);
    }
    relay.wake();
  };
  const countOf = (name: string) => calls.filter((one) => one === name).length;
  return { relay, state, lines, sentAtMs, append, countOf, timeline };
}

it('renews its lease, unblocks keys and offers events again at their intervals, and releases the lease when it stops', async () => {
  const { relay, countOf, timeline } = relayOf();
  await timeline.run(61_500);
  expect(['read', 'lease', 'offer'].map(countOf)).toEqual([62, 16, 2]);
  expect(Math.abs(countOf('unblock') - 12)).toBeLessThanOrEqual(1);
  await relay.stop(0);
  expect([countOf('release'), relay.hasLease]).toEqual([1, false]);
});

it('only asks for the lease while another instance has it, and has nothing to release', async () => {
  const { relay, state, append, sentAtMs, countOf, timeline } = relayOf();
  state.isLeaseFree = false;
  append(1);
  await timeline.run(2_500);
  await relay.stop(0);
  expect([sentAtMs.size, countOf('read'), countOf('release'), countOf('lease') > 1]).toEqual([0, 0, 0, true]);
});

it('logs an outage of the database or the broker once, and its end', async () => {
  let delivery: Delivery = { kind: 'away', problem: 'no broker' };
  const { state, lines, append, timeline } = relayOf({ answer: () => delivery });
  append(1);
  await timeline.run(20_000);
  delivery = { kind: 'sent' };
  await timeline.run(6_000);
  state.isAway = true;
  await timeline.run(20_000);
  expect(lines).toEqual(['waiting: no broker', 'recovered', 'waiting: the outbox cannot be read: no database']);
});

it('logs a failed event, and a held one only the first time', async () => {
  const { lines, append, timeline } = relayOf({ answer: ({ seq }) => ({ kind: seq === 1 ? 'failed' : 'held', problem: 'no' }) });
  append(2);
  append(1, { attempts: 1 });
  await timeline.run(100);
  expect(lines).toEqual(['failed e1', 'held e2']);
});

it('drains a backlog of many keys batch by batch, without searching for others', async () => {
  const { append, sentAtMs, countOf, timeline } = relayOf({ ackMs: 400 });
  append(4 * defaultEventRelayOptions.maxOutstanding);
  await timeline.run(1_700);
  expect([sentAtMs.size, countOf('store'), countOf('search'), countOf('ahead')]).toEqual([1_024, 4, 0, 0]);
});

it.each([1, 20])('lets an event pass three busy keys within 1.5 s, if an acknowledgement takes %d ms', async (ackMs) => {
  const { append, sentAtMs, timeline } = relayOf({ ackMs });
  for (const key of ['x', 'y', 'z']) append(1_500, { key });
  append(1, { key: 'other', id: 'other' });
  await timeline.run(1_500);
  expect([sentAtMs.has('other'), sentAtMs.has('e1500')]).toEqual([true, false]);
});
