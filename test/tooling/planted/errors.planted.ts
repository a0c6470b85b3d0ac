/** Errors that `reporting.system.spec.ts` expects in Jest's report. */
const aMoment = () => new Promise((resolve) => setTimeout(resolve, 50));

it('a false assertion', () => {
  expect(1).toBe(2);
});

it('an unhandled rejection', async () => {
  void Promise.reject(new Error('a rejection that nothing handles'));
  await aMoment();
});

it('an error in a timer', async () => {
  setTimeout(() => {
    throw new Error('thrown by a timer');
  }, 1);
  await aMoment();
});

it('an error after the end of the last test', () => {
  setTimeout(() => {
    throw new Error('thrown too late');
  }, 20);
});
