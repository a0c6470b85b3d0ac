/** The lab judges its schemes rightly: on SQL by the quick checks, and the inventory of the example shop by all. */
import { createTestDatabase, describeOn, inMatrix, mariadb } from '../../support/databases.js';
import { checksOf, mistakeIn } from './checks.js';
import { PrivateServers } from './private-servers.js';
import type { Scheme } from './scheme.js';
import { type CheckName } from './scheme.js';
import { schemesNamed } from './schemes/index.js';
import { sqlSchemes } from './schemes/sql.js';

const SCALE = 0.1;

describeOn(inMatrix(mariadb), 'Every SQL scheme of the lab', () => {
  const stops = ['pause', 'late-commit', 'aba', 'together', 'repeat'] as const satisfies readonly CheckName[];

  const judged = async (scheme: Scheme) => {
    const database = await createTestDatabase('lab');
    const servers = { database: database.url };
    const stock = await scheme.open(servers);
    const mistakes: (string | null)[] = [];
    for (const check of stops) mistakes.push(await mistakeIn({ scheme, servers, stock, scale: SCALE }, check));
    await stock.close();
    await database.drop();
    return mistakes.filter((mistake) => mistake !== null);
  };

  it('breaks exactly the checks that it names, when orders stop and are repeated', async () => {
    expect((await Promise.all(sqlSchemes.map(judged))).flat()).toEqual([]);
  });
});

describeOn(inMatrix(mariadb), 'The inventory', () => {
  let outage: PrivateServers;
  beforeAll(async () => {
    outage = await PrivateServers.start();
  });
  afterAll(() => outage.stop());

  it('passes all checks of the lab', async () => {
    const [scheme] = schemesNamed(['inventory']) as [Scheme];
    const servers = await outage.addressesOf(scheme.name);
    const stock = await scheme.open(servers);
    const mistakes = [];
    for (const check of checksOf(scheme)) mistakes.push(await mistakeIn({ scheme, servers, stock, scale: SCALE, outage }, check));
    await stock.close();
    expect(mistakes).toEqual(checksOf(scheme).map(() => null));
  });
});
