/** The migrations of each group of tables, in the order in which they run. `links` and `holds` repeat the optional ones. */
import { AddBarrierKeptAt1766100000000, CreateBranchBarrier1764000000000 } from './barrier.migration.js';
import { AddEventLinks1767000000400, AddHeldEvents1767000000500 } from './event-order.migration.js';
import { AddOutboxUsedIds1767000000300, CreateOutbox1767000000000 } from './outbox.migration.js';
import { AddEventSources1767000000200, CreateOutcomeTables1764000000100, WidenNewestVersion1767000000100 } from './outcomes.migration.js';

export const migrationsOf = {
  barrier: [CreateBranchBarrier1764000000000, AddBarrierKeptAt1766100000000],
  outbox: [CreateOutbox1767000000000, AddOutboxUsedIds1767000000300, AddEventLinks1767000000400],
  outcomes: [CreateOutcomeTables1764000000100, WidenNewestVersion1767000000100, AddEventSources1767000000200, AddHeldEvents1767000000500],
  links: [AddEventLinks1767000000400],
  holds: [AddHeldEvents1767000000500],
} as const;
