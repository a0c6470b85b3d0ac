/** What `reporting.system.spec.ts` expects to be reported as left open, and to be restored for the next suite. */
import { createServer } from 'node:http';
import timers from 'node:timers';

it('a server that nothing closes', async () => {
  await new Promise<void>((resolve) => createServer().listen(0, '127.0.0.1', resolve));
});

it('changes of the process', () => {
  const disturb = () => Object.assign(globalThis, { isDisturbed: true });
  const disturbAgain = () => timers.setTimeout(() => disturb() && disturbAgain(), 1).unref();
  disturbAgain();
  timers.setInterval(disturb, 1).unref();
  jest.spyOn(Date, 'now').mockReturnValue(0);
  jest.useFakeTimers();
  globalThis.fetch = () => Promise.reject(new Error('no network'));
  process.env.PLANTED = 'yes';
  process.on('SIGTERM', () => undefined);
});
