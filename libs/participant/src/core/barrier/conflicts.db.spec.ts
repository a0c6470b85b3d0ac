import type { DataSource } from 'typeorm';
import { describeOn, mariadb, mysqlServer } from '../../../../../test/support/databases.js';
import { captureWarnings } from '../../../../../test/support/warnings.js';
import { aCall, newBarrier } from '../../../test/support/barriers.js';
import { openDataSource, openOn } from '../../../test/support/data-sources.js';
import { newGid } from '../../../test/support/running-service.js';

captureWarnings('lost a deadlock');

describeOn([mariadb, mysqlServer], 'a call whose local transaction meets others', (server) => {
  let dataSource: DataSource;
  let close: () => Promise<void>;

  beforeAll(async () => {
    ({ dataSource, close } = await openDataSource(openOn(server)));
  });
  afterAll(() => close());

  /** Answers a call whose first `conflicts` runs fail with this error of the server, and counts the runs. */
  async function runs(conflicts: number, errno: number, text: string): Promise<[answer: unknown, runs: number]> {
    let count = 0;
    const answered = newBarrier(dataSource).answer(aCall('try', newGid()), async (manager) => {
      count += 1;
      if (count <= conflicts) await manager.query(`SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = ${errno}, MESSAGE_TEXT = '${text}'`);
      return { kind: 'done', result: null };
    });
    return [(await answered.catch(() => ({ kind: 'failed' }))).kind, count];
  }

  it.each([
    [1213, 'Deadlock found when trying to get lock; try restarting transaction'],
    [3101, 'Plugin instructed the server to rollback the current transaction.'],
    [1180, 'Got error 149 - Lock deadlock; Retry transaction during COMMIT'],
  ])('runs again after error %i, by which clusters also report a conflict between nodes', async (errno, text) => {
    expect(await runs(1, errno, text)).toEqual(['succeeded', 2]);
  });

  it('is answered busy after four conflicts, because nothing was done', async () => {
    expect(await runs(4, 1213, 'Deadlock found')).toEqual(['busy', 4]);
  });

  it('fails after an error during COMMIT with another cause, because its outcome is unknown', async () => {
    expect(await runs(1, 1180, 'Got error 28 - No space left on device during COMMIT')).toEqual(['failed', 1]);
  });
});
