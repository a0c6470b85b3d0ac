/** The order of events from the outbox to the handlers, on SQLite and with a function in place of the broker. */
import { describeFaults, describeRules } from '../../../test/event-order/index.js';
import { openSqlite } from '../../../test/support/data-sources.js';

describeFaults(openSqlite(), 'sqlite');
describeRules(openSqlite());
