/** A store reports the loss of its writer's connection at once, so that the node holds back its calls before its next flush. */
import { openTransactionStore } from '@assent/store';
import { describeOn, storeServers } from '../support/databases.js';
import { startTcpProxy } from '../support/tcp-proxy.js';
import { until } from '../support/until.js';
import { bits63, Node } from './support/rows.js';

describeOn(storeServers, 'the connection for flushes', (server) => {
  it('is reported each time that it breaks while idle, but not when the store closes it', async () => {
    const database = await server.createDatabase();
    const url = new URL(database.url);
    const proxy = await startTcpProxy(Number(url.port));
    url.port = String(proxy.port);
    const { store } = await openTransactionStore({ url: url.href, leaseMs: 600_000 });
    const lost = jest.fn();
    try {
      const node = await Node.enter(store, `node-${bits63()}`);
      store.watchWriter?.(lost);
      for (const losses of [1, 2]) {
        proxy.goAway();
        await until('the store reports the loss', () => lost.mock.calls.length >= losses);
        proxy.heal();
        await node.commit({});
      }
    } finally {
      await store.close();
      await proxy.close();
      await database.drop();
    }
    expect(lost).toHaveBeenCalledTimes(2);
  });
});
