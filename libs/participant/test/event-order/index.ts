/** All tests of the order of events, for one database. */
import type { OpenDatabase } from '../support/data-sources.js';
import { describeBadMessages } from './bad-messages.js';
import { describeFaults } from './faults.js';
import { describeHolding, describeReporting } from './holding.js';
import { describeOpposites } from './opposites.js';
import { describePublishing } from './publishing.js';

export { describeFaults };

export function describeRules(open: OpenDatabase): void {
  for (const suite of [describePublishing, describeReporting, describeHolding, describeOpposites, describeBadMessages]) suite(open);
}
