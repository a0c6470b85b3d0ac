/** `npm run example -- checkout` in the repository. `packages.system.spec.ts` runs a copy of the example outside it. */
import { describeOn, inMatrix, mariadb, mysqlServer } from '../support/databases.js';
import { queryOnce } from '../support/sql-connection.js';
import { LIKE_WINDOWS } from '../support/windows.js';
import { expectCheckout } from './support/checkout.js';
import { COMMAND_WITHIN_MS } from './support/command.js';

const COMMAND = 'node scripts/run.mjs example checkout';

// As on Windows, its open files cannot be deleted.
it(
  'buys once for a repeated order, and nothing for an unpaid one, on SQLite',
  () => expectCheckout(`NODE_OPTIONS='${LIKE_WINDOWS}' ${COMMAND}`),
  COMMAND_WITHIN_MS,
);

describeOn(inMatrix(mariadb, mysqlServer), 'the example', (server) => {
  it(
    'does the same at each start, and keeps the earlier rows',
    async () => {
      const database = await server.createDatabase();
      try {
        for (const starts of [1, 2]) await expectCheckout(`${COMMAND} '${database.url}'`, { starts });
      } finally {
        for (const name of ['order', 'inventory', 'payment'])
          await queryOnce(database.url, `DROP DATABASE IF EXISTS assent_checkout_${name}`);
        await database.drop();
      }
    },
    COMMAND_WITHIN_MS,
  );
});
