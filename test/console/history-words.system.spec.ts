/** How the history of a transaction words its abort. */
import { withoutRequestCode } from '../../apps/console/src/screens/transaction/history-words.js';

it.each([
  ['decided: abort (requested: aborted_by_request)', 'decided: abort (requested)'],
  ['decided: abort (its initiator failed: aborted_by_request: no route)', 'decided: abort (its initiator failed: no route)'],
  ['decided: abort (requested: FRAUD: aborted_by_request)', 'decided: abort (requested: FRAUD: aborted_by_request)'],
])('shows "%s" as "%s"', (sentence, shown) => {
  expect(withoutRequestCode(sentence)).toBe(shown);
});
