import type { DataSource } from 'typeorm';
import { allServers, describeOn, inMatrix, sqlites } from '../../../../../test/support/databases.js';
import { aCall, answer, effectsOf, newBarrier } from '../../../test/support/barriers.js';
import { openDataSource, openOn } from '../../../test/support/data-sources.js';
import { newGid } from '../../../test/support/running-service.js';
import { BusinessRejection } from '../../index.js';

describeOn([sqlites, inMatrix(allServers)], 'a transaction that a coordinator has lost and receives again', (dbms) => {
  const open = openOn(dbms);
  let dataSource: DataSource;
  let close: () => Promise<void>;
  let gid: string;

  beforeAll(async () => {
    ({ dataSource, close } = await openDataSource(open));
  });
  afterAll(() => close());
  beforeEach(() => {
    gid = newGid();
  });

  const call = (op: string) => answer(newBarrier(dataSource), aCall(op, gid));

  it.each([
    ['try', 'cancel'],
    ['action', 'compensate'],
  ])('does not repeat a %s after its %s', async (forward, rollback) => {
    for (const op of [forward, rollback]) expect((await call(op)).kind).toBe('succeeded');
    expect(await call(forward)).toMatchObject({ kind: 'rejected', code: 'rolled_back' });
    expect(await effectsOf(dataSource, gid)).toEqual([forward, rollback]);
  });

  it('does not wait for pending work after its rollback', async () => {
    await newBarrier(dataSource).answer(aCall('action', gid), async () => ({ kind: 'pending' }));
    await call('compensate');
    expect(await call('action')).toMatchObject({ kind: 'rejected', code: 'rolled_back' });
  });

  it('does not deliver a step that was compensated', async () => {
    for (const op of ['action', 'compensate']) await call(op);
    expect(await call('deliver')).toMatchObject({ kind: 'rejected', code: 'already_rolled_back' });
  });

  it('gets the first refusal again', async () => {
    const refuse = async () => {
      throw new BusinessRejection('SOLD_OUT', 'no seat left');
    };
    await newBarrier(dataSource).answer(aCall('try', gid), refuse);
    await call('cancel');
    expect(await call('try')).toMatchObject({ kind: 'rejected', code: 'SOLD_OUT' });
  });

  it('gets the details of the first refusal again', async () => {
    const refused = { kind: 'rejected', code: 'SOLD_OUT', message: 'too few seats', details: { left: 3 } };
    const refuse = () => Promise.reject(new BusinessRejection(refused.code, refused.message, refused.details));
    expect([await newBarrier(dataSource).answer(aCall('try', gid), refuse), await call('try')]).toEqual([refused, refused]);
  });

  it('commits again without a second effect', async () => {
    const answers = [await call('try'), await call('confirm'), await call('try'), await call('confirm')];
    expect(answers.map(({ kind }) => kind)).toEqual(Array(4).fill('succeeded'));
    expect(await effectsOf(dataSource, gid)).toEqual(['try', 'confirm']);
  });

  it('is repaired by calls whose refusal is not stored, so that they can succeed later', async () => {
    const repair = aCall('try', gid, { isRepair: true });
    const refused = await newBarrier(dataSource).answer(repair, async () => {
      throw new BusinessRejection('SOLD_OUT', 'no seat left');
    });
    expect(refused).toEqual({ kind: 'rejected', code: 'SOLD_OUT', message: 'no seat left' });
    for (const one of [repair, repair, aCall('confirm', gid, { isRepair: true })])
      expect((await answer(newBarrier(dataSource), one)).kind).toBe('succeeded');
    expect(await effectsOf(dataSource, gid)).toEqual(['try', 'confirm']);
  });
});
