/** All tests of the order of events, for one database. */
import type { OpenDatabase } from '../support/data-sources.js';
import { describeAgeing } from './ageing.js';
import { describeBadMessages } from './bad-messages.js';
import { describeFaults } from './faults.js';
import { describeHolding, describeReporting } from './holding.js';
import { describeLastEvents, describeLateEvents } from './late-events.js';
import { describeNames } from './names.js';
import { describeOpposites } from './opposites.js';
import { describePublishing } from './publishing.js';
import { describeSecondRuns } from './second-runs.js';
import { describeSignals } from './signals.js';

export { describeFaults };

export function describeRules(open: OpenDatabase): void {
  for (const suite of [describePublishing, describeReporting, describeHolding, describeOpposites, describeBadMessages]) suite(open);
  for (const suite of [describeLateEvents, describeLastEvents, describeAgeing, describeNames, describeSignals, describeSecondRuns])
    suite(open);
}
