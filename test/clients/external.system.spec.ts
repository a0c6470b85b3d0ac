/** External branches with every shipped adapter and driver. Their records use the same SQL, so `.ci/run` checks only the first client. */
import { externalSuite, standaloneHost } from '../../libs/participant/test/support/external-suite.js';
import { openPlainPool, type PlainPool } from '../../libs/participant/test/support/plain-pools.js';
import { describeOn, inMatrix } from '../support/databases.js';
import { adapters, drivers } from './support/adapters.js';

for (const [index, stack] of [...adapters, ...drivers].entries()) {
  describeOn(index === 0 ? stack.server : inMatrix(stack.server), `an external branch with ${stack.name}`, () => {
    const isolationLevel = stack.server.type === 'postgres' ? 'READ COMMITTED' : 'SERIALIZABLE';
    let tables: PlainPool;
    let client: Awaited<ReturnType<typeof stack.open>>;
    beforeAll(async () => {
      tables = await openPlainPool(stack.server);
      client = await stack.open(tables.url);
    });
    describe('on three instances', () => externalSuite(standaloneHost(() => ({ ...client.database, isolationLevel }))));
    afterAll(async () => {
      await client.close();
      await tables.close();
    });
  });
}
