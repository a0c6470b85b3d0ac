/** Which attempts are counted, and when an event is blamed for the crashes of its process. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { aHandler, anEvent, NOW_MS, resolving } from '../../../test/support/consumed-events.js';
import { upTo } from '../../../test/support/outbox-messages.js';
import { CrashGuard } from './crash-guard.js';
import { defaultRetryRule } from './options.js';

function guardAfter(crashes: number, attempts = 1) {
  const rows = resolving({
    openAttempts: crashes === 0 ? null : { count: crashes, process: 'earlier' },
    saveOpenAttempts: null,
    deleteOpenAttempts: null,
  });
  const isHandled = jest.fn(async () => false);
  const guard = new CrashGuard(rows as never, isHandled, () => NOW_MS);
  const handler = aHandler({ retry: { ...defaultRetryRule, attempts } });
  return {
    rows,
    isHandled,
    run: (attempt: () => Promise<unknown> = async () => 'ran', event = anEvent(1)) => guard.run(handler, event, attempt),
  };
}

it('watches the first 64 unhandled events that are not younger than the process', async () => {
  const { rows, isHandled, run } = guardAfter(0);
  await run(undefined, anEvent(98, { atMs: NOW_MS + 1 }));
  isHandled.mockResolvedValueOnce(true);
  for (const seq of [99, ...upTo(65)]) await run(undefined, anEvent(seq));
  expect(rows.saveOpenAttempts.mock.calls).toMatchObject(upTo(64).map((seq) => ['placed', { seq }, { count: 1 }]));
  expect(rows.deleteOpenAttempts).toHaveBeenCalledTimes(64);
});

it.each([
  [1, 2],
  [3, 3],
])('blames an event with %d attempts after %d crashes', async (attempts, crashes) => {
  expect(await guardAfter(crashes - 1, attempts).run()).toBe('ran');
  await expect(guardAfter(crashes, attempts).run()).rejects.toThrow(`the process ended ${crashes} times`);
});

it.each([0, 1])('lets an ordinary failure neither add to nor erase %d earlier crashes', async (crashes) => {
  const { rows, run } = guardAfter(crashes);
  await expect(run(() => Promise.reject(new Error('closed')))).rejects.toThrow('closed');
  expect(rows.deleteOpenAttempts).toHaveBeenCalledTimes(1 - crashes);
  rows.openAttempts.mockResolvedValue(rows.saveOpenAttempts.mock.lastCall?.[2]);
  expect(await run()).toBe('ran');
});

it.each([
  [0, 'begin begin end end'],
  [1, 'begin end begin end'],
])('runs only suspects one at a time (%d crashes)', async (crashes, expected) => {
  const { run } = guardAfter(crashes);
  const steps: string[] = [];
  const attempt = async () => {
    steps.push('begin');
    await nextTurn();
    steps.push('end');
  };
  await Promise.all([run(attempt), run(attempt, anEvent(2))]);
  expect(steps.join(' ')).toBe(expected);
});
