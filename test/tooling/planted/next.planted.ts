/** Runs after `leaks.planted.ts` in the same worker. */
it('finds the process as it was', async () => {
  expect(Date.now()).toBeGreaterThan(0);
  expect(process.env.PLANTED).toBeUndefined();
  expect(process.listenerCount('SIGTERM')).toBe(0);
  await expect(fetch('data:text/plain,hello').then((answer) => answer.text())).resolves.toBe('hello');
  expect(globalThis).toHaveProperty('isDisturbed');
  Reflect.deleteProperty(globalThis, 'isDisturbed');
  // Timers of the same duration fire in order, so any that the earlier suite has left come first.
  await new Promise((resolve) => setTimeout(resolve, 1));
  expect('isDisturbed' in globalThis).toBe(false);
});
