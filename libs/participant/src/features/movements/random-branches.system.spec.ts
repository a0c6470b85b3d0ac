/**
 * Random branches on one instance (SQLite) or two, of which one loses answers of its database, and is killed from time to time. On a cluster the
 * two use different nodes of the database.
 * `ASSENT_TEST_BRANCHES=100000 npm test -- random-branches` runs more of them, and `ASSENT_TEST_SEED` other ones.
 */
import type { DataSourceOptions } from 'typeorm';
import { type ClusterDatabase, createClusterDatabase, galera } from '../../../../../test/support/clusters.js';
import { describeOn, inMatrix, mariadbFirst, sqlites } from '../../../../../test/support/databases.js';
import { seededRandom } from '../../../../../test/support/random.js';
import { startTcpProxy, type TcpProxy } from '../../../../../test/support/tcp-proxy.js';
import { migrations, type OpenDatabase, openOn } from '../../../test/support/data-sources.js';
import { type Branch, runBranch, SKUS, violationsOf } from '../../../test/support/random-branches.js';
import { journal, runSecondTeaShop, runTeaShop, StockItem, StockMovement, type TeaShop } from '../../../test/support/tea-shop.js';

const AT_A_TIME = 40;
const BRANCHES = Number(process.env.ASSENT_TEST_BRANCHES ?? 120);
/** The shop begins with new stock after so many. */
const BETWEEN_CHECKS = 400;
/** For one branch on a busy machine, in milliseconds. */
const MAX_DURATION_MS = 1_000;
const SEED = Number(process.env.ASSENT_TEST_SEED ?? 1);
/** A round in which the second instance is killed. */
const KILL_EVERY = 2;

/** `urlOfSecond`: the database of the second instance, given that of the first; `null`: there is only one instance. */
function endRight(open: OpenDatabase, urlOfSecond: ((first: string) => string) | null): void {
  let shop: TeaShop;
  let proxy: TcpProxy | null = null;
  let second: TeaShop | null = null;
  let hasFailed = false;
  const instances = () => (hasFailed ? [] : second === null ? [shop] : [shop, second]);

  const startSecond = async (port: number) => {
    const url = new URL((shop.dataSource.options as { url: string }).url);
    url.host = `127.0.0.1:${port}`;
    const started = await runSecondTeaShop(shop, {}, { url: url.href });
    started.log.before = journal;
    return started;
  };

  beforeAll(async () => {
    shop = await runTeaShop(open);
    shop.log.before = journal;
    if (urlOfSecond === null) return;
    proxy = await startTcpProxy(Number(new URL(urlOfSecond((shop.dataSource.options as { url: string }).url)).port));
    second = await startSecond(proxy.port);
  });
  afterAll(async () => {
    await second?.close();
    await proxy?.close();
    await shop.close();
  });

  /** Its connections to the database break, its memory is lost, and another process takes its place. */
  async function killSecond(cut: TcpProxy, killed: TeaShop): Promise<void> {
    cut.goAway();
    second = null;
    await killed.close();
    cut.heal();
    second = await startSecond(cut.port);
  }

  const random = seededRandom(SEED);

  /** Calls that many branches, and returns them after all have ended. */
  async function run(count: number): Promise<Branch[]> {
    const all: Branch[] = [];
    for (let round = 1; all.length < count; round += 1) {
      proxy?.loseAcknowledgements(1, (packet) => packet.includes('COMMIT'));
      const running = Array.from({ length: AT_A_TIME }, () => runBranch(seededRandom(random() * 2 ** 32), instances));
      if (proxy !== null && second !== null && round % KILL_EVERY === 0) await killSecond(proxy, second);
      const ended = await Promise.all(running).catch((error: unknown) => {
        // The others end, too.
        hasFailed = true;
        throw error;
      });
      all.push(...ended);
      shop.log.seen.length = 0;
    }
    return all;
  }

  const test = async () => {
    const { manager } = shop.dataSource;
    const stock = Object.entries(SKUS).map(([sku, available]) => ({ sku, available }));
    const answers = new Set<string>();
    for (let left = BRANCHES; left > 0; left -= BETWEEN_CHECKS) {
      await manager.clear(StockMovement);
      await manager.clear(StockItem);
      await manager.insert(StockItem, stock);
      const branches = await run(Math.min(left, BETWEEN_CHECKS));
      expect(await violationsOf(branches, shop)).toEqual([]);
      for (const branch of branches) for (const answer of [...branch.answers.values()].flat()) answers.add(answer);
    }
    // Otherwise the test would prove nothing about refusals, rollbacks and lost answers.
    expect([...answers]).toEqual(
      expect.arrayContaining(['204', 'OUT_OF_STOCK', 'rolled_back', 'already_committed', 'already_rolled_back', 'not_prepared']),
    );
    if (proxy !== null) expect(proxy.lostAcknowledgements).toBeGreaterThan(0);
  };
  it('end in one way, and move exactly what that end says', test, 300_000 + BRANCHES * MAX_DURATION_MS);
}

describeOn([inMatrix(sqlites), mariadbFirst], 'random branches', (dbms) =>
  endRight(openOn(dbms), dbms.type === 'sqlite' ? null : (url) => url),
);

describeOn(inMatrix(galera), 'random branches at two nodes of a database cluster', () => {
  let urls: ClusterDatabase['urls'];
  const open: OpenDatabase = async (more = {}) => {
    const database = await createClusterDatabase();
    ({ urls } = database);
    const options = { type: 'mariadb', url: urls[0], migrations, migrationsRun: true, poolSize: 20, ...more };
    return { options: options as DataSourceOptions, drop: () => database.drop() };
  };
  endRight(open, () => urls[1]);
});
