import { SpareTime } from './spare-time.js';

describe('Work that may wait', () => {
  let cpuMs: number;
  let done: number[];
  let spareTime: SpareTime;
  let count: number;
  const add = (pieces: number) => {
    for (let left = pieces; left > 0; left -= 1) {
      const number = count++;
      spareTime.run(() => done.push(number));
    }
  };
  /** The process uses this share of a core for so long. */
  const use = (share: number, forMs: number) => {
    for (let left = forMs; left > 0; left -= 1) {
      cpuMs += share;
      jest.advanceTimersByTime(1);
    }
  };

  beforeEach(() => {
    jest.useFakeTimers();
    [cpuMs, done, count] = [0, [], 0];
    spareTime = new SpareTime({ wallMs: () => Date.now(), cpuMs: () => cpuMs });
  });
  afterEach(() => jest.useRealTimers());

  it('is done at once by a process that uses half a core', () => {
    for (let round = 0; round < 20; round += 1) {
      use(0.5, 100);
      add(1_000);
      expect(done).toHaveLength(count);
    }
  });

  it('is done slowly and in order by one that uses a whole core, however long that was idle before', () => {
    jest.advanceTimersByTime(3_600_000);
    add(1);
    use(1, 200);
    add(400);
    use(1, 200);
    expect(done).toEqual([...Array(101).keys()]);
  });

  it('goes on as soon as the process has time again', () => {
    use(1, 200);
    add(400);
    use(0.5, 200);
    expect(done).toHaveLength(400);
  });

  it('waits for at most a second, and leaves no timer', () => {
    use(1, 200);
    add(10_000);
    use(1, 1_000);
    expect([done.length, jest.getTimerCount()]).toEqual([10_000, 0]);
  });
});
