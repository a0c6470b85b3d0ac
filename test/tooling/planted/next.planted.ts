/** Runs after `leaks.planted.ts` in the same worker. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { request } from 'undici';

it('finds the process as it was', async () => {
  expect(Date.now()).toBeGreaterThan(0);
  expect(process.env.PLANTED).toBeUndefined();
  expect(process.listenerCount('SIGTERM')).toBe(0);
  await expect(fetch('data:text/plain,hello').then((answer) => answer.text())).resolves.toBe('hello');
  Reflect.deleteProperty(globalThis, 'isDisturbed');
  await new Promise((resolve) => setTimeout(resolve, 1));
  await expect(request(Reflect.get(globalThis, 'silentUrl'), { headersTimeout: 1 })).rejects.toThrow('Headers Timeout');
  expect('isDisturbed' in globalThis).toBe(false);
  const storage = new AsyncLocalStorage();
  await expect(storage.run('kept', () => Promise.resolve().then(() => storage.getStore()))).resolves.toBe('kept');
});
