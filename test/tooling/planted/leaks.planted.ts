/** What `reporting.system.spec.ts` expects to be reported as left open, and to be restored for the next suite. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { createServer } from 'node:http';
import timers from 'node:timers';
import { promiseHooks } from 'node:v8';
import { request } from 'undici';

it('a server that nothing closes', async () => {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const silentUrl = `http://127.0.0.1:${(server.address() as { port: number }).port}`;
  Object.assign(globalThis, { silentUrl });
  // This starts the timer that undici also needs in the next suite.
  await expect(request(silentUrl, { headersTimeout: 1 })).rejects.toThrow('Headers Timeout');
});

it('changes of the process', () => {
  const disturb = () => Object.assign(globalThis, { isDisturbed: true });
  for (const { setTimeout, setInterval } of [globalThis, timers]) {
    const repeat = () => {
      disturb();
      setTimeout(repeat, 1).unref();
    };
    repeat();
    setInterval(disturb, 1).unref();
  }
  promiseHooks.createHook({ init: disturb });
  // Node keeps its own promise hooks for as long as a storage is in use.
  new AsyncLocalStorage().enterWith('in use');
  jest.spyOn(Date, 'now').mockReturnValue(0);
  jest.useFakeTimers();
  globalThis.fetch = () => Promise.reject(new Error('no network'));
  process.env.PLANTED = 'yes';
  process.on('SIGTERM', () => undefined);
});
