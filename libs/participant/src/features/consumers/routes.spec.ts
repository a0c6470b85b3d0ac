/** The requests and responses of the operators' routes for dead letters and consumers. */
import { resolving } from '../../../test/support/consumed-events.js';
import { openSqlite } from '../../../test/support/data-sources.js';
import { EventStage, keyOf } from '../../../test/support/event-stage.js';
import { answerOf } from '../../../test/support/operator-routes.js';
import { consumerRoutes, deadLetterRoutes } from './routes.js';

const stage = new EventStage(openSqlite());
const isoTime = (laterMs = 0) => new Date(stage.nowMs + laterMs).toISOString();
const body = { reason: 'lost' };
const TIME = '2026-01-01T00:00:00Z';

async function operated(options = {}) {
  const consumer = await stage.consumer(options);
  return { ...consumer, ask: (name: string, request = {}) => answerOf(deadLetterRoutes, consumer.deadLetters, name, request) };
}

it.each([
  ['list', { query: { state: 'lost' } }, 'request_invalid'],
  ['list', { query: { after: 'placed' } }, 'request_invalid'],
  ['list', { query: { consumer: ['a', 'b'] } }, 'request_invalid'],
  ['replayAll', { body: { late: 'yes' } }, 'request_invalid'],
  ['skipBefore', {}, 'request_invalid'],
  ['skipBefore', { body: { before: TIME } }, 'request_invalid'],
  ['skipBefore', { body: { before: TIME, consumer: 'other' } }, 'no_handler'],
  ['inspect', {}, 'letter_unknown'],
  ['replay', {}, 'letter_unknown'],
  ['skip', { body }, 'letter_unknown'],
  ['discard', { body }, 'letter_unknown'],
])('refuses %s with %j as %s', async (name, request, code) => {
  const { ask } = await operated();
  expect(await ask(name, request)).toMatchObject({ code });
});

it('lists letters in pages, with their due time and any body', async () => {
  const { ask, receive } = await operated({ retry: { attempts: 2, initialIntervalMs: 20_000 } });
  const [e1, e2] = stage.events();
  stage.failOn('e1');
  await receive(e1, e2, 'text');
  const next = `placed/${keyOf(e1).id}`;
  expect(await ask('list', { query: { limit: '1' } })).toMatchObject({
    letters: [{ event: e1, failedAt: isoTime(), endedAt: null, dueAt: isoTime(20_000) }],
    next,
  });
  expect(await ask('list', { query: { after: next } })).toMatchObject({ letters: [{ event: e2 }, { event: 'text' }], next: null });
  expect(stage.logged('next attempt in 20000 ms')).toHaveLength(1);
});

it('says why a letter cannot be resolved, and shows it once it is', async () => {
  const { ask, receive } = await operated();
  const [e1, e2] = stage.events();
  stage.failOn('e1');
  await receive(e1, e2);
  const request = { params: keyOf(e1), body };
  for (const name of ['replay', 'skip', 'discard']) expect(await ask(name, { params: keyOf(e2), body })).toMatchObject({ code: 'held' });
  expect(await ask('skip', request)).toMatchObject({ code: 'not_held' });
  expect(await ask('replay', request)).toMatchObject({ code: 'replay_failed' });
  expect(await ask('discard', request)).toMatchObject({ outcome: 'discarded', letter: { attempts: 2, endedAt: isoTime() } });
  for (const name of ['replay', 'skip', 'discard'])
    expect(await ask(name, request)).toMatchObject({ code: 'not_waiting', detail: expect.stringContaining('discarded') });
});

it.each([
  ['replayAll', undefined, { replayed: 0, failed: 0, late: 1, more: false }],
  ['replayAll', { late: true }, { replayed: 1, failed: 0, more: false }],
  ['discardLate', body, { discarded: 1, more: false }],
])('answers %s with %j after a skipped event has arrived', async (name, given, report) => {
  const { ask, receive } = await operated();
  const [e1, e2] = stage.events();
  await receive(e2);
  expect(await ask('skip', { params: keyOf(e2), body })).toEqual({ outcome: 'skipped', skipped: [keyOf(e1)], letter: null });
  await receive(e1);
  expect(await ask(name, { body: given })).toEqual(report);
  expect(stage.logged('e1 is skipped: lost')).toHaveLength(1);
  expect(stage.logged('e1 is stored as a dead letter')).toHaveLength(1);
});

it('skips the events before a time that is at most 30 seconds ahead', async () => {
  const { ask } = await operated();
  const given = { consumer: 'placed', before: isoTime(30_000) };
  expect(await ask('skipBefore', { body: given })).toEqual(given);
  expect(await ask('skipBefore', { body: { ...given, before: isoTime(30_001) } })).toMatchObject({ code: 'request_invalid' });
  expect(stage.logged(given.before)).toHaveLength(1);
});

it.each([
  [['placed'], { consumers: ['placed'] }],
  [[], { code: 'no_handler', detail: expect.stringContaining('"placed"') }],
  [null, { code: 'nats_unavailable' }],
])('reports a redelivery that has reached %j', async (redeliver, expected) => {
  const consumers = resolving({ redeliver });
  expect(await answerOf(consumerRoutes, consumers, 'redeliver', { body: { since: TIME, consumer: 'placed' } })).toMatchObject(expected);
  expect(consumers.redeliver).toHaveBeenCalledWith(Date.parse(TIME), 'placed');
});
