/** The option `lock`, from the client through the REST API's validation to the engine. */
import { AssentClient, type TransactionOptions } from '@assent/client';
import { TestCoordinator } from '../index.js';

const calls: number[] = [];
const coordinator = new TestCoordinator({ 'bank.move': ({ saga }: { readonly saga?: unknown }) => void calls.push(Number(saga)) });
const assent = new AssentClient({ coordinator });

afterAll(() => coordinator.stop());

const run = (saga: number, options: TransactionOptions) =>
  assent.saga('move', options).step('bank.move', { saga }, { id: 'a' }).step('bank.move', { saga }, { id: 'b' }).run({ wait: 'final' });

it('lets sagas that start together take turns, and rejects one that does not want to wait', async () => {
  const name = 'account/"Zoë" 🔑';
  const ended = await Promise.all([run(1, { lock: name }), run(2, { lock: { name } }), run(3, { lock: { name, ifHeld: 'reject' } })]);
  expect(calls).toEqual([1, 1, 2, 2]);
  expect(ended).toMatchObject([{ status: 'committed' }, { lock: { name, state: 'released' } }, { rejection: { code: 'lock_held' } }]);
});

it.each(['', 'x'.repeat(129), 'two\nlines', 7, {}, { name: 'k', ifHeld: 'join' }, { name: 'k', acquiredAtMs: 1 }])(
  'refuses the lock %j',
  async (lock) => {
    await expect(run(0, { lock } as TransactionOptions)).rejects.toThrow(/lock|acquiredAtMs/);
  },
);

it('refuses a lock for other kinds of transaction', async () => {
  const refused = { code: 'lock_not_allowed' };
  await expect(assent.begin({ name: 'n', pattern: 'tcc', driver: 'initiator', lock: 'k', branches: [] })).rejects.toMatchObject(refused);
  for (const pattern of ['message', 'xa'] as const)
    await expect(assent.begin({ name: 'n', pattern, lock: 'k', branches: [{ contract: 'bank.move' }] })).rejects.toMatchObject(refused);
});
