import { kindOf, wrongAnswers } from './answers.js';

const order = { id: 'o1', account: 'eve', sku: 'tea', quantity: 1, cents: 500 };

it.each([
  [0, 'placed', 'mine', false],
  [0, 'placed', 'another', true],
  [1, 'placed', undefined, false],
  [0, 'eve cannot pay', undefined, false],
  [1, 'eve cannot pay', 'another', false],
  [1, 'tea is sold out', undefined, false],
  [0, 'local_rolled_back', 'another', false],
  [1, 'local_rolled_back', 'mine', false],
  [1, 'local_rolled_back', 'another', true],
  [0, 'local_unknown', 'mine', false],
  [0, 'connection lost: TypeError', 'mine', false],
  [0, 'connect_failed', 'another', true],
  [1, 'connect_failed', 'mine', false],
  [1, 'hung', undefined, false],
])('finds %i violations in the answer "%s" if the buyer is %s (after a success: %s)', (count, text, buyer, isAfterSuccess) => {
  const answers = [{ request: 'mine', kind: kindOf(text), text, isAfterSuccess }];
  expect(wrongAnswers({ order, reason: /cannot pay/, answers }, buyer)).toHaveLength(count);
});
