import { defineConfig } from 'prisma/config';

export default defineConfig({
  datasource: { url: process.env.DATABASE_URL },
  experimental: { externalTables: true },
  tables: {
    external: [
      'public.branch_barrier',
      'public.outcome_inbox',
      'public.outcome_newest',
      'public.dead_letter',
      'public.outbox_message',
      'public.outbox_relay',
      'public.outbox_used_id',
      'public.outbox_key',
    ],
  },
});
