/** Mutants of the purges and of what must allow for them. The generated test in `test/purges` detects these. */
const waitingSagas = 'apps/coordinator/src/admin/retention/waiting-sagas.ts';
const purgedRecords = 'libs/engine/src/reconciliation/purged-records.ts';
const barrierPurge = 'libs/participant/src/core/sql/barrier-purge.ts';

const withoutMarker = { file: barrierPurge, original: 'await queryOwn(statements, ...raisingOfMarker(name, deleted));', mutated: '' };
const withoutGuard = { file: purgedRecords, original: 'return nowMs - TRUSTED_FOR_MS;', mutated: 'return 0;' };

/** @type {readonly import('./registry.mjs').Mutant[]} */
export const purgeMutants = [
  {
    name: 'purges: deletes an aborted run of a key whose next run stays',
    seed: 23,
    file: 'apps/coordinator/src/admin/retention/retention.ts',
    original: 'expired.filter((gid) => !ofKeys.has(gid))',
    mutated: 'expired',
  },
  {
    name: 'purges: flags an old saga that is in a step',
    seed: 15,
    file: waitingSagas,
    original: "if (kind === 'parent') return !unfinished.has(gid);",
    mutated: "if (kind === 'parent' || kind === 'step') return !unfinished.has(gid);",
  },
  { name: 'purges: takes a purged record for a lost one, with neither marker nor guard', seed: 19, ...withoutMarker, also: withoutGuard },
  { name: 'purges: leaves no marker of a deletion under a short period', seed: 3, ...withoutMarker },
  { name: 'purges: believes a service without a marker beyond 30 days', seed: 35, ...withoutGuard },
  {
    name: "purges: judges a missing record by its saga's start",
    seed: 28,
    file: purgedRecords,
    original: 'tx.definition.branches[tx.graph.indexOf.get(branch) ?? -1]?.atMs ?? tx.createdAtMs',
    mutated: 'tx.createdAtMs',
  },
  {
    name: 'purges: deletes the first saga of a chain before the last',
    seed: 8,
    file: waitingSagas,
    original: "purge === 'empty' || stored.has(latestOf(saga))",
    mutated: "purge === 'empty'",
  },
  {
    name: 'purges: deletes the records of a saga that still runs',
    seed: 56,
    file: barrierPurge,
    original: 'branches.filter(({ gid }) => !spared.has(String(gid)))',
    mutated: 'branches',
  },
  {
    name: 'purges: frees a lock whose holder still runs',
    seed: 8,
    file: 'libs/store/src/lock-store.ts',
    original: "'1', UNFINISHED)} IS NULL LIMIT",
    mutated: "'1', UNFINISHED)} IS NOT NULL LIMIT",
  },
  {
    name: 'purges: forgets the id of an event together with its message',
    seed: 9,
    file: 'libs/participant/src/features/outbox/message-rows.ts',
    original: 'const usedBeforeMs = this.now() - KEEP_IDS_MS;',
    mutated: 'const usedBeforeMs = this.eventsKeptSinceMs;',
  },
  {
    name: 'purges: deletes a dead letter that still waits',
    seed: 9,
    file: 'libs/participant/src/features/consumers/inbox.ts',
    original: "isExpired: 'ended_at < ?'",
    mutated: "isExpired: 'COALESCE(ended_at, failed_at) < ?'",
  },
];
