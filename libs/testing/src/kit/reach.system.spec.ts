/** A scenario must not pass silently because its faults or overlaps never took place. */
import { randomUUID } from 'node:crypto';
import { AssentClient, BusinessRejection, type SagaContext } from '@assent/client';
import { code, coordinator, DELIVERY, listed, overlap, step, useMarket } from '../../test/market.js';
import { type Scenario, TestCoordinator, unreliable } from '../index.js';

useMarket();
// The service logs the injected errors.
beforeEach(() => void jest.spyOn(console, 'error').mockImplementation());

const charges = new Set<string>();
const provider = unreliable({
  charge: async (key: string) => charges.add(key) && key,
  cancel: async (key: string) => charges.delete(key),
});
const printed = () => jest.mocked(process.emitWarning).mock.calls.map(([text]) => String(text));
const charge = ({ key }: { key: string }) => provider.charge(key);
const undo = (key: string) => provider.cancel(key);

function testPayment(pay: (saga: SagaContext, id: string) => Promise<unknown>, more: Partial<Scenario<unknown>> = {}) {
  let id = '';
  return coordinator.underEveryFault({
    before() {
      id = `pay-${randomUUID()}`;
      charges.clear();
    },
    run: code((saga) => pay(saga, id)),
    check: ({ transactions: [{ status }] }) => expect(charges.size).toBe(status === 'committed' ? 1 : 0),
    without: DELIVERY,
    ...more,
  });
}

describe('a step with a generated id', () => {
  it('fails if it takes a timeout for a rejection', async () => {
    const decline = () => Promise.reject(new BusinessRejection('DECLINED', 'No'));
    const report = testPayment((saga, id) => saga.run(id, (call) => charge(call).catch(decline), { pivot: true }));
    await expect(report).rejects.toThrow("kind: 'provider_timeout'");
  });

  it('passes as many runs as with a fixed id if it is correct', async () => {
    const fixed = await testPayment((saga) => saga.run('pay', charge, { undo }));
    const generated = await testPayment((saga, id) => saga.run(id, charge, { undo }));
    expect(generated).toEqual(fixed);
    expect(printed()).toEqual([]);
  });

  it('fails for a warning, as one with a fixed id does', async () => {
    const report = testPayment((saga, id) => saga.run(id, charge, { undo }), { without: [] });
    await expect(report).rejects.toThrow('arrives after its compensation');
  });

  it('fails if its compensation refunds nothing', async () => {
    const report = testPayment((saga, id) => saga.run(id, charge, { undo: async () => undefined }));
    await expect(report).rejects.toThrow('runs failed');
  });

  it('fails if it comes last and has no compensation', async () => {
    await expect(testPayment((saga, id) => saga.run(id, charge, { undo: 'none' }))).rejects.toThrow('has no compensation');
  });
});

it('prints the calls that only the first run has reached', async () => {
  let stock = 1;
  const pay = async (saga: SagaContext) => {
    if ((await saga.run('take', () => stock--, { undo: 'none' })) < 1) throw new BusinessRejection('SOLD_OUT', 'No');
    await saga.run('pay', charge, { pivot: true });
  };
  await testPayment(pay);
  expect(printed()).toEqual([expect.stringContaining('did not reach these calls: flows.main run.')]);
});

describe('the provider of a step whose outcome is unknown', () => {
  const without = DELIVERY.filter((kind) => kind !== 'response_lost');
  const testCancel = (cancel: (key: string) => unknown) =>
    testPayment((saga, id) => saga.run(id, charge, { undo, undoUnknown: ({ key }) => cancel(key) }), { without });

  it('fails a scenario whose undoUnknown swallows its error', async () => {
    await expect(testCancel((key) => undo(key).catch(() => undefined))).rejects.toThrow("kind: 'provider_down'");
  });

  it('passes one that lets the error out', async () => {
    await testCancel(undo);
    expect(printed()).toEqual([]);
  });
});

