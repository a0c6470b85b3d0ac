import type { FailpointName } from '@assent/protocol';
import { aBegin, Node } from '../../../../test/contract/support/rows.js';
import { createTestDatabase, describeOn, mariadb, type TestDatabase } from '../../../../test/support/databases.js';
import { startTcpProxy, type TcpProxy } from '../../../../test/support/tcp-proxy.js';
import { openMysql } from './open-mysql.js';

/** A flush that is held up between its fence and the rest, which is possible only while the failpoint is armed. */
describeOn(mariadb, 'writer.after-fence', () => {
  let database: TestDatabase;
  let proxy: TcpProxy;
  /** Every packet of flushes that has reached the server. */
  const sent: string[] = [];

  beforeAll(async () => {
    database = await createTestDatabase('assent_fence');
    proxy = await startTcpProxy(Number(new URL(database.url).port));
    proxy.loseAcknowledgements(1, (packet) => {
      const text = packet.toString('latin1');
      if (/SET flushes|COMMIT$/.test(text)) sent.push(text.slice(5));
      return false;
    });
  });
  afterAll(async () => {
    await proxy.close();
    await database.drop();
  });

  it('is passed after the fence has reached the server; without it, a flush is one packet', async () => {
    let isArmed = true;
    const sentWhenPassed: string[][] = [];
    const failpoints = {
      hit: () => sentWhenPassed.push([...sent]),
      isArmed: (name: FailpointName) => isArmed && name === 'writer.after-fence',
    };
    const url = database.url.replace(/:\d+\//, `:${proxy.port}/`);
    const { store } = await openMysql({ url, leaseMs: 5_000, poolSize: 1, failpoints });
    const node = await Node.enter(store);
    const begin = (gid: string, flush: string) => node.commit({ begins: [aBegin(gid, node.incarnation)] }, flush);
    sent.length = 0;

    expect(await begin('g1', '1')).toMatchObject({ conflicts: [] });
    expect(sentWhenPassed).toEqual([[expect.stringMatching(/^BEGIN;UPDATE coordinator_node SET flushes[^;]*$/)]]);
    expect(sent).toHaveLength(2);
    isArmed = false;
    expect(await begin('g2', '2')).toMatchObject({ conflicts: [] });
    expect(sent).toHaveLength(3);
    expect((await store.readMany(['g1', 'g2'])).map((row) => row.flush)).toEqual(['1', '2']);
    await store.close();
  });
});

describeOn(mariadb, 'A store', () => {
  it('writes nothing between the JSON lines of its process, not even about slow statements', async () => {
    const database = await createTestDatabase();
    const { dataSource, store } = await openMysql({ url: database.url, leaseMs: 5_000, poolSize: 1 });
    const written = (['log', 'info', 'warn', 'error'] as const).map((level) => jest.spyOn(console, level).mockImplementation());
    dataSource.logger.logQuerySlow(10_001, 'SELECT 1');
    dataSource.logger.logQueryError('lost', 'SELECT 1');
    expect(written.flatMap((spy) => spy.mock.calls)).toEqual([]);
    jest.restoreAllMocks();
    await store.close();
    await database.drop();
  });
});
