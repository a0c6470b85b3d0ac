/** Every adapter and recipe for PostgreSQL, on a primary whose synchronous standby lacks a commit. */
import { defaultLimits } from '../../libs/participant/src/core/local/index.js';
import { Transactions } from '../../libs/participant/src/core/sql/index.js';
import { openPool } from '../../libs/participant/src/databases/pool/index.js';
import { answersSuite, describeOnCluster } from '../../libs/participant/test/standby/index.js';
import { postgres } from '../support/databases.js';
import { adapters } from './support/adapters.js';
import { recipes } from './support/recipes.js';

/** The tests end every wait themselves. */
const limits = { ...defaultLimits, answerMs: 50_000 };

// Sequelize reports each failed commit on the console.
beforeAll(() => {
  for (const method of ['log', 'warn'] as const) jest.spyOn(console, method).mockImplementation();
});
afterAll(() => jest.restoreAllMocks());

describeOnCluster('a service with a synchronous standby', (cluster) => {
  describe.each([...adapters, ...recipes].filter(({ server }) => server === postgres))('on $name', ({ open, execute }) => {
    let opened: Awaited<ReturnType<typeof open>>;
    let transactions: Transactions;
    beforeAll(async () => {
      opened = await open(cluster.primary.url);
      transactions = new Transactions(openPool(opened.database, limits), limits);
    });
    afterAll(() => opened.close());
    answersSuite(cluster, () => ({ transactions, execute }));
  });
});
