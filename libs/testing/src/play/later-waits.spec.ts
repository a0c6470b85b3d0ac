/** A wait that has lost a plain race is replaced by the next wait for the same signal. */
import type { SagaContext } from '@assent/client';
import { captureWarnings } from '../../../../test/support/warnings.js';
import { playSaga } from '../index.js';

captureWarnings('Await only the later one');

it('tells a function that awaits the replaced wait to await only the later one', async () => {
  async function code(_: object, saga: SagaContext) {
    const first = saga.signal('paid');
    await Promise.race([first, saga.sleep(1_000)]);
    await saga.sleep(3_000);
    const second = saga.signal('paid');
    return [await first, await second];
  }
  const signals = [2_000, 6_000].map((afterMs) => ({ name: 'paid', afterMs, payload: { afterMs } }));

  const outcome = await playSaga(code, {}, {}, { signals }).then(({ rejection }) => rejection?.message, String);

  expect(outcome).toContain('Await only the later one');
});
