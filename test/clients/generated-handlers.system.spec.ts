/** Runs generated handlers on every supported client and `@Transactional()` library, except those of the library's own suites. */
import { checkHandlersOn } from '../../libs/participant/test/support/generated-handlers/index.js';
import { adapters } from './support/adapters.js';
import { recipes } from './support/recipes.js';
import { describeWithDatabase, usuallyOn } from './support/stack.js';
import { inNewTransactionalContext, transactionalLibraries } from './support/transactional.js';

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

for (const { name, server, open, execute } of [...adapters, ...recipes, ...transactionalLibraries]) {
  // The library's own suites cover the drivers, so this one has the `@Transactional()` library that they lack.
  const choice = name === 'nestjs-cls' && server.type === 'postgres' ? server : usuallyOn({ name, server });
  describeWithDatabase(`generated handlers with ${name}`, choice, (url) => {
    it('write exactly once if they succeed, otherwise not at all, and never reject because the database fails', async () => {
      const apart = name === 'typeorm-transactional' ? inNewTransactionalContext : undefined;
      await checkHandlersOn(url(), { open, execute, nest: NESTING[name], apart });
    });
  });
}
