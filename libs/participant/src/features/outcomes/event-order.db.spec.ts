/** The order of events on the database servers. Only the full matrix repeats every rule there. */
import { describeInMatrix } from '../../../../../test/support/databases.js';
import { describeFaults, describeRules } from '../../../test/event-order/index.js';
import { describeOnEachServerOfParticipants } from '../../../test/support/data-sources.js';

describeOnEachServerOfParticipants('the order of events', (open) => {
  describeFaults(open, 'server');
  describeInMatrix('rule by rule', () => describeRules(open));
});
