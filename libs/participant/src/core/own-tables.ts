/** The tables that the library keeps in a service's database, by the part that needs them. Migrations read this list, so a name never changes. */
export const ownTables = {
  barrier: ['branch_barrier'],
  outbox: ['outbox_message', 'outbox_relay', 'outbox_used_id', 'outbox_key'],
  outcomes: ['outcome_inbox', 'outcome_newest', 'dead_letter'],
} as const;

export const OWN_TABLES: readonly string[] = Object.values(ownTables).flat();

/** Finds the names of these tables in a statement. */
export const TABLE_NAMES = new RegExp(`\\b(?:${OWN_TABLES.join('|')})\\b`, 'g');
