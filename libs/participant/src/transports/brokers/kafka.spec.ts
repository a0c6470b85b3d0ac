/** How `publishToKafka` batches events, and what it makes of the errors of KafkaJS. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { OptionError } from '@assent/protocol';
import { anEvent, endOf, FakeKafka } from '../../../test/support/broker-clients.js';
import type { OutgoingEvent, Publish } from '../../features/outbox/index.js';
import { publishToKafka } from './index.js';

let kafka: FakeKafka;
let publish: Publish;

beforeEach(() => {
  kafka = new FakeKafka();
  publish = publishToKafka(kafka);
});

const protocolError = (type: string) => Object.assign(new Error('refused'), { type });
const failWith = (error: Error | undefined) => jest.fn().mockRejectedValue(error);
const publishAll = (events: readonly OutgoingEvent[]) => Promise.all(events.map((event) => endOf(publish(event))));
const many = (length: number, more: Partial<OutgoingEvent> = {}) => Array.from({ length }, (_, id) => anEvent(id, more));

describe('At the start', () => {
  it.each([undefined, null, {}, new FakeKafka().producer({})])('refuses %p, which cannot create producers', (client) => {
    expect(() => publishToKafka(client as never)).toThrow(
      new OptionError('publishToKafka: pass the Kafka object of KafkaJS, and not a producer'),
    );
  });

  it("refuses Confluent's client, and names the alternative", () => {
    const cause = new Error("The 'retry' property seems to be a KafkaJS property in the main config block.");
    const producer = () => {
      throw cause;
    };
    const message = expect.stringMatching(/pass the Kafka object of KafkaJS.*Confluent's, write a publish function/);
    expect(() => publishToKafka({ producer })).toThrow(expect.objectContaining({ name: 'OptionError', message, cause }));
  });

  it('accepts a wrapper whose client is created later', async () => {
    const wrapper: { client?: FakeKafka } = {};
    const lazy = publishToKafka({ producer: (options) => wrapper.client!.producer(options) });
    wrapper.client = kafka;
    expect(await endOf(lazy(anEvent(1)))).toBe('sent');
  });

  it('does not connect, and has nothing to disconnect', async () => {
    await publish.close?.();
    expect(kafka.producers).toMatchObject([{ connects: 0, disconnects: 0 }]);
  });

  it("turns off the producer's retries whatever the options say, and topic creation unless they ask for it", () => {
    publishToKafka(kafka, { retry: { retries: 5 }, idempotent: true, allowAutoTopicCreation: true });
    expect(kafka.producers.map(({ options }) => options)).toEqual([
      { retry: { retries: 0 }, idempotent: false, allowAutoTopicCreation: false },
      { retry: { retries: 0 }, idempotent: false, allowAutoTopicCreation: true },
    ]);
  });
});

describe('A batch', () => {
  it('has the keys and headers of its events, and waits for all replicas', async () => {
    expect(await publishAll([anEvent(1, { headers: { traceparent: 't' } }), anEvent(2, { key: null })])).toEqual(['sent', 'sent']);
    const messages = [
      { key: 'k1', value: '"1"', headers: { traceparent: 't' } },
      { key: null, value: '"2"', headers: {} },
    ];
    expect(kafka.records).toEqual([{ topic: 'placed', acks: -1, messages }]);
  });

  it('has at most 256 events, and reuses the connection', async () => {
    await publishAll(many(257));
    expect(kafka.batchSizes).toEqual([256, 1]);
    expect(kafka.producers).toMatchObject([{ connects: 1 }]);
  });

  it.each([
    ['bodies', { body: 'x'.repeat(450_000) }, [2, 2, 1]],
    ['bodies of multi-byte characters', { body: '€'.repeat(150_000) }, [2, 2, 1]],
    ['keys and headers', { key: 'k'.repeat(200_000), headers: { 'assent-key': 'k'.repeat(200_000) } }, [2, 2, 1]],
    ['events that fill it exactly', { key: null, body: 'x'.repeat(500_000) }, [2, 2, 1]],
    ['events that exceed it alone', { body: 'x'.repeat(1_000_001) }, [1, 1, 1, 1, 1]],
  ])('has at most a megabyte of %s', async (_what, more, sizes) => {
    expect(new Set(await publishAll(many(5, more)))).toEqual(new Set(['sent']));
    expect(kafka.batchSizes).toEqual(sizes);
  });

  it('does not repeat an event that is still on its way, but sends it again afterwards', async () => {
    await publishAll([anEvent(1), anEvent(1)]);
    await publishAll([anEvent(1)]);
    expect(kafka.batchSizes).toEqual([1, 1]);
  });

  it('keeps different events that have the same id', async () => {
    await publishAll([anEvent(1), anEvent(1, { body: '"other"' })]);
    expect(kafka.batchSizes).toEqual([2]);
  });
});

describe('After an error', () => {
  it.each([
    ['MESSAGE_TOO_LARGE', 'never'],
    ['RECORD_LIST_TOO_LARGE', 'never'],
    ['INVALID_RECORD', 'never'],
    ['INVALID_TOPIC_EXCEPTION', 'never'],
    ['UNKNOWN_TOPIC_OR_PARTITION', 'later'],
    ['TOPIC_AUTHORIZATION_FAILED', 'later'],
  ])('%s rejects the event, to be retried %s', async (type, retry) => {
    const cause = protocolError(type);
    kafka.onSend = failWith(cause);
    await expect(publish(anEvent(1))).rejects.toMatchObject({ name: 'EventRejectedError', message: `${type}: refused`, retry, cause });
  });

  it('fails only the bad event of a batch', async () => {
    kafka.onSend = ({ messages }) => messages.some(({ value }) => value === '"1"') && Promise.reject(protocolError('MESSAGE_TOO_LARGE'));
    expect(await publishAll(many(3))).toEqual(['sent', 'never: MESSAGE_TOO_LARGE: refused', 'sent']);
  });

  it.each([
    [protocolError('NOT_LEADER_FOR_PARTITION'), 'outage: refused'],
    [protocolError('UNKNOWN_TOPIC_OR_PARTITION'), 'later: UNKNOWN_TOPIC_OR_PARTITION: refused'],
    [undefined, expect.stringMatching(/^outage/)],
  ])('fails the whole batch without sending its events singly (%p)', async (error, end) => {
    kafka.onSend = failWith(error);
    expect(await publishAll(many(2))).toEqual([end, end]);
    expect(kafka.batchSizes).toEqual([2]);
  });

  it('takes an unknown topic for an outage once the topic has accepted events', async () => {
    await publish(anEvent(1));
    kafka.onSend = failWith(protocolError('UNKNOWN_TOPIC_OR_PARTITION'));
    expect(await endOf(publish(anEvent(2)))).toBe('outage: refused');
    kafka.onSend = failWith(protocolError('MESSAGE_TOO_LARGE'));
    expect(await endOf(publish(anEvent(3)))).toMatch(/^never/);
  });

  it.each([
    [5, 'never: INVALID_RECORD: refused'],
    [6, 'outage: gave up'],
  ])('looks for the reason in at most five nested causes (%d)', async (depth, end) => {
    let error: Error = protocolError('INVALID_RECORD');
    for (let level = 0; level < depth; level += 1) error = new Error('gave up', { cause: error });
    kafka.onSend = failWith(error);
    expect(await endOf(publish(anEvent(1)))).toBe(end);
  });

  it('connects again if the connection failed', async () => {
    kafka.onConnect = failWith(new Error('ECONNREFUSED'));
    expect(await endOf(publish(anEvent(1)))).toBe('outage: ECONNREFUSED');
    kafka.onConnect = () => undefined;
    expect(await endOf(publish(anEvent(1)))).toBe('sent');
    expect(kafka.producers).toMatchObject([{ connects: 2 }]);
  });

  it('continues with other topics, each on its own producer', async () => {
    kafka.onSend = ({ topic }) => topic === 'missing' && Promise.reject(protocolError('UNKNOWN_TOPIC_OR_PARTITION'));
    expect(await publishAll([anEvent(1, { topic: 'missing' }), anEvent(2)])).toEqual([expect.stringMatching(/^later/), 'sent']);
    expect(kafka.producers).toMatchObject([{ connects: 1 }, { connects: 1 }]);
  });
});

describe('Producers', () => {
  it('are disconnected by close, even if that fails, and replaced for later events', async () => {
    await publishAll([anEvent(1), anEvent(2, { topic: 'paid' })]);
    kafka.onDisconnect = failWith(new Error('broken'));
    await publish.close?.();
    expect(await endOf(publish(anEvent(3)))).toBe('sent');
    expect(kafka.producers.map(({ disconnects }) => disconnects)).toEqual([1, 1, 0]);
  });

  it('do not connect for an event that was still queued at close', async () => {
    const end = endOf(publish(anEvent(1)));
    await publish.close?.();
    expect(await end).toBe('outage: The Kafka producer was closed before it sent the event');
    expect(kafka.producers).toMatchObject([{ connects: 0 }]);
  });

  it('are limited to 512, by closing the least recently used one', async () => {
    await publishAll(Array.from({ length: 512 }, (_, id) => anEvent(id, { topic: `t${id}` })));
    await publish(anEvent('again', { topic: 't0' }));
    const closed = () => kafka.producers.flatMap(({ disconnects }, at) => (disconnects > 0 ? [at] : []));
    expect(closed()).toEqual([]);
    await publish(anEvent('new', { topic: 't512' }));
    await nextTurn();
    expect(closed()).toEqual([1]);
    expect(await endOf(publish(anEvent('back', { topic: 't1' })))).toBe('sent');
  });
});
