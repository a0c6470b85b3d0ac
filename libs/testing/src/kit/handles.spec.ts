/** The test kit with the handles of a standalone participant. */
import { createParticipant } from 'assent/participant/standalone';
import { z } from 'zod';
import { BranchCaller, playSaga, replaySaga, TestCoordinator } from '../index.js';

function createShop(coordinator: TestCoordinator, charges = new Map<string, number>()) {
  const shop = createParticipant({ name: 'shop', coordinator });
  const pay = shop.saga('pay', async ({ cents }: { cents: number }, saga) => {
    await saga.run('card', ({ key }) => void charges.set(key, cents), { undo: (_, { key }) => charges.set(key, -cents) });
  });
  const checkout = shop.saga('checkout', { payload: z.object({ cents: z.number().default(5) }) }, async (order, saga) => {
    await saga.child(pay, order);
    await saga.signal('approved');
    return order.cents;
  });
  return { shop, pay, checkout };
}

it('aborts a child with its parent, and lets the scenario go on after a restart', async () => {
  const coordinator = new TestCoordinator({}, { handlerTimeoutMs: 60_000 });
  const charges = new Map<string, number>();
  let app = createShop(coordinator, charges);
  const report = await coordinator.underEveryFault({
    before: () => charges.clear(),
    async run() {
      const { gid } = await app.checkout.run({}, { policy: 'patient', wait: 'suspended' });
      await app.checkout.signal(gid, 'approved');
    },
    check: ({ transactions: [{ status }] }) =>
      expect([...charges.values()].reduce((sum, cents) => sum + cents, 0)).toBe(status === 'committed' ? 5 : 0),
    async restart() {
      await app.shop.stop();
      app = createShop(coordinator, charges);
      await app.shop.start();
    },
    without: ['request_lost', 'response_lost'],
  });
  await app.shop.stop();
  expect(report).toMatchObject({ warnings: [], neverRan: [] });
});

it('accepts a handle in place of a name', async () => {
  const coordinator = new TestCoordinator();
  const { shop, pay } = createShop(coordinator);
  coordinator.inject({ kind: 'rejected', contract: pay, op: 'run' });
  expect(await pay.run({ cents: 5 })).toMatchObject({ rejection: { code: 'REJECTED_BY_TEST' } });
  await shop.stop();
  const caller = new BranchCaller('http://shop.test', `whsec_${btoa('a key of thirty-two random bytes')}`);
  expect(caller.sign({ gid: 'g', branch: 'b', contract: pay, op: 'next' }).url).toBe('http://shop.test/assent/shop.pay/next');
});

it('plays and replays a handle with the schema of its declaration', async () => {
  const { pay, checkout } = createShop(new TestCoordinator());
  const { result, history } = await playSaga(checkout, {}, {}, { children: { [pay.contract]: pay }, signals: [{ name: 'approved' }] });
  expect(result satisfies number | undefined).toBe(5);
  await expect(replaySaga(checkout, history)).resolves.toBeUndefined();
  await expect(playSaga(TestCoordinator as never, {}, {})).rejects.toThrow('For a class, pass the method');
});
