/** The declared limits in the responses of a saga function. */
import { type Code, Exchange, step } from '../../test/exchange.js';

const twoSteps: Code = (saga) => step(saga, 'a').then(() => step(saga, 'b'));

it.each([{ policy: 'standard' }, { deadlineMs: 5_000 }, { policy: { name: 'standard', version: 1 }, deadlineMs: 5_000 }])(
  'only the first response carries the declared %j',
  async (declared) => {
    const exchange = new Exchange(twoSteps, declared);

    const first = await exchange.next();
    const second = await exchange.succeed('a').next();

    expect(first.limits).toEqual(declared);
    expect(second).not.toHaveProperty('limits');
  },
);

it('a function that declares no limits sends none', async () => {
  expect(await new Exchange(twoSteps).next()).not.toHaveProperty('limits');
});
