/** Which announcements are new, on every dialect: two nodes may hear one at the same time. */
import { type ReceivedAnnouncement, SqlRegistryStore } from '../../apps/coordinator/src/calling/registry-store.js';
import { describeOn, sqlite, storeServers } from '../support/databases.js';
import { storeOn } from './support/opened.js';
import { aBegin, anAttention, BEGUN_AT_MS, Node } from './support/rows.js';

describeOn([sqlite, storeServers], 'received announcements', (dbms) => {
  const opened = storeOn(dbms);
  let registry: SqlRegistryStore;

  beforeEach(() => {
    registry = new SqlRegistryStore(opened().dataSource);
  });

  const said = (saidAt: number, digit: string, of: Partial<ReceivedAnnouncement> = {}): ReceivedAnnouncement => ({
    participant: 'inventory',
    instance: 'i-1',
    signedAt: saidAt,
    fingerprint: digit.repeat(64),
    ...of,
  });
  const hear = (one: ReceivedAnnouncement, maxInstances = 100) => registry.receive(one, maxInstances);

  it('are limited for each participant, also if its instances have left', async () => {
    for (const instance of ['i-1', 'i-2']) expect(await hear(said(100, 'a', { instance }), 2)).toBe('first');
    expect(await hear(said(100, 'a', { instance: 'i-3' }), 2)).toBe('too_many');
    expect(await hear(said(101, 'a'), 2)).toBe('first');
    expect(await hear(said(100, 'a', { participant: 'payment' }), 2)).toBe('first');
  });

  it('are not accepted again, nor are earlier ones', async () => {
    expect(await hear(said(100, 'a'))).toBe('first');
    expect(await hear(said(100, 'a'))).toBe('repeated');
    expect(await hear(said(100, 'b'))).toBe('first');
    expect(await hear(said(100, 'a'))).toBe('repeated');
    expect(await hear(said(99, 'c'))).toBe('older');
    expect(await hear(said(101, 'd'))).toBe('first');
    expect(await hear(said(100, 'b'))).toBe('older');
  });

  it('are compared only with those of the same instance', async () => {
    await hear(said(100, 'a'));
    expect(await hear(said(90, 'a', { instance: 'i-2' }))).toBe('first');
    expect(await hear(said(90, 'a', { participant: 'payment' }))).toBe('first');
  });

  it('are accepted once by all nodes together', async () => {
    for (const saidAt of [100, 101]) {
      const hearings = await Promise.all(Array.from({ length: 6 }, () => hear(said(saidAt, 'a'))));
      expect(hearings.toSorted()).toEqual(['first', ...Array(5).fill('repeated')]);
    }
    const different = await Promise.all(['a', 'b', 'c', 'd'].map((digit) => hear(said(102, digit))));
    expect(different).toEqual(Array(4).fill('first'));
  });

  it('are limited to sixteen per second, the limit of the column', async () => {
    for (let place = 0; place < 16; place += 1) expect(await hear(said(100, place.toString(16)))).toBe('first');
    expect(await hear(said(100, 'g'))).toBe('repeated');
    expect(await hear(said(101, 'g'))).toBe('first');
  });

  it('outlive the instance, and are deleted when their signatures have expired', async () => {
    await hear(said(100, 'a'));
    await registry.remove('inventory', 'i-1');
    expect(await hear(said(100, 'a'))).toBe('repeated');
    await registry.deleteExpired(100);
    expect(await hear(said(100, 'a'))).toBe('repeated');
    await registry.deleteExpired(101);
    expect(await hear(said(100, 'a'))).toBe('first');
  });

  it('instances keep their parsed contracts until they announce others', async () => {
    const about = { participant: 'inventory', instance: 'i-1', service: 'shop', version: '1', endpoints: ['nats:'] };
    const contractsAfter = async (ops: readonly string[], atMs: number) => {
      await registry.saveInstance({ ...about, contracts: [{ name: 'inventory.reserve', ops, schemaHash: null }] }, atMs);
      return (await registry.read()).instances[0]?.contracts;
    };
    const first = await contractsAfter(['try'], 1);
    expect(await contractsAfter(['try'], 2)).toBe(first);
    expect(await contractsAfter(['action'], 3)).toMatchObject([{ ops: ['action'] }]);
  });
});

describeOn([sqlite, storeServers], 'branches whose contract no instance serves', (dbms) => {
  const opened = storeOn(dbms);

  it('are counted while they wait, also after the circuit breaker has opened', async () => {
    const node = await Node.enter(opened().store);
    const unserved = { code: 'contract_unserved', cause: 'contract_unserved' };
    const attention = [
      anAttention({ ...unserved, kind: 'retrying', sinceMs: BEGUN_AT_MS + 5 }),
      anAttention({ ...unserved, kind: 'waiting', code: 'breaker_open' }),
      anAttention({ ...unserved, kind: 'parked', code: 'attempts_exhausted' }),
      anAttention({ kind: 'retrying', code: 'timeout', cause: 'timeout' }),
    ].map((row, index) => ({ gid: `g-${index}`, rows: [row] }));
    await node.commit({ begins: attention.map(({ gid }) => aBegin(gid, null)), attention });
    const counted = await new SqlRegistryStore(opened().dataSource).countUnserved('contract_unserved');
    expect(counted).toEqual([{ participant: 'inventory', count: 2, oldestSinceMs: BEGUN_AT_MS }]);
  });
});
