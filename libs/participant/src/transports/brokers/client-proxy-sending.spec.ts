/** How `publishToClientProxy` connects and sends with the settings of a `ClientProxy`. */
import { EventEmitter } from 'node:events';
import { anEvent, endOf, FakeKafka, FakeRabbit } from '../../../test/support/broker-clients.js';
import { publishToClientProxy } from './index.js';

const emit = () => undefined;

describe('On Kafka', () => {
  function setUp(options?: object) {
    const kafka = new FakeKafka();
    const createClient = jest.fn(async () => kafka);
    const proxy = { emit, producerOnlyMode: false, options, createClient };
    return { kafka, createClient, publish: publishToClientProxy(proxy) };
  }

  it('applies the settings of the producer and of send', async () => {
    const { kafka, createClient, publish } = setUp({ producer: { metadataMaxAge: 5 }, send: { acks: -1, compression: 1 } });
    await Promise.all([publish(anEvent(1)), publish(anEvent(2))]);
    expect(createClient).toHaveBeenCalledTimes(1);
    expect(kafka.producers).toMatchObject([{ options: { metadataMaxAge: 5, retry: { retries: 0 } } }]);
    expect(kafka.records).toMatchObject([{ topic: 'placed', acks: -1, compression: 1, messages: [{ value: '"1"' }, { value: '"2"' }] }]);
  });

  it('tries again to create the client', async () => {
    const { createClient, publish } = setUp();
    createClient.mockRejectedValueOnce(new Error('no client'));
    expect([await endOf(publish(anEvent(1))), await endOf(publish(anEvent(1)))]).toEqual(['outage: no client', 'sent']);
  });

  it('disconnects at close, and connects again for later events', async () => {
    const { kafka, publish } = setUp();
    await publish.close?.();
    await publish(anEvent(1));
    await publish.close?.();
    await publish(anEvent(2));
    expect(kafka.producers.map(({ disconnects }) => disconnects)).toEqual([1, 0]);
  });
});

