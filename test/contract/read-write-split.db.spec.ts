import { openTransactionStore } from '@assent/store';
import { describeOn, inMatrix, mariadb, mysqlServer } from '../support/databases.js';
import { startTcpProxy } from '../support/tcp-proxy.js';
import { aBegin, anUpdate, Node } from './support/rows.js';

describeOn([mariadb, inMatrix(mysqlServer)], 'behind a proxy that sends single SELECTs to other servers, a coordinator', (server) => {
  it('reads what it has written in transactions', async () => {
    const database = await server.createDatabase();
    const proxy = await startTcpProxy(Number(new URL(database.url).port));
    const packets: string[] = [];
    const url = Object.assign(new URL(database.url), { port: String(proxy.port) }).href;
    const { store } = await openTransactionStore({ url, leaseMs: 5_000 });
    const node = await Node.enter(store);
    await node.commit({ begins: [aBegin('g-1', node.incarnation)] });
    proxy.loseAcknowledgements(1, (packet) => {
      packets.push(packet.subarray(5).toString('latin1'));
      return false;
    });
    expect(await node.flush({ begins: [aBegin('g-1', null)] })).toMatchObject({ kind: 'duplicate', gids: ['g-1'] });
    expect(await node.commit({ updates: [anUpdate('nowhere', node.incarnation)] })).toMatchObject({ conflicts: ['nowhere'] });
    expect(packets.length).toBeGreaterThanOrEqual(4);
    expect(packets.filter((packet) => packet.startsWith('SELECT'))).toEqual([]);
    await store.close();
    await proxy.close();
    await database.drop();
  });
});
