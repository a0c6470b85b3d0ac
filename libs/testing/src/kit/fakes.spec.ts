/** Faults reach every shape of a provider's fake, and `TestCoordinator` runs every shape of stub. */
import { createParticipant } from 'assent/participant/standalone';
import { TestCoordinator, unreliable } from '../index.js';

const charges = new Set<string>();
const post = async (key: string) => void charges.add(key);

class Client {
  readonly #charges = charges;

  static async ping(key: string): Promise<void> {
    await post(key);
  }

  async post(key: string): Promise<void> {
    this.#charges.add(key);
  }
}

const axios = unreliable(Object.assign((key: string) => post(key), { post, create: () => ({ post }) }));
const frozen = unreliable(Object.freeze({ charges: Object.freeze({ post }) }));
const tagged = unreliable({ charges: { post, [Symbol.toStringTag]: 'Module' } });
const Sdk = unreliable(Client);
const [created, instance] = [axios.create(), new Sdk()];
const mocked = unreliable({ post: jest.fn(post) });

it.each<[string, (key: string) => Promise<void>]>([
  ['a function', (key) => axios(key)],
  ['a method of a function', (key) => axios.post(key)],
  ['a bound method', axios.post.bind(undefined)],
  ['a client from a factory', (key) => created.post(key)],
  ['a frozen object', (key) => frozen.charges.post(key)],
  ['a module', (key) => tagged.charges.post(key)],
  ['an instance of a wrapped class', (key) => instance.post(key)],
  ['a static method', (key) => Sdk.ping(key)],
  ['a mock', (key) => mocked.post(key)],
])('finds a swallowed error of %s', async (_shape, charge) => {
  const coordinator = new TestCoordinator({}, { handlerTimeoutMs: 60_000 });
  const shop = createParticipant({ name: 'shop', coordinator });
  const swallow = async ({ key }: { key: string }) => {
    try {
      await charge(key);
    } catch {
      // This is the planted bug.
    }
  };
  const pay = shop.saga('pay', (_: object, saga) => saga.run('card', swallow, { pivot: true }));
  const testing = coordinator.underEveryFault({
    before: () => charges.clear(),
    run: () => pay.run({}),
    check: () => expect(charges.size).toBe(1),
    without: ['request_lost', 'response_lost', 'duplicate', 'late', 'crash', 'abort'],
  });
  await expect(testing).rejects.toThrow("kind: 'provider_down'");
  await shop.stop();
});

it('leaves data, classes and mocks usable', async () => {
  const record = { id: 1, lines: [{ cents: 5 }], at: new Date(0) };
  const fake = unreliable({ find: () => record, send: jest.fn(), sent: [record] });
  expect(fake.find()).toBe(record);
  expect(fake.sent[0]).toBe(record);
  expect(instance).toBeInstanceOf(Client);
  fake.send.mockResolvedValue(7);
  expect(await fake.send('a')).toBe(7);
  expect(fake.send).toHaveBeenCalledWith('a');
});

it('runs the action of a stub after the pivot and in place of a child saga', async () => {
  const coordinator = new TestCoordinator({ 'mail.send': { action: () => 'sent' }, 'bank.pay': { action: () => 'paid' } });
  const shop = createParticipant({ name: 'shop', coordinator });
  const order = shop.saga('order', async (_: object, saga) => {
    const paid = await saga.child('bank.pay', {});
    await saga.run('ship', () => undefined, { pivot: true });
    return [paid, await saga.step('mail.send', {})];
  });
  expect((await order.run({})).result).toEqual(['paid', 'sent']);
  await shop.stop();
});

it('gives the caller and the check a long result as a plain value', async () => {
  const lines = Array.from({ length: 200 }, (_, number) => ({ sku: `tea-${number}` }));
  const coordinator = new TestCoordinator({ 'stock.list': { action: () => ({ lines }), compensate: () => undefined } });
  const shop = createParticipant({ name: 'shop', coordinator });
  const order = shop.saga('order', (_: object, saga) => saga.step('stock.list', {}));
  expect((await order.run({})).result).toEqual({ lines });
  const results: unknown[] = [];
  await coordinator.underEveryFault({ run: () => order.run({}), check: ({ transactions }) => void results.push(transactions[0].result) });
  expect(results[0]).toEqual({ lines });
  await shop.stop();
});
