/** The thread of an embedded coordinator, run in the test's own thread so that its time limit for starting can be shortened. */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { MessageChannel } from 'node:worker_threads';
import type { FromThread, ToThread } from '@assent/embedded';
import { EmbeddedThread } from './embedded.js';

it.each(['mysql', 'postgres'])('fails to start, and logs why, if its %s database stays unreachable', async (scheme) => {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const database = `${scheme}://assent@127.0.0.1:${(server.address() as AddressInfo).port}/assent`;
  const { port1: application, port2: thread } = new MessageChannel();
  const messages: FromThread[] = [];
  const posts = jest.spyOn(thread, 'postMessage').mockImplementation((message: FromThread) => void messages.push(message));
  let exit: jest.SpyInstance | undefined;
  try {
    await new Promise((resolve) => {
      exit = jest.spyOn(process, 'exit').mockImplementation(resolve as () => never);
      new EmbeddedThread(thread, { database, port: undefined, instance: '1' }, 500).listen();
      application.postMessage({ kind: 'start', participant: { names: ['shop'], contracts: [] } } satisfies ToThread);
    });
    expect(messages.filter(({ kind }) => kind !== 'log')).toEqual([
      { kind: 'failed', reason: 'Its database has been unavailable for 0.5 s. The log has the reason.' },
    ]);
    expect(messages).toContainEqual({ kind: 'log', line: expect.stringMatching(/database/i) });
  } finally {
    for (const spy of [exit, posts]) spy?.mockRestore();
    application.close();
    server.close();
  }
});