describe('On RabbitMQ', () => {
  /** Of amqp-connection-manager, which reports the end of its first attempt with an event. */
  class Manager extends EventEmitter {
    connection: FakeRabbit | undefined;
    readonly close = jest.fn(async () => void this.rabbit.channels.at(-1)?.emit('close'));

    constructor(
      private readonly rabbit: FakeRabbit,
      first: string,
    ) {
      super();
      setImmediate(() => (first === 'connect' ? this.connect() : this.emit(first, { err: new Error('ECONNREFUSED') })));
    }

    connect(): void {
      this.connection = this.rabbit;
      this.emit('connect', {});
    }
  }

  function setUp(settings: object = {}, routing?: Parameters<typeof publishToClientProxy>[1], first = 'connect') {
    const rabbit = new FakeRabbit();
    const managers: Manager[] = [];
    const createClient = () => managers[managers.push(new Manager(rabbit, first)) - 1];
    const proxy = { emit, replyQueue: 'r', queue: 'warehouse', noAssert: false, createClient, ...settings };
    return { rabbit, managers, publish: publishToClientProxy(proxy, routing) };
  }

  it('declares the queue, and sends it the packet that @EventPattern expects', async () => {
    const { rabbit, publish } = setUp({ queueOptions: { durable: true }, options: { headers: { tenant: 'a', traceparent: 'fixed' } } });
    await publish(anEvent(1, { headers: { traceparent: 't' } }));
    expect(rabbit.channels[0]?.assertQueue.mock.calls).toEqual([['warehouse', { durable: true }]]);
    const options = { mandatory: true, headers: { tenant: 'a', traceparent: 't' } };
    expect(rabbit.messages).toMatchObject([{ exchange: '', routingKey: 'warehouse', content: '{"pattern":"placed","data":"1"}', options }]);
  });

  it('declares nothing with noAssert', async () => {
    const { rabbit, publish } = setUp({ noAssert: true });
    await publish(anEvent(1));
    expect(rabbit.channels[0]?.assertQueue).not.toHaveBeenCalled();
  });

  it.each([
    [{ wildcards: true, exchange: 'events', exchangeArguments: { a: 1 } }, ['events', 'topic', { durable: true, arguments: { a: 1 } }]],
    [{ exchangeType: 'fanout' }, ['warehouse', 'fanout', { durable: true }]],
  ])('declares an exchange, and routes by topic, with %j', async (options, declared) => {
    const { rabbit, publish } = setUp({ options });
    await publish(anEvent(1));
    expect(rabbit.channels[0]?.assertExchange.mock.calls).toEqual([declared]);
    expect(rabbit.channels[0]?.assertQueue).not.toHaveBeenCalled();
    expect(rabbit.messages).toMatchObject([{ exchange: declared[0], routingKey: 'placed' }]);
  });

  it('survives a declaration that fails, and repeats it', async () => {
    const { rabbit, publish } = setUp();
    const refusal = new Error('PRECONDITION_FAILED');
    rabbit.onOpen = (channel) =>
      channel.assertQueue.mockImplementation(async () => {
        if (rabbit.channels.length > 1) return;
        // Without a listener, this throws another error.
        channel.emit('error', new Error('unhandled'));
        throw refusal;
      });
    expect([await endOf(publish(anEvent(1))), await endOf(publish(anEvent(1)))]).toEqual(['outage: PRECONDITION_FAILED', 'sent']);
  });

  it.each(['connectFailed', 'disconnect'])('reports why it is not connected after %s, and sends once it is', async (first) => {
    const { managers, publish } = setUp({}, {}, first);
    expect(await endOf(publish(anEvent(1)))).toBe('outage: RabbitMQ is not connected: Error: ECONNREFUSED');
    managers[0]?.connect();
    expect(await endOf(publish(anEvent(1)))).toBe('sent');
    expect(managers).toHaveLength(1);
  });

  it('closes its connection, and opens another for later events', async () => {
    const { managers, publish } = setUp();
    await publish(anEvent(1));
    await publish.close?.();
    await publish(anEvent(2));
    expect(managers.map(({ close }) => close.mock.calls.length)).toEqual([1, 0]);
  });

  it('asks "mandatory" about the topic of the event, even if it sends to a queue', async () => {
    const { publish } = setUp({ queue: 'unbound' }, { mandatory: ({ topic }) => topic !== 'viewed' });
    expect(await endOf(publish(anEvent(1, { topic: 'viewed' })))).toBe('sent');
    expect(await endOf(publish(anEvent(2)))).toMatch(/^later: No queue receives/);
    expect(() => setUp({}, { mandatory: 0 as never })).toThrow(/^publishToClientProxy: mandatory/);
  });

  it.each([
    [{ exclusive: true }, 'exclusive'],
    [{ expires: 1 }, 'expires'],
    [{ arguments: { 'x-expires': 1 } }, 'expires'],
    [{ messageTtl: 1 }, 'messageTtl'],
    [{ arguments: { 'x-max-length': 1 } }, 'maximum length'],
    [{ arguments: { 'x-max-length-bytes': 1, 'x-overflow': 'drop-head' } }, 'maximum length'],
    [{ durable: false, messageTtl: 1 }, /durable.*; .*messageTtl/],
  ])('refuses a queue with %j', (queueOptions, text) => {
    expect(() => setUp({ queueOptions })).toThrow(text);
  });

  it('refuses a serializer, but needs no queue with an exchange', () => {
    expect(() => setUp({ options: { serializer: {} } })).toThrow('serializer must not be set');
    expect(() => setUp({ queue: '', options: { wildcards: true, exchange: 'events' } })).not.toThrow();
    expect(() => setUp({ queueOptions: { maxLength: 1, overflow: 'reject-publish-dlx' } })).not.toThrow();
  });
});

it('refuses a missing client', () => {
  expect(() => publishToClientProxy(undefined as never)).toThrow(/undefined does not confirm.*Transport.KAFKA or Transport.RMQ/);
});
