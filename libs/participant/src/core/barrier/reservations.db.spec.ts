import type { DataSource } from 'typeorm';
import { allServers, describeOn, inMatrix, sqlites } from '../../../../../test/support/databases.js';
import { aCall, answer, newBarrier } from '../../../test/support/barriers.js';
import { openDataSource, openOn } from '../../../test/support/data-sources.js';
import { newGid } from '../../../test/support/running-service.js';
import { countOpenReservations } from '../../index.js';

describeOn([sqlites, inMatrix(allServers)], 'open reservations', (dbms) => {
  const open = openOn(dbms);
  let dataSource: DataSource;
  let close: () => Promise<void>;

  beforeEach(async () => {
    ({ dataSource, close } = await openDataSource(open));
  });
  afterEach(() => close());

  it('are branches that were tried, but neither confirmed nor cancelled', async () => {
    const [held, confirmed, cancelled, neverTried] = [newGid(), newGid(), newGid(), newGid()];
    for (const gid of [held, confirmed, cancelled]) await answer(newBarrier(dataSource), aCall('try', gid));
    await answer(newBarrier(dataSource), aCall('confirm', confirmed));
    for (const gid of [cancelled, neverTried]) await answer(newBarrier(dataSource), aCall('cancel', gid));
    expect(await countOpenReservations(dataSource, Number.MAX_SAFE_INTEGER)).toBe(1);
    await answer(newBarrier(dataSource), aCall('cancel', held));
    expect(await countOpenReservations(dataSource, Number.MAX_SAFE_INTEGER)).toBe(0);
  });

  it('are overdue according to the beginning of their transaction', async () => {
    const call = aCall('try', newGid());
    await answer(newBarrier(dataSource), call);
    expect(await countOpenReservations(dataSource, call.begunAtMs)).toBe(0);
    expect(await countOpenReservations(dataSource, call.begunAtMs + 1)).toBe(1);
  });
});
