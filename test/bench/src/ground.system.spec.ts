import { Ground } from './ground.js';

describe('the environment of a scenario', () => {
  it('stops everything in reverse order, even if one part cannot be stopped', async () => {
    const stopped: string[] = [];
    const ground = new Ground();
    const running = (name: string) => ({
      stop: async () => {
        if (name === 'b') throw new Error('b does not stop');
        stopped.push(name);
      },
    });
    for (const name of ['a', 'b', 'c']) ground.started(running(name));
    await expect(ground.clear()).rejects.toThrow('b does not stop');
    expect(stopped).toEqual(['c', 'a']);
    await ground.clear();
    expect(stopped).toEqual(['c', 'a']);
  });
});
