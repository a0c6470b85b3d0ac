/** What an approval request says about its effect on a branch. */
import { branchEffect } from '../../apps/console/src/parts/action-words.js';

it.each([
  ['edit-payload', { payload: {} }, 'present payload', 'new payload'],
  ['retry', {}, 'waiting', 'called now'],
  ['resolve', { op: 'cancel', outcome: 'succeeded' }, 'parked', 'succeeded'],
])('describes %s', (action, parameters, before, after) => {
  expect(branchEffect({ action, parameters: { branch: 'pay', ...parameters } })).toEqual({ what: 'Branch pay', before, after });
});
