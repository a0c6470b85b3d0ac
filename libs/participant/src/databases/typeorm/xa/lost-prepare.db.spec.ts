import { describeOn, mysqlServer } from '../../../../../../test/support/databases.js';
import { aCall, effectOf, effectsOf } from '../../../../test/support/barriers.js';
import { newGid } from '../../../../test/support/running-service.js';
import { openProxiedXa, type ProxiedXa } from '../../../../test/support/xa.js';
import { CommitFailedError } from '../../../index.js';

describeOn(mysqlServer, 'the prepare of an XA branch', (server) => {
  let site: ProxiedXa;

  beforeAll(async () => {
    site = await openProxiedXa(server);
  });
  afterAll(() => site.close());

  it('has an unknown outcome if the response to XA PREPARE is lost, and is found by the next call', async () => {
    const gid = newGid();
    const { processes, proxy, dataSource } = site;
    const [here, there] = processes;
    const made = aCall('prepare', gid, { remainingMs: () => 30_000 });
    proxy.loseAcknowledgements(1, (packet) => packet.includes('XA PREPARE'));
    await expect(here.barrier.answer(made, effectOf(made))).rejects.toThrow(CommitFailedError);
    expect(await there.barrier.answer(made, () => Promise.reject(new Error('it ran again')))).toEqual({ kind: 'succeeded', result: null });
    expect((await there.barrier.answer(aCall('commit', gid))).kind).toBe('succeeded');
    expect(await effectsOf(dataSource, gid)).toEqual(['prepare']);
  });
});
