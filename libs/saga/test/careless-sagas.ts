/** A program that runs saga functions with unhandled rejections. It needs a process of its own, because test runners intercept those. */
import { setTimeout as pause } from 'node:timers/promises';
import { replay, type SagaContext } from '../src/index.js';

const fail = () => Promise.reject(new Error('inside a saga'));

const functions: ((saga: SagaContext) => unknown)[] = [
  () => void Promise.all([fail()]),
  (saga) => [fail().then(() => 1), saga.step('shop.op', {})],
  (saga) => saga.value('v', () => void fail()),
  // This one fails after its run has ended.
  (saga) => [pause(20).then(() => void fail()), saga.step('shop.op', {})],
];

for (const code of functions) {
  for (const history of [{ steps: {} }, { steps: {}, journal: [] }])
    await replay((_, saga) => code(saga), { payload: {}, ...history }, { gid: 'g1', begunAtMs: 0, remainingMs: 20_000 }).catch(
      () => undefined,
    );
}
await pause(50);
process.stdout.write('survived\n');
void Promise.reject(new Error('outside any saga'));
