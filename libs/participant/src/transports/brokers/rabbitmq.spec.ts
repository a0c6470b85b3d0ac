/** Which connections `publishToRabbitMq` accepts, and what it makes of returned messages and closed channels. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { anEvent, endOf, FakeRabbit } from '../../../test/support/broker-clients.js';
import type { OutgoingEvent, Publish } from '../../features/outbox/index.js';
import { publishToRabbitMq } from './index.js';

const exchange = 'events';
let rabbit: FakeRabbit;
let publish: Publish;

beforeEach(() => {
  rabbit = new FakeRabbit();
  publish = publishToRabbitMq(rabbit, { exchange });
});

/** Publishes events that RabbitMQ does not confirm, and then closes the channel. */
async function closedWith(reason: string, events: readonly OutgoingEvent[]): Promise<readonly string[]> {
  rabbit.onPublish = () => undefined;
  const ends = Promise.all(events.map((event) => endOf(publish(event))));
  await nextTurn();
  rabbit.channels.at(-1)?.fail(reason);
  return ends;
}

describe('At the start', () => {
  class ChannelModel extends FakeRabbit {}
  class CallbackModel extends FakeRabbit {}
  class RecoveringCallbackModel extends FakeRabbit {}

  it.each([
    ['nothing', undefined, 'publishToRabbitMq: pass a connection of amqplib'],
    [
      'a connection manager',
      { createChannel: () => undefined },
      'pass { createConfirmChannel: () => manager.connection.createConfirmChannel() }',
    ],
    ['a promise', Promise.resolve(), 'Await it first'],
    ['the callback API', new CallbackModel(), 'not of "amqplib/callback_api"'],
    ['the callback API with recovery', new RecoveringCallbackModel(), 'not of "amqplib/callback_api"'],
  ])('refuses %s', (_what, connection, text) => {
    const refusal = expect.objectContaining({ name: 'OptionError', message: expect.stringContaining(text) });
    expect(() => publishToRabbitMq(connection as never, { exchange })).toThrow(refusal);
  });

  it.each([
    [undefined, /^publishToRabbitMq: exchange .* must be the name of an exchange/],
    [{ exchange: 'x'.repeat(256) }, /exchange/],
    [{ exchange, mandatory: 'no' }, /mandatory .* must be true, false or a function of the event/],
  ])('refuses invalid options (%#)', (options, text) => {
    expect(() => publishToRabbitMq(rabbit, options as never)).toThrow(text);
  });

  it('warns of a connection that does not reconnect, and still uses it', async () => {
    const warn = jest.spyOn(process, 'emitWarning').mockImplementation();
    publishToRabbitMq(rabbit, { exchange: '' });
    const plain = publishToRabbitMq(new ChannelModel(), { exchange });
    expect(warn.mock.calls).toEqual([[expect.stringMatching(/does not reconnect.*"recovery"/)]]);
    warn.mockRestore();
    expect(await endOf(plain(anEvent(1)))).toBe('sent');
  });
});

describe('An event', () => {
  it('becomes a persistent, mandatory message, on a channel that all events share', async () => {
    const headers = { traceparent: 't' };
    await Promise.all([publish(anEvent(1, { headers })), publish(anEvent(2))]);
    const options = { persistent: true, mandatory: true, contentType: 'application/json', messageId: 'shop/placed/1', headers };
    expect(rabbit.messages[0]).toEqual({ exchange, routingKey: 'placed', content: '"1"', options, confirm: expect.any(Function) });
    expect(rabbit.channels).toHaveLength(1);
  });

  it('keeps the end of a long id, which tells it from others', async () => {
    await publish(anEvent(1, { messageId: `${'a'.repeat(300)}z` }));
    expect(rabbit.messages[0]?.options.messageId).toBe(`${'a'.repeat(254)}z`);
  });

  it('counts as sent only after the confirmation', async () => {
    rabbit.onPublish = () => undefined;
    const end = endOf(publish(anEvent(1)));
    expect(await Promise.race([end, nextTurn('unconfirmed')])).toBe('unconfirmed');
    rabbit.messages[0]?.confirm(undefined);
    expect(await end).toBe('sent');
  });

  it('waits if no queue receives it, without affecting others', async () => {
    const ends = await Promise.all([anEvent(1), anEvent(2, { topic: 'unbound' })].map((event) => endOf(publish(event))));
    expect(ends).toEqual(['sent', expect.stringMatching(/^later: No queue receives "unbound" from the exchange "events".*"mandatory"/)]);
  });

  it.each([
    ['false', false, /^sent/],
    ['true', true, /^later/],
    ['a function that exempts it', ({ topic }: OutgoingEvent) => topic !== 'unbound', /^sent/],
    ['a function that exempts others', ({ topic }: OutgoingEvent) => topic !== 'viewed', /^later/],
    ['a function that returns nothing', () => undefined as never, /^later/],
  ])('needs a queue or not, if "mandatory" is %s', async (_what, mandatory, end) => {
    expect(await endOf(publishToRabbitMq(rabbit, { exchange, mandatory })(anEvent(1, { topic: 'unbound' })))).toMatch(end);
  });
});

describe('After an error', () => {
  it('retries an event that RabbitMQ has not accepted', async () => {
    rabbit.onPublish = ({ confirm }) => confirm(new Error('message nacked'));
    expect(await endOf(publish(anEvent(1)))).toBe('outage: message nacked');
  });

  it('retries an event for which the channel throws', async () => {
    rabbit.onPublish = () => {
      throw new Error('Channel closed');
    };
    expect(await endOf(publish(anEvent(1)))).toBe('outage: Channel closed');
  });

  it.each(['configured max size', 'max size'])('rejects only the event that is larger than the %s', async (words) => {
    const reason = `PRECONDITION_FAILED - message size 12 is larger than ${words} 10`;
    expect(await closedWith(reason, [anEvent(1, { body: '€€€€' }), anEvent(2, { body: 'x'.repeat(10) })])).toEqual([
      'never: The message has 12 bytes, but RabbitMQ accepts at most 10',
      `outage: ${reason}`,
    ]);
  });

  it('holds only the event whose topic is forbidden', async () => {
    const reason = "ACCESS_REFUSED - write access to topic 'paid' in exchange 'events' refused";
    expect(await closedWith(reason, [anEvent(1, { topic: 'paid' }), anEvent(2)])).toEqual([`later: ${reason}`, `outage: ${reason}`]);
  });

  it('opens a new channel, which has forgotten the error', async () => {
    await closedWith('NOT_FOUND - no exchange', [anEvent(1)]);
    rabbit.onPublish = ({ confirm }) => confirm(new Error('message nacked'));
    expect(await endOf(publish(anEvent(1)))).toBe('outage: message nacked');
    expect(rabbit.channels).toHaveLength(2);
  });

  it('tries again to open a channel', async () => {
    rabbit.onOpen = () => Promise.reject(new Error('ECONNREFUSED'));
    expect(await endOf(publish(anEvent(1)))).toBe('outage: ECONNREFUSED');
    rabbit.onOpen = () => undefined;
    expect(await endOf(publish(anEvent(1)))).toBe('sent');
  });

  it('says how to reconnect if the connection has closed', async () => {
    const cause = Object.assign(new Error('Connection closed'), { name: 'IllegalOperationError' });
    rabbit.onOpen = () => Promise.reject(cause);
    await expect(publish(anEvent(1))).rejects.toMatchObject({ message: expect.stringMatching(/^Connection closed\. .*"recovery"/), cause });
  });
});
