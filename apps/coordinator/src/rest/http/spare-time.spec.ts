import { SpareTime } from './spare-time.js';

describe('Work that may wait', () => {
  let idleMs: number;
  let done: number[];
  let spareTime: SpareTime;
  let count: number;
  const add = (pieces: number) => {
    for (let left = pieces; left > 0; left -= 1) {
      const number = count++;
      spareTime.run(() => done.push(number));
    }
  };

  beforeEach(() => {
    jest.useFakeTimers();
    [idleMs, done, count] = [60_000, [], 0];
    spareTime = new SpareTime({ nowMs: () => Date.now(), idleMs: () => idleMs });
  });
  afterEach(() => jest.useRealTimers());

  it('is done at once by a process that is idle for half of its time', () => {
    for (let round = 0; round < 100; round += 1) {
      add(400);
      expect(done).toHaveLength(count);
      idleMs += 50;
    }
  });

  it('is done slowly and in order by a busy process, however long that was idle before', () => {
    add(900);
    const atOnce = done.length;
    jest.advanceTimersByTime(200);
    expect([Math.round(atOnce / 10), done.length - atOnce]).toEqual([50, 100]);
    expect(done).toEqual([...done.keys()]);
  });

  it('goes on as soon as the process is idle again', () => {
    add(900);
    idleMs += 50;
    jest.advanceTimersByTime(5);
    expect(done).toHaveLength(900);
  });

  it('waits for at most a second, and leaves no timer', () => {
    add(10_000);
    jest.advanceTimersByTime(1_000);
    expect([done.length, jest.getTimerCount()]).toEqual([10_000, 0]);
  });
});
