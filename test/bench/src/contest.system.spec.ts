import { warmUp } from './contest.js';

describe('the warm-up', () => {
  it('gives every contender the whole duration, in turns of at most a second', async () => {
    const turns: string[] = [];
    const contender = (name: string) => async (inFlight: number, durationMs: number) => {
      turns.push(`${name} ${inFlight} ${durationMs}`);
      return { perSecond: 0, count: 0, failures: 0, p50Ms: 0, p99Ms: 0 };
    };

    await warmUp({ ours: contender('ours'), theirs: contender('theirs') }, 64, 1_500);

    expect(turns).toEqual(['ours 64 750', 'theirs 64 750', 'ours 64 750', 'theirs 64 750']);
  });
});
