/** The options, the timing and the reports of a scenario with `meanwhile`. */
import { setImmediate as turn } from 'node:timers/promises';
import { assent, change, code, coordinator, DELIVERY, data, listed, overlap, step, useMarket, withoutState } from '../../test/market.js';

useMarket();

const restock = () => change('stock', 5);
const correct = { run: listed({ take: 2 }), meanwhile: restock };
const restoring = { run: listed({ takeAndRestore: 2 }), meanwhile: restock, state: () => ({ stock: data.stock }) };
const only = 'meanwhile before market.takeAndRestore compensate, run aborted at market.takeAndRestore action';
const expectWarning = (text: string) =>
  expect(process.emitWarning).toHaveBeenCalledWith(expect.stringContaining(text), 'AssentTestWarning');

it('shows the gap, both states, and how to repeat the run', async () => {
  await expect(overlap(restoring)).rejects.toThrow(`${only}:
  market.takeAndRestore action: abort
  --> "meanwhile" runs here
  market.takeAndRestore compensate: succeeded
  "run" aborted with aborted_by_request and "meanwhile" succeeded.
  With this overlap: { stock: 5 }
  Without overlap:   { stock: 10 } (run, then meanwhile, run aborted at market.takeAndRestore action)
  To repeat this run, add to the scenario: only: '${only}'`);
});

it('repeats one overlap without the faults, and says that it has skipped the rest', async () => {
  const check = jest.fn();
  await expect(overlap({ ...restoring, only, check })).rejects.toThrow('With this overlap: { stock: 5 }');
  expect(check).not.toHaveBeenCalled();
  await overlap({ ...restoring, only: 'meanwhile before market.takeAndRestore action' });
  expectWarning('Only one overlap was tested');
  await expect(overlap({ ...correct, only })).rejects.toThrow('the scenario has no overlap');
});

it('leaves out the aborts on request', async () => {
  expect((await overlap({ ...restoring, without: [...DELIVERY, 'abort'] })).warnings).toEqual([]);
});

it('needs "state" or "check" for "meanwhile", and "meanwhile" for "state"', async () => {
  await expect(withoutState(correct)).rejects.toThrow('state is undefined, but must be a function, unless "check"');
  await expect(overlap({ run: correct.run } as never)).rejects.toThrow('meanwhile is undefined, but must be a function');
});

it('still runs a scenario that has a helper with the name "state"', async () => {
  const report = await overlap({ run: correct.run, check: () => undefined } as never);
  expect(report).not.toHaveProperty('ignored');
  expectWarning('"state" has no effect');
});

it('lets "check" judge only the faults if there is a "state"', async () => {
  const seen = new Set<number>();
  await overlap({ ...correct, check: () => seen.add(data.stock) });
  expect([...seen]).toEqual([3, 5]);
});

it('lets "check" judge the overlaps if there is no "state"', async () => {
  const test = (run: () => unknown) =>
    withoutState({
      run,
      meanwhile: restock,
      check: ({ transactions: [{ status }], meanwhile }) => expect(data.stock).toBe((status === 'committed' ? 3 : 5) + (meanwhile ? 5 : 0)),
    });
  expect((await test(correct.run)).warnings).toEqual([]);
  await expect(test(restoring.run)).rejects.toThrow(`Received: 5\n  To repeat this run, add to the scenario: only: '${only}'`);
});

it('warns if "meanwhile" throws in every gap', async () => {
  const { warnings } = await withoutState({ ...correct, meanwhile: () => change('stock', -9), check: () => undefined, strict: false });
  expect(warnings).toEqual([expect.stringContaining('has thrown in every gap')]);
});

it('warns if a request crashes on the data of half a saga', async () => {
  const meanwhile = () => data.stock === 5 || data.rows[0]!.count;
  const { warnings } = await overlap({ run: listed({ take: 1, insert: 1 }), meanwhile, strict: false });
  expect(warnings).toEqual([expect.stringContaining('"meanwhile" crashes only during an overlap')]);
});

it('accepts a fixed gid if its handlers run each time', async () => {
  const { warnings } = await overlap({ ...correct, run: listed({ take: 2 }, { gid: 'fixed' }) });
  expect(warnings).toEqual([]);
});

it('advises "check" for a signal, and then sends it both in time and too late', async () => {
  const run = code(async (saga) => (await saga.signal('stop', { timeoutMs: 2_000 })) ?? step(saga, 'take'), { key: 'k' });
  const meanwhile = () => assent.signal({ saga: 'flows.main', key: 'k' }, 'stop', {});
  await expect(overlap({ run, meanwhile })).rejects.toThrow('replace "state" with "check"');
  const seen = new Set<number>();
  await withoutState({ run, meanwhile, without: [...DELIVERY, 'abort'], check: (ended) => ended.meanwhile && seen.add(data.stock) });
  expect([...seen]).toEqual([5, 4]);
});

it('skips the gap before a call of the function that only requests the next step', async () => {
  const seen: number[] = [];
  await withoutState({
    run: code(async (saga) => [await step(saga, 'take'), await step(saga, 'take')]),
    meanwhile: () => seen.push(data.stock),
    check: () => undefined,
    without: [...DELIVERY, 'abort'],
  });
  expect(seen).toEqual([5, 4, 3]);
});

it('stops virtual time while "meanwhile" works, even if "run" is advancing it', async () => {
  const passedMs = new Set<number>();
  await overlap({
    run: () => Promise.all([correct.run(), turn().then(() => coordinator.advance(5_000))]),
    async meanwhile() {
      const fromMs = coordinator.now.getTime();
      for (let turns = 0; turns < 20; turns++) await turn();
      passedMs.add(coordinator.now.getTime() - fromMs);
    },
  });
  expect([...passedMs]).toEqual([0]);
});

it('releases the call if "meanwhile" waits for a mutex that "run" holds', async () => {
  let queue: Promise<unknown> = Promise.resolve();
  const exclusive = (work: () => unknown) => () => (queue = queue.then(work));
  const report = await overlap({ run: exclusive(restoring.run), meanwhile: exclusive(listed({ take: 4 })), only });
  expect(report.warnings).toEqual([]);
  expectWarning(`If it is only slow, they were not tested: '${only}'`);
});
