import { CleanupTask } from './cleanup-task.js';

const HOUR_MS = 3_600_000;

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

/** A table whose cleanup deletes up to 1,000 rows in 40 ms. */
function cleaned(expiredBy: (elapsedMs: number) => number) {
  const table = { deleted: 0, rounds: [] as string[], backlog: (): number => expiredBy(performance.now()) - table.deleted };
  const batch = async () => {
    const rows = Math.min(1_000, table.backlog());
    await new Promise((resolve) => setTimeout(resolve, 40));
    table.deleted += rows;
    return rows === 1_000;
  };
  const task: CleanupTask = new CleanupTask({
    everyMs: HOUR_MS,
    round(kind) {
      table.rounds.push(kind);
      return task.batches(batch);
    },
  });
  task.start();
  return { table, task };
}

it('deletes a backlog in one round, with pauses of a quarter of the time that the batches take', async () => {
  const { table } = cleaned(() => 2_100_000);
  await jest.advanceTimersByTimeAsync(61_000);
  expect(table.deleted).toBe(20_000);
  await jest.advanceTimersByTimeAsync(104_000);
  expect([table.backlog(), table.rounds]).toEqual([0, ['whole']]);
});

it.each([30, 2_000])('stays within a few batches of %d rows that expire each second', async (perSecond) => {
  const { table } = cleaned((elapsedMs) => Math.floor((elapsedMs * perSecond) / 1_000));
  await jest.advanceTimersByTimeAsync(300_000);
  expect(table.backlog()).toBeLessThan(4_000);
});

it('slows down to one whole round an hour while nothing expires', async () => {
  const { table } = cleaned(() => 0);
  await jest.advanceTimersByTimeAsync(HOUR_MS);
  table.rounds.length = 0;
  await jest.advanceTimersByTimeAsync(3 * HOUR_MS);
  expect(table.rounds).toEqual(['whole', 'whole', 'whole']);
});

it('stops after the current batch', async () => {
  const { table, task } = cleaned(() => 1_000_000);
  await jest.advanceTimersByTimeAsync(60_010);
  await Promise.all([task.stop(), jest.advanceTimersByTimeAsync(HOUR_MS)]);
  expect(table.deleted).toBe(1_000);
});
