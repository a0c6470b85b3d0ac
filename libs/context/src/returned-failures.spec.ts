/** Which results are failures, which are doubtful, and which functions a service may give as `isFailure`. */
import { type IsFailure, judgeRefusable, judgeResult, rejectionOfResult, serviceFailureRule } from './returned-failures.js';

const fail = () => {
  throw new Error('not this side');
};

it.each<unknown>([
  new Error('no'),
  { success: false },
  { ok: false },
  { isErr: () => true },
  { isLeft: () => true },
  { isFailure: true },
  { _tag: 'Left' },
  { _tag: 'Failure' },
  { __typename: 'StockError' },
  { __typename: 'Declined', errorCode: 'NO' },
  { status: 409, error: ['Stock too low'], id: null },
  { statusCode: 404, error: 'Not Found' },
  { assigned: false, error: 'No rider is free' },
])('doubts %p, unless the application has chosen otherwise', (result) => {
  expect(judgeResult(result, {})).toBe('doubtful');
  expect(judgeResult(result, { isFailure: false })).toBe('success');
  expect(judgeResult(result, { isFailure: () => false })).toBe('success');
});

it.each<unknown>([
  false,
  { status: 'failed' },
  { errorCode: '00' },
  { payment: { success: false } },
  { success: 0 },
  { isErr: () => false },
  { isFailure: fail },
  { __typename: 'Order', errorCode: null },
  { success: true, emailSent: false, error: 'The mail server is down' },
  { status: 201, isGift: false, error: 'none' },
  { status: 200, error: null },
  { status: 404, error: [] },
  { isGift: false, error: '' },
  { status: 'failed', error: 'The card was declined' },
  { id: 7, status: 500, isRetried: false, error: 'The webhook has failed' },
])('does not doubt %p', (result) => {
  expect(judgeResult(result, {})).toBe('success');
});

it('doubts false only from code that may refuse, unless the application has chosen otherwise', () => {
  expect(judgeRefusable(false, {})).toBe('doubtful');
  expect(judgeResult(false, {})).toBe('success');
  expect(judgeRefusable(false, { isFailure: false })).toBe('success');
  expect(judgeRefusable(false, { isFailure: () => false })).toBe('success');
  expect([0, '', null, true].map((result) => judgeRefusable(result, {}))).toEqual(Array(4).fill('success'));
  expect(judgeRefusable({ ok: false }, {})).toBe('doubtful');
});

it('passes primitives to isFailure, but neither undefined nor null', () => {
  const verdicts = [false, 0, '', undefined, null].map((result) => judgeResult(result, { isFailure: (given) => !given }));
  expect(verdicts).toEqual(['failure', 'failure', 'failure', 'success', 'success']);
});

it.each([
  [{ code: 'SOLD_OUT', errorCode: 'OTHER' }, 'SOLD_OUT'],
  [{ code: 402, errorCode: 'DECLINED' }, 'DECLINED'],
  [{ code: 'handler_invalid' }, 'FAILED'],
  [false, 'FAILED'],
])('gives %j the code %s', (result, code) => {
  expect(rejectionOfResult(result).code).toBe(code);
});

it.each([
  [{ message: 'Sold out', error: 'Conflict' }, 'Sold out'],
  [{ error: 'Sold out' }, 'Sold out'],
  [{ error: ['No tea', 'No milk'] }, 'No tea; No milk'],
  [{ error: { sql: 'secret' } }, 'A failure was returned'],
])('gives %j the message "%s"', (result, message) => {
  expect(rejectionOfResult(result).message).toBe(message);
});

it.each<[string, unknown]>([
  ['calls an entity a failure', ((result) => !result.success) satisfies IsFailure],
  ['throws for an entity', fail],
  ['is async', async () => false],
  ['returns a promise', () => Promise.reject(new Error('late'))],
  ['is true', true],
])("refuses a service's isFailure that %s", (_case, isFailure) => {
  expect(serviceFailureRule.accepts(isFailure)).toBe(false);
});
