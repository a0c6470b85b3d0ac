/** `@GlobalTransaction()` in a unit test that replaces the dependencies of its class with mocks. */
import { AssentClient } from '../assent-client.js';
import { GlobalTransaction } from './decorator.js';

class Orders {
  constructor(
    readonly assent: unknown,
    readonly other: unknown = null,
  ) {}

  @GlobalTransaction({ idempotencyKey: false })
  async place(): Promise<string> {
    return 'placed';
  }
}

const mockOfClient = () => ({ globalTransaction: jest.fn(async (_name: string, work: () => unknown) => ({ value: await work() })) });

it('runs the method through a mock of the client', async () => {
  const mock = mockOfClient();
  expect(await new Orders(mock).place()).toBe('placed');
  expect(mock.globalTransaction).toHaveBeenCalledWith('place', expect.any(Function), {});
});

it('names the method that a mock lacks', async () => {
  await expect(new Orders({ try: jest.fn() }).place()).rejects.toThrow('needs the method globalTransaction');
});

it('prefers a real client to another object with that method', async () => {
  const client = Object.assign(new AssentClient({ baseUrl: 'http://127.0.0.1:1' }), mockOfClient());
  const other = mockOfClient();
  expect(await new Orders(other, client).place()).toBe('placed');
  expect(other.globalTransaction).not.toHaveBeenCalled();
  await client.close();
});
