/** `underEveryFault` with a TCC checkout that calls its provider itself, between its tries and its commit. */
import { AssentClient, BusinessRejection } from '@assent/client';
import { createParticipant } from '@assent/participant/standalone';
import { type Scenario, TestCoordinator, unreliable } from '../index.js';

const NOTE = 'These functions of an unreliable fake were called outside any handler';

const fake = { payments: { confirm: async () => 'paid' }, balance: () => 0 };
const provider = unreliable(fake);
const coordinator = new TestCoordinator(
  {
    'stock.reserve': () => undefined,
    'stock.misspelt': () => Promise.reject(new BusinessRejection('payload_invalid', 'The payload has no "sku"')),
  },
  { handlerTimeoutMs: 60_000 },
);
const assent = new AssentClient({ coordinator });
let printed: string[];

beforeEach(() => {
  printed = [];
  jest.spyOn(process, 'emitWarning').mockImplementation((text) => void printed.push(String(text)));
});
afterEach(() => jest.restoreAllMocks());

function testCheckout(afterTry: () => unknown, options: Partial<Scenario<unknown>> = {}) {
  async function checkout() {
    await assent.try('stock.reserve', {});
    await afterTry();
  }
  return coordinator.underEveryFault({
    run: () => assent.globalTransaction('checkout', checkout),
    check: () => undefined,
    ...options,
  });
}

describe('a strict scenario whose checkout aborts without any fault', () => {
  it('passes if the checkout throws a BusinessRejection', async () => {
    const { warnings } = await testCheckout(() => Promise.reject(new BusinessRejection('DECLINED', 'The card was declined')));
    expect(warnings).toEqual([]);
  });

  it.each([
    ['throws another error', () => Promise.reject(new Error('No such column'))],
    ['lets the rejection of an invalid payload escape', () => assent.try('stock.misspelt', {})],
  ])('fails if the checkout %s', async (_what, afterTry) => {
    await expect(testCheckout(afterTry)).rejects.toThrow('which is not a business rejection');
  });
});

describe('a request to an unreliable fake', () => {
  it('gets a note that fails no strict test, if the checkout sends it', async () => {
    const { warnings } = await testCheckout(() => provider.payments.confirm());
    expect(warnings).toEqual([]);
    expect(printed).toEqual([expect.stringMatching(new RegExp(`^${NOTE}.*: payments\\.confirm\\.$`))]);
  });

  it('gets no note in "before" and "check"', async () => {
    await testCheckout(() => undefined, { before: () => provider.balance(), check: () => void provider.balance() });
    expect(printed).toEqual([]);
  });

  it('gets no note in a handler, even if its call is delivered late', async () => {
    const shop = createParticipant({ name: 'shop', coordinator, logger: { info() {}, warn() {}, error() {} } });
    const pay = shop.saga('pay', (_: object, saga) => saga.run('pay', () => provider.payments.confirm(), { undo: 'none' }));
    await coordinator.underEveryFault({ run: () => pay.run({}), check: () => undefined });
    await shop.stop();
    expect(printed).toEqual([]);
  });
});
