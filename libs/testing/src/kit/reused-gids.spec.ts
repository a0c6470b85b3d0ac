/** With a fixed gid, the deduplication records of the first run answer all later calls, so an overlap would pass without any handler. */
import { AssentClient } from '@assent/client';
import { gidsOfKey } from '@assent/context';
import { Kiosk } from '../../test/kiosk.js';
import { DELIVERY } from '../../test/market.js';
import type { FaultKind } from '../index.js';

const kiosk = new Kiosk(':memory:');
const assent = new AssentClient({ coordinator: kiosk.coordinator });

beforeAll(() => kiosk.restart());
beforeEach(() => void jest.spyOn(process, 'emitWarning').mockImplementation());
afterAll(() => kiosk.close());

const order = (options = {}) => assent.saga('order', options).step('kiosk.take', {}).run();
const overlap = (gid: string, without: readonly FaultKind[]) =>
  kiosk.coordinator.underEveryFault({
    before: () => kiosk.reset({}),
    run: () => order({ gid }),
    meanwhile: () => order(),
    state: () => kiosk.books(),
    without,
    strict: false,
  });

it('fails if an earlier run has compensated a step with the same gid', async () => {
  await expect(overlap('order-1', DELIVERY)).rejects.toThrow('Use new gids in each run');
});

it('warns if a saga with the gid of an earlier run commits without an effect', async () => {
  const { warnings } = await overlap('order-2', [...DELIVERY, 'abort']);
  expect(warnings).toEqual([expect.stringContaining('Use new gids in each run')]);
});

it('names a fixed idempotencyKey as the cause of failed runs', async () => {
  const tested = kiosk.coordinator.underEveryFault({
    before: () => kiosk.reset({}),
    run: () => order({ gid: gidsOfKey('order-3')(1) }),
    check: async () => expect(await kiosk.books()).toMatchObject({ sold: 1 }),
    without: [...DELIVERY.filter((kind) => kind !== 'duplicate'), 'abort'],
  });
  await expect(tested).rejects.toThrow('Use a new key in each run');
});
