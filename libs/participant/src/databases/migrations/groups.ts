/** The migrations of each group of tables, in the order in which they run. */
import { AddBarrierKeptAt1766100000000, CreateBranchBarrier1764000000000 } from './barrier.migration.js';
import { AddOutboxUsedIds1767000000300, CreateOutbox1767000000000 } from './outbox.migration.js';
import { AddEventSources1767000000200, CreateOutcomeTables1764000000100, WidenNewestVersion1767000000100 } from './outcomes.migration.js';

export const migrationsOf = {
  barrier: [CreateBranchBarrier1764000000000, AddBarrierKeptAt1766100000000],
  outbox: [CreateOutbox1767000000000, AddOutboxUsedIds1767000000300],
  outcomes: [CreateOutcomeTables1764000000100, WidenNewestVersion1767000000100, AddEventSources1767000000200],
} as const;
