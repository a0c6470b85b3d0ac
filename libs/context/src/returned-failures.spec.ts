/** Which results are failures, which are doubtful, and which functions a service may give as `isFailure`. */
import { type IsFailure, judgeResult, rejectionOfResult, serviceFailureRule } from './returned-failures.js';

const ASKING = { doubtsResults: true };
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
])('doubts %p, unless the application has chosen otherwise', (result) => {
  expect(judgeResult(result, ASKING)).toBe('doubtful');
  expect(judgeResult(result, {})).toBe('success');
  expect(judgeResult(result, { ...ASKING, isFailure: false })).toBe('success');
  expect(judgeResult(result, { ...ASKING, isFailure: () => false })).toBe('success');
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
])('does not doubt %p', (result) => {
  expect(judgeResult(result, ASKING)).toBe('success');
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

it.each<[string, unknown]>([
  ['calls an entity a failure', ((result) => !result.success) satisfies IsFailure],
  ['throws for an entity', fail],
  ['is async', async () => false],
  ['returns a promise', () => Promise.reject(new Error('late'))],
  ['is true', true],
])("refuses a service's isFailure that %s", (_case, isFailure) => {
  expect(serviceFailureRule.accepts(isFailure)).toBe(false);
});
