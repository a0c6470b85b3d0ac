/** Runs generated handlers on every supported client and `@Transactional()` library. */
import { createParticipant } from 'assent/participant/standalone';
import { DataSource } from 'typeorm';
import { checkGeneratedHandlers, HANDLER_TABLES, LOCK_ROW } from '../../libs/participant/test/support/generated-handlers.js';
import { adapters, drivers } from './support/adapters.js';
import { recipes } from './support/recipes.js';
import { callStep, describeShop, KEY, quiet } from './support/shop.js';
import { transactionalLibraries } from './support/transactional.js';

type Handler = (tx: unknown) => Promise<void>;

type Nest = (tx: unknown, work: Handler) => Promise<void>;

function nestWith(method: string): Nest {
  return (tx, work) => (tx as Record<string, (work: Handler) => Promise<void>>)[method]!(work);
}

/** How clients open a nested transaction. */
const NESTING: Readonly<Record<string, Nest>> = {
  Prisma: nestWith('$transaction'),
  Drizzle: nestWith('transaction'),
  Knex: nestWith('transaction'),
  MikroORM: nestWith('transactional'),
  Sequelize: (tx, work) => {
    // Sequelize 6 gives savepoints of different depths the same name, unless all of them have the outermost transaction as their parent.
    const { sequelize, parent = tx } = tx as { sequelize: { transaction: Nest }; parent?: unknown };
    return sequelize.transaction({ transaction: parent }, work);
  },
};

// Sequelize reports each failed commit on the console.
beforeAll(() => {
  for (const method of ['log', 'warn'] as const) jest.spyOn(console, method).mockImplementation();
});
afterAll(() => jest.restoreAllMocks());

for (const { name, server, open, execute } of [...adapters, ...drivers, ...recipes, ...transactionalLibraries]) {
  describeShop(`generated handlers with ${name}`, server, (shop) => {
    it('write exactly once if they succeed, and otherwise not at all', async () => {
      for (const sql of HANDLER_TABLES) await shop.query(sql);
      const other = await new DataSource({ type: server.type, url: shop.url() }).initialize();
      const locker = other.createQueryRunner();
      for (const sql of ['BEGIN', LOCK_ROW]) await locker.query(sql);
      const { database, client, close } = await open(shop.url());
      const handlers: Handler[] = [];
      const participantWith = (workMs: number) => {
        const participant = createParticipant({ name: 'shop', keys: KEY, database, logger: quiet, lockWaitMs: 200, workMs });
        participant.step('run', { action: (payload, { tx }) => handlers[(payload as { index: number }).index]!(tx), compensate: 'none' });
        return participant;
      };
      const participants = { long: participantWith(60_000), short: participantWith(200) };
      try {
        await participants.long.start();
        await checkGeneratedHandlers<unknown>({
          call: async (handler, limit) =>
            (await callStep(participants[limit], 'shop.run', { index: handlers.push(handler) - 1 })).status === 204,
          inside: execute,
          outside: (sql) => execute(client, sql),
          nest: NESTING[name],
          query: (sql) => shop.query(sql),
        });
      } finally {
        await locker.query('ROLLBACK');
        await Promise.all([participants.long.stop(), participants.short.stop(), other.destroy()]);
        await close();
      }
    });
  });
}
