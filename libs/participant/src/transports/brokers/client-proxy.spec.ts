/** The clients that `publishToClientProxy` refuses. test/brokers runs it on real brokers. */
import { ClientKafka, ClientNats, ClientRedis, ClientTCP } from '@nestjs/microservices';
import { publishToClientProxy } from './index.js';

/** `ClientRMQ` cannot be constructed without amqplib. */
const rabbit = (queueOptions: object, options = {}, queue = 'q') => ({
  emit: () => undefined,
  replyQueue: 'r',
  queue,
  queueOptions,
  options,
});

it.each([ClientNats, ClientRedis, ClientTCP])('refuses %p, which has no acknowledgement from a store', (type) => {
  expect(() => publishToClientProxy(Object.create(type.prototype) as ClientTCP)).toThrow(`${type.name} does not confirm`);
});

it.each([
  ['send.acks', new ClientKafka({ send: { acks: 0 } })],
  ['send.acks', new ClientKafka({ send: { acks: 1 } })],
  ['transactionalId', new ClientKafka({ producer: { transactionalId: 't' } })],
  ['serializer', new ClientKafka({ serializer: { serialize: String } })],
  ['queue must be set', rabbit({}, {}, '')],
  ['persistent', rabbit({}, { persistent: false })],
  ['durable', rabbit({ durable: false })],
  ['autoDelete', rabbit({ autoDelete: true })],
  ['messageTtl', rabbit({ arguments: { 'x-message-ttl': 0 } })],
  ['maximum length', rabbit({ maxLength: 5 })],
])('refuses a setting, and says "%s"', (text, client) => {
  expect(() => publishToClientProxy(client)).toThrow(text);
});

it('accepts a limited queue that rejects new events', () => {
  expect(() => publishToClientProxy(rabbit({ maxLength: 5, arguments: { 'x-overflow': 'reject-publish' } }))).not.toThrow();
});
