/** The order of events on the database servers. Only the full matrix repeats every rule there. */
import { describeInMatrix, describeOn, mainServers } from '../../../../../test/support/databases.js';
import { describeFaults, describeRules } from '../../../test/event-order/index.js';
import { openOn } from '../../../test/support/data-sources.js';

describeOn(mainServers, 'the order of events', (dbms) => {
  const open = openOn(dbms);

  describeFaults(open, 'server');
  describeInMatrix('rule by rule', () => describeRules(open));
});
