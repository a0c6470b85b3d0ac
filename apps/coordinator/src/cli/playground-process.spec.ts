import { once } from 'node:events';
import { createServer } from 'node:net';
import { choosePlaygroundPort } from './playground-process.js';

/** Linux begins its ephemeral ports here, and Windows and macOS at 49152. */
const FIRST_EPHEMERAL = 32_768;

describe('The port of the playground', () => {
  afterEach(() => jest.restoreAllMocks());

  it('is none that the system gives to other programs', async () => {
    jest.spyOn(Math, 'random').mockReturnValueOnce(1 - Number.EPSILON);
    expect(await choosePlaygroundPort()).toBeLessThan(FIRST_EPHEMERAL);
  });

  it('is free, and is not chosen again while it is in use', async () => {
    const random = jest.spyOn(Math, 'random');
    const port = await choosePlaygroundPort();
    const draw = random.mock.results.at(-1)?.value;
    const server = createServer().listen(port, '127.0.0.1');
    await once(server, 'listening');
    try {
      random.mockReturnValueOnce(draw);
      expect(await choosePlaygroundPort()).not.toBe(port);
      random.mockReturnValue(draw);
      await expect(choosePlaygroundPort()).rejects.toThrow('The playground found no free port from 11000 to 19999.');
    } finally {
      server.close();
    }
  });
});
