/** A participant on a runtime without V8's promise hooks, such as Bun. */
import { createParticipant } from '../bindings/standalone/index.js';

jest.mock('node:v8', () => ({ ...jest.requireActual<object>('node:v8'), promiseHooks: undefined }));

const keys = `whsec_${btoa('a key of thirty-two random bytes')}`;
const done = () => undefined;

async function start(sagas: readonly { readonly strict?: boolean }[]): Promise<unknown[]> {
  const warn = jest.fn();
  const shop = createParticipant({ name: 'shop', keys, logger: { info: done, warn, error: warn } });
  for (const [index, options] of sagas.entries()) shop.saga(`saga${index}`, options, done);
  await shop.start().finally(() => shop.stop());
  return warn.mock.calls.flat() as unknown[];
}

it('warns once about its saga functions', async () => {
  expect(await start([{ strict: false }, { strict: false }])).toEqual([expect.stringContaining("lacks V8's promise hooks")]);
  expect(await start([{ strict: false }])).toHaveLength(1);
});

it('says nothing without saga functions', async () => {
  expect(await start([])).toEqual([]);
});

it('refuses to start with a strict saga function', async () => {
  await expect(start([{}])).rejects.toThrow(/"shop.saga0" is strict.*promise hooks/);
  await expect(start([{ strict: false }, { strict: true }])).rejects.toThrow('"shop.saga1" is strict');
});
