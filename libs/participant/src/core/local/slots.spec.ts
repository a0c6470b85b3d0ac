import { LockWaitError, TooManyWaitingError } from './errors.js';
import { type Place, Slots } from './slots.js';

/** Slots whose holders are named by their place and a number, such as `patient 2`. */
function slotsOf(size: number, maxWaiting = 100) {
  const slots = new Slots(size, { maxWaiting, waitMs: 60_000 });
  const started: string[] = [];
  const turnOf = (name: string) => ({ place: name.split(' ')[0] as Place });
  const arrive = async (...names: string[]) => {
    for (const name of names) void slots.acquire(turnOf(name)).then(() => started.push(name));
    await jest.advanceTimersByTimeAsync(0);
  };
  const leave = async (...names: string[]) => {
    for (const name of names) slots.release(turnOf(name));
    await jest.advanceTimersByTimeAsync(0);
  };
  return { slots, started, arrive, leave };
}

describe('the queue for connections', () => {
  beforeEach(() => jest.useFakeTimers());
  afterEach(() => jest.useRealTimers());

  it('serves those that go ahead first, and all others in their order of arrival', async () => {
    const { started, arrive, leave } = slotsOf(1);
    await arrive('behind 0', 'behind 1', 'patient 2', 'ahead 3', 'behind 4', 'ahead 5');
    await leave('behind 0', 'ahead 3', 'ahead 5', 'behind 1', 'patient 2');
    expect(started).toEqual(['behind 0', 'ahead 3', 'ahead 5', 'behind 1', 'patient 2', 'behind 4']);
  });

  it('keeps two slots from patient transactions, and gives them to later ones', async () => {
    const { started, arrive, leave } = slotsOf(4);
    await arrive('patient 1', 'patient 2', 'patient 3', 'behind 4', 'behind 5', 'behind 6');
    await leave('behind 4', 'behind 5');
    expect(started).toEqual(['patient 1', 'patient 2', 'behind 4', 'behind 5', 'behind 6']);
    await leave('patient 1');
    expect(started.at(-1)).toBe('patient 3');
  });

  it('runs two patient transactions with three slots, and keeps the third for tries and questions', async () => {
    const { started, arrive, leave } = slotsOf(3);
    await arrive('patient 1', 'patient 2', 'patient 3', 'behind 4', 'behind 5', 'ahead 6');
    await leave('behind 4', 'ahead 6', 'behind 5');
    expect(started).toEqual(['patient 1', 'patient 2', 'behind 4', 'ahead 6', 'behind 5']);
  });

  it.each([1, 2])('runs patient transactions one at a time with %i slots', async (size) => {
    const { started, arrive, leave } = slotsOf(size);
    await arrive('patient 1', 'patient 2');
    expect(started).toEqual(['patient 1']);
    await leave('patient 1');
    expect(started).toEqual(['patient 1', 'patient 2']);
  });

  it.each([1_000, 90_000])("ends a wait at its deadline of %i ms instead of the queue's limit", async (deadlineMs) => {
    const { slots, arrive } = slotsOf(1);
    await arrive('behind 0');
    const failure = slots.acquire({ place: 'patient', untilMs: performance.now() + deadlineMs }).catch((error: unknown) => error);
    await jest.advanceTimersByTimeAsync(deadlineMs - 1);
    expect(slots.hasWaiters).toBe(true);
    await jest.advanceTimersByTimeAsync(1);
    expect(await failure).toBeInstanceOf(LockWaitError);
    expect(slots.hasWaiters).toBe(false);
  });

  it('still accepts a transaction that goes ahead when it is full, up to the same limit', async () => {
    const { slots, arrive } = slotsOf(1, 1);
    await arrive('behind 0', 'behind 1', 'ahead 2');
    for (const place of ['ahead', 'behind', 'patient'] as const)
      await expect(slots.acquire({ place })).rejects.toThrow(TooManyWaitingError);
  });

  it.each([0, 2])('accepts as many patient transactions as it has slots, and %i more if that is its limit', async (maxWaiting) => {
    const { slots, started, arrive, leave } = slotsOf(4, maxWaiting);
    const names = Array.from({ length: 4 + maxWaiting }, (_, number) => `patient ${number}`);
    await arrive(...names);
    await expect(slots.acquire({ place: 'patient' })).rejects.toThrow(TooManyWaitingError);
    await arrive('behind 1', 'behind 2');
    expect(started).toEqual(['patient 0', 'patient 1', 'behind 1', 'behind 2']);
    await expect(slots.acquire({ place: 'behind' })).rejects.toThrow(TooManyWaitingError);
    await leave('behind 1', 'behind 2', ...names);
    expect(started.slice(4)).toEqual(names.slice(2));
  });

  it('admits nobody while it has more holders than slots, and several when it grows', async () => {
    const { slots, started, arrive, leave } = slotsOf(2);
    await arrive('behind 1', 'behind 2', 'behind 3', 'behind 4');
    slots.resize(1);
    await leave('behind 1');
    expect(started).toHaveLength(2);
    slots.resize(3);
    await arrive();
    expect(started).toHaveLength(4);
  });
});
