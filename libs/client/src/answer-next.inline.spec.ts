/** What a route of the user's own needs for an inline step that follows its provider. */
import { answerNext, type InlineAttempt, type SagaContext } from './index.js';

const body = JSON.stringify({ payload: {}, steps: {}, journal: [], rules: 2, input: { kind: 'unchanged' } });
const call = { gid: 'g1', begunAtMs: 0, remainingMs: 60_000, op: 'run', branch: 'mail', attempt: 4 };
const answer = (action: (call: InlineAttempt) => unknown) =>
  answerNext((_: object, saga: SagaContext) => saga.run('mail', action, { undo: 'none' }), body, call);

it('passes on the attempt', async () => {
  expect(await answer(({ attempt }) => attempt)).toEqual({ status: 200, body: '4' });
});

it.each([
  ['1.2', { 'retry-after': '2' }],
  [null, undefined],
])('responds to retryAfter(%p) with a 429 and no error to log', async (when, headers) => {
  expect(await answer(({ retryAfter }) => retryAfter(when))).toEqual({
    status: 429,
    headers,
    body: expect.stringContaining('retry_later') as string,
  });
});