describe('a fake that charges again for a key that it has refunded', () => {
  const refunds = new Set<string>();
  const refund = unreliable(async (id: string) => refunds.has(id) || (refunds.add(id) && charges.delete(id)));
  const pay = (saga: SagaContext) => saga.run('pay', charge, { undo: refund });

  it('gets only a warning with strict: false', async () => {
    const { warnings } = await testPayment(pay, { without: [], strict: false });
    expect(warnings.join()).toContain('if an action arrives after its compensation');
  });

  it('passes a strict scenario without late actions', async () => {
    await testPayment(pay, { without: ['late'] });
    expect(printed()).toEqual([]);
  });

  it('does not excuse an undoUnknown that swallows the error of its second request', async () => {
    const undoUnknown = async (call: { key: string }) => refund(await charge(call)).catch(() => undefined);
    const report = testPayment((saga) => saga.run('pay', charge, { undo: refund, undoUnknown }), { without: ['late'] });
    await expect(report).rejects.toThrow("kind: 'provider_down'");
  });
});

describe('a second request that outlasts the gaps', () => {
  it('has the calls after its sleep printed', async () => {
    const meanwhile = code((saga) => saga.sleep(2_000).then(() => step(saga, 'take')));
    await overlap({ run: listed({ takeAndRestore: 1 }), meanwhile });
    expect(printed()).toEqual([expect.stringMatching(/never ran inside a gap.*market.take action of "meanwhile"/)]);
  });

  it('is not mentioned if it waits for a lock', async () => {
    const order = code((saga) => step(saga, 'takeAndRestore'), { lock: 'stock' });
    await overlap({ run: order, meanwhile: order });
    expect(printed()).toEqual([]);
  });
});

describe('a request that never succeeds', () => {
  const order = listed({ take: 1 });

  it('gets a warning if it always misses its deadline', async () => {
    const { warnings } = await overlap({
      run: order,
      meanwhile: code((saga) => saga.sleep(60_000), { policy: 'standard' }),
      strict: false,
    });
    expect(warnings).toEqual([expect.stringContaining('"meanwhile" always aborts')]);
  });

  it('gets a warning if it crashes after its commit', async () => {
    const { warnings } = await overlap({
      run: () => order().then(() => Promise.reject(new TypeError('No body'))),
      meanwhile: order,
      strict: false,
    });
    expect(warnings).toEqual([expect.stringContaining('"run" crashes even alone')]);
  });

  it('gets none if it is declined', async () => {
    const { warnings } = await overlap({ run: order, meanwhile: listed({ decline: 1 }) });
    expect(warnings).toEqual([]);
  });
});

describe('a request that leaves the state as it is', () => {
  const restoring = code((saga) => step(saga, 'takeAndRestore'));

  it.each([
    ['meanwhile', { run: restoring, meanwhile: () => ({ status: 404 }) }],
    ['meanwhile', { run: restoring, meanwhile: listed({ decline: 1 }) }],
    ['run', { run: listed({ decline: 1 }), meanwhile: restoring }],
  ])('is printed (%s, %#)', async (side, program) => {
    await overlap({ ...program });
    expect(printed()).toEqual([expect.stringMatching(`never changed "state".*: "${side}"\\.$`)]);
  });

  it('is not printed if it compensates a step', async () => {
    await overlap({ run: listed({ take: 1, decline: 1 }), meanwhile: code((saga) => step(saga, 'take')) });
    expect(printed()).toEqual([]);
  });
});

it("takes a stub's BusinessRejection with another name for a rejection", async () => {
  const noFunds = Object.defineProperty(new BusinessRejection('NO_FUNDS', 'No'), 'name', { value: 'NoFunds' });
  const assent = new AssentClient({ coordinator: new TestCoordinator({ 'wallet.charge': () => Promise.reject(noFunds) }) });
  const { cause } = await assent.saga('pay').step('wallet.charge', {}).run({ wait: 'final' });
  expect(cause?.code).toBe('NO_FUNDS');
});

describe('a "check" that returns false', () => {
  const pay = (saga: SagaContext) => saga.run('pay', charge, { pivot: true });

  it('fails the test', async () => {
    await expect(testPayment(pay, { check: () => false })).rejects.toThrow('"check" has returned false');
  });

  it('is only printed if the scenario is not strict', async () => {
    await testPayment(pay, { check: () => false, strict: false });
    expect(printed()).toEqual([expect.stringContaining('"check" has returned false')]);
  });
});

it('refuses "meanWhile", with which no overlap would be tested', async () => {
  const report = testPayment((saga) => saga.run('pay', charge, { pivot: true }), { meanWhile: () => undefined } as object);
  await expect(report).rejects.toThrow('Write "meanwhile"');
});
