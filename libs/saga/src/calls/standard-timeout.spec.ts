/** The time that a call of an inline step gets under the policy `standard`. */
import { saga, standard } from '../../../protocol/test/driven.js';
import { type Code, Exchange, step } from '../../test/exchange.js';
import type { SagaCall } from '../index.js';

const inline =
  (options = {}): Code =>
  (context) =>
    context.run('pay', () => 1, { undo: () => undefined, ...options });

async function limitOf(code: Code, call: Partial<SagaCall> = {}, coordinator = saga({}, standard)): Promise<number | undefined> {
  await new Exchange(code, call, coordinator).next();
  return coordinator.tx.definition.branches[0]!.callTimeoutMs;
}

it.each([{}, { policy: 'standard' }])('is twenty seconds for a function that declares %j', async (declared) => {
  expect(await limitOf(inline(), declared)).toBe(20_000);
});

it("is the step's own limit if it has one", async () => {
  expect(await limitOf(inline({ callTimeoutMs: 500 }))).toBe(500);
});

it.each([
  ['a step with timeoutMs', () => limitOf(inline({ timeoutMs: 9_000 }))],
  ['a step that is not inline', () => limitOf((context) => step(context, 'pay'))],
  ['another policy at the start', () => limitOf(inline(), {}, saga({}, { ...standard, name: 'flash-sale' }))],
  ['a standard policy that allows more', () => limitOf(inline(), {}, saga({}, { ...standard, forwardTimeoutMs: 25_000 }))],
  ['a saga that was stored without offers', () => limitOf(inline(), {}, saga({ maxEntries: undefined }, standard))],
])('is left to the policy for %s', async (_case, limit) => {
  expect(await limit()).toBeUndefined();
});
