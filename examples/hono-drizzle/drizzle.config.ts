import { defineConfig } from 'drizzle-kit';

export default defineConfig({
  dialect: 'postgresql',
  schema: 'src/schema.ts',
  dbCredentials: { url: process.env.DATABASE_URL ?? '' },
  tablesFilter: [
    '!branch_barrier',
    '!outcome_inbox',
    '!outcome_newest',
    '!dead_letter',
    '!outbox_message',
    '!outbox_relay',
    '!outbox_used_id',
    '!outbox_key',
  ],
});
